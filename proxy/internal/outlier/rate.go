// Package outlier finds workers on which an application fails while it succeeds on the others, and
// decides when to eject and readmit them. It does no I/O and reads no clock.
//
// Observed error rates are enough to report a worker, but not to eject it, because a client can steer
// its bad requests to one worker. Ejection and readmission are therefore decided by a randomized
// [Experiment]. See docs/decisions/0012-worker-reachability.md.
package outlier

import (
	"math"
	"sync/atomic"
	"time"
)

// A Counter counts the outcomes of requests with one atomic operation each.
type Counter struct {
	packed atomic.Uint64 // failures in the upper 32 bits, requests in the lower 32 bits
}

// Add counts one request.
func (c *Counter) Add(failed bool) {
	delta := uint64(1)
	if failed {
		delta |= 1 << 32
	}
	c.packed.Add(delta)
}

// Take returns the counts and resets them.
func (c *Counter) Take() Counts {
	if c.packed.Load() == 0 {
		return Counts{}
	}
	n := c.packed.Swap(0)
	return Counts{Requests: float64(uint32(n)), Failures: float64(n >> 32)}
}

// Counts holds a number of requests and how many of them failed. The numbers are fractional after
// they have decayed.
type Counts struct{ Requests, Failures float64 }

func (c Counts) plus(d Counts) Counts {
	return Counts{c.Requests + d.Requests, c.Failures + d.Failures}
}

func (c Counts) times(k float64) Counts { return Counts{c.Requests * k, c.Failures * k} }

func (c Counts) errorRate() float64 {
	if c.Requests <= 0 {
		return 0
	}
	return min(max(c.Failures/c.Requests, 0), 1)
}

// logLikelihood returns the log-likelihood of the counts at their own error rate.
func (c Counts) logLikelihood() float64 {
	p := c.errorRate()
	if p == 0 || p == 1 {
		return 0
	}
	return c.Requests * (p*math.Log(p) + (1-p)*math.Log(1-p))
}

const (
	decayPerTick = 0.8
	minWindow    = 20              // a window does not decay below this many requests, so that it works at any request rate
	forgetAfter  = 5 * time.Minute // a window without requests is emptied after this time

	minFailures = 5
	// minSignificance is the G statistic above which two error rates differ, with p of about 0.0001.
	minSignificance = 15
	// maxPeerErrorRate is the error rate from which a worker no longer serves as a reference for others.
	maxPeerErrorRate = 0.5
)

// A window holds the recent outcomes of one class of requests on one worker.
type window struct {
	Counts
	updated time.Time
	outlier bool
	peers   Counts // what the window was last compared with
}

// decay reduces the weight of the outcomes so far. It is called once per tick.
func (w *window) decay(now time.Time) {
	switch {
	case now.Sub(w.updated) > forgetAfter:
		*w = window{}
	case w.Requests > minWindow:
		w.Counts = w.times(max(decayPerTick, minWindow/w.Requests))
	}
}

func (w *window) add(now time.Time, c Counts) {
	if c.Requests > 0 {
		w.Counts, w.updated = w.plus(c), now
	}
}

// asReference returns what the window contributes to the reference of the other workers.
func (w *window) asReference() Counts {
	if w.errorRate() >= maxPeerErrorRate {
		return Counts{}
	}
	return w.Counts
}

// compare updates w.outlier. The reference is the sum of asReference over all n workers of the
// application. The thresholds for remaining an outlier are lower than those for becoming one.
func (w *window) compare(reference Counts, n int) {
	w.peers = reference.plus(w.asReference().times(-1))
	own, others := w.errorRate(), w.peers.errorRate()
	switch {
	case w.peers.Requests < 0.5:
		w.outlier = false
	case w.outlier:
		w.outlier = own >= 0.1 && own >= 2*others
	default:
		g := 2 * (w.logLikelihood() + w.peers.logLikelihood() - w.plus(w.peers).logLikelihood())
		threshold := minSignificance + 2*math.Log(float64(n)/2) // the more workers, the more chances of a coincidence
		w.outlier = w.Failures >= minFailures && own >= 0.2 && own >= 3*others && g >= threshold
	}
}
