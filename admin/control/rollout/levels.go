package rollout

import (
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A level compares the share of requests that have one result or a worse one. A version that turns failures
// into slow responses is therefore no worse at any level.
type level struct {
	result errorrate.Result
	name   string // completes "the ... is 5% instead of 1%"

	// The increases over the old version's share that hold the next step, and that are harm. They are 0 if
	// max_error_increase applies.
	doubtLimit, harmLimit float64
	// warmUp is how long a good version can be worse after it has started. Harm must last longer, and
	// only the recent requests count.
	warmUp time.Duration
}

var levels = [...]level{
	{errorrate.Failed, "error rate", 0, 0, 0},
	{errorrate.Hung, "share of requests that fail or hang", 0.02, 0.5, 0},
	{errorrate.ClientError, "share of 4xx responses or worse", 0.2, 0.5, 0},
	// At first, a version has only new visitors, whom many applications redirect to a login page.
	{errorrate.Redirected, "share of redirects or worse", 0.25, 0.5, 30 * time.Second},
	{errorrate.Slow, "share of slow responses or worse", 0.25, 0.5, 2 * time.Minute},
}

// counts returns the requests, and as failures those at or below the level.
func (l *level) counts(t errorrate.Tally) errorrate.Counts { return t.AtMost(l.result) }

// isErrors reports whether l is the error rate.
func (l *level) isErrors() bool { return l.result == errorrate.Failed }

// limits returns the increases that are doubt and harm. Every level includes the errors, so none is
// stricter than max_error_increase.
func (l *level) limits(c *criteria) (doubt, harm float64) {
	return max(l.doubtLimit, c.maxErrorIncrease), max(l.harmLimit, c.maxErrorIncrease)
}
