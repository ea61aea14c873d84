// Package outlier finds workers on which an application fails while it succeeds on the others, and
// decides when to eject and readmit them. It does no I/O and reads no clock.
//
// Observed error rates are enough to report a worker, but not to eject it, because a client can steer
// its bad requests to one worker. Ejection and readmission are therefore decided by a randomized
// [Experiment]. See docs/decisions/0012-worker-reachability.md.
package outlier

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A Counter counts the outcomes of requests with one atomic operation each.
type Counter struct {
	packed    atomic.Uint64                                    // failures in the upper 32 bits, requests in the lower 32 bits
	bySession atomic.Pointer[[errorrate.Buckets]atomic.Uint32] // allocated for the first failure of a session
}

// Add counts one request.
func (c *Counter) Add(failed bool) {
	delta := uint64(1)
	if failed {
		delta |= 1 << 32
	}
	c.packed.Add(delta)
}

// NoSession is the argument of AddFailure for a request whose client had no influence on the worker.
const NoSession = 0

// AddFailure counts one failed request of the session with the given hash.
func (c *Counter) AddFailure(session uint64) {
	if session != NoSession {
		if c.bySession.Load() == nil {
			c.bySession.CompareAndSwap(nil, new([errorrate.Buckets]atomic.Uint32))
		}
		c.bySession.Load()[session%errorrate.Buckets].Add(1)
	}
	c.Add(true)
}

// Take returns the counts and resets them.
func (c *Counter) Take() Counts {
	if c.packed.Load() == 0 {
		return Counts{}
	}
	n := c.packed.Swap(0)
	counts := Counts{Requests: float64(uint32(n)), Failures: float64(n >> 32)}
	if buckets := c.bySession.Load(); buckets != nil && counts.Failures > 0 {
		counts.bySession = new(sessionFailures)
		for i := range buckets {
			counts.bySession[i] = float64(buckets[i].Swap(0))
		}
	}
	return counts
}

// Counts holds a number of requests and how many of them failed. It is part of the released API of package route.
type Counts struct {
	Requests, Failures float64
	bySession          *sessionFailures
}

// Add adds other counts to c.
func (c *Counts) Add(other Counts) {
	c.Requests += other.Requests
	c.Failures += other.Failures
	c.bySession = c.bySession.plus(other.bySession)
}

const (
	decayPerTick = 0.8
	minWindow    = 20              // a window does not decay below this many requests, so that it works at any request rate
	forgetAfter  = 5 * time.Minute // a window without requests is emptied after this time

	minOutlierRate = 0.2 // the error rate from which a worker can become an outlier

	// maxPeerErrorRate is the error rate from which a worker no longer serves as a reference for others.
	maxPeerErrorRate = 0.5
)

// A window holds the recent outcomes of one class of requests on one worker.
type window struct {
	errorrate.Counts
	bySession *sessionFailures
	updated   time.Time
	outlier   bool
	peers     errorrate.Counts // what the window was last compared with
}

// decay reduces the weight of the outcomes so far. It is called once per tick.
func (w *window) decay(now time.Time) {
	switch {
	case now.Sub(w.updated) > forgetAfter:
		*w = window{}
	case w.Requests > minWindow:
		weight := max(decayPerTick, minWindow/w.Requests)
		w.Counts = w.Times(weight)
		w.bySession.scale(weight)
	}
}

func (w *window) add(now time.Time, c Counts) {
	if c.Requests > 0 {
		w.Counts = w.Plus(errorrate.Counts{Requests: c.Requests, Failures: c.Failures})
		w.updated = now
		w.bySession = w.bySession.plus(c.bySession)
	}
}

// withoutWorstSession returns the counts apart from the failures of the session that has the most. One
// client can repeat a request that would fail on any worker, and its session sends them all to this one.
func (w *window) withoutWorstSession() errorrate.Counts {
	worst := min(w.bySession.most(), w.Failures)
	return errorrate.Counts{Requests: w.Requests - worst, Failures: w.Failures - worst}
}

// asReference returns what the window contributes to the reference of the other workers.
func (w *window) asReference() errorrate.Counts {
	if w.Rate() >= maxPeerErrorRate {
		return errorrate.Counts{}
	}
	return w.Counts
}

// compare updates w.outlier. The reference is the sum of asReference over all n workers of the
// application. The thresholds for remaining an outlier are lower than those for becoming one.
func (w *window) compare(reference errorrate.Counts, n int) {
	w.peers = reference.Plus(w.asReference().Times(-1))
	evidence := w.withoutWorstSession()
	own, others := evidence.Rate(), w.peers.Rate()
	switch {
	case w.peers.Requests < 0.5:
		w.outlier = false
	case w.outlier:
		w.outlier = own >= 0.1 && own >= 2*others
	default:
		w.outlier = own >= minOutlierRate && own >= 3*others && evidence.Exceeds(w.peers, float64(n)/2)
	}
}
