package rollout

import (
	"time"

	"github.com/quorate/quorate/internal/base/errorrate"
)

// A symptom is one way in which a version can be worse for its users than another.
type symptom struct {
	name   string                                 // completes "the ... is 5% instead of 1%"
	counts func(errorrate.Tally) errorrate.Counts // returns the requests, and as failures those with the symptom

	// The increases over the old version's rate that hold the next step, and that are harm. They are 0 if
	// max_error_increase applies.
	doubtLimit, harmLimit float64
	// warmUp is how long a good version can have the symptom after it has started. Harm must last longer, and
	// only the recent requests count.
	warmUp time.Duration
}

var symptoms = [...]symptom{
	{name: "error rate", counts: func(t errorrate.Tally) errorrate.Counts {
		return errorrate.Counts{Requests: t.Requests, Failures: t.Failures}
	}},
	{name: "share of requests that hang", doubtLimit: 0.02, harmLimit: 0.5, counts: func(t errorrate.Tally) errorrate.Counts {
		return errorrate.Counts{Requests: t.Requests, Failures: t.Hung}
	}},
	{name: "share of 4xx responses", doubtLimit: 0.2, harmLimit: 0.5, counts: func(t errorrate.Tally) errorrate.Counts {
		return errorrate.Counts{Requests: t.Requests, Failures: t.ClientErrors}
	}},
	{name: "share of requests that are slow or find no free slot", doubtLimit: 0.25, harmLimit: 0.5, warmUp: 2 * time.Minute,
		counts: func(t errorrate.Tally) errorrate.Counts {
			return errorrate.Counts{Requests: t.Requests + t.Diverted, Failures: t.Slow + t.Diverted}
		}},
}

// isErrors reports whether s is the error rate.
func (s *symptom) isErrors() bool { return s.harmLimit == 0 }

// limits returns the increases that are doubt and harm.
func (s *symptom) limits(c *criteria) (doubt, harm float64) {
	if s.isErrors() {
		return c.maxErrorIncrease, c.maxErrorIncrease
	}
	return s.doubtLimit, s.harmLimit
}
