package outlier

import (
	"math"
	"sync/atomic"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

// An Experiment intercepts the new sessions for which the balancer has selected one worker. It lets a
// random part of them through and diverts the rest to a peer, as a control group. However a client
// steers its requests to the worker, it cannot choose their group, so its bad requests fail in both.
type Experiment struct {
	phase           phase
	worker, control Group
}

type phase uint8

const (
	phaseSuspected phase = iota // half of the new sessions reach the worker
	phaseEjected                // none do
	phaseTrial                  // one in trialOdds does, one at a time and until one fails
)

const (
	trialOdds      = 8
	trialSuccesses = 10 // successful trial requests that readmit a worker
	// trialControlFailures is the number of failures in the control group that readmit a worker,
	// because they show that the requests are at fault. Bad requests reach this number before one of
	// them reaches the worker with probability (7/8)³, so they cannot keep a recovered worker out.
	trialControlFailures = 3

	// ejectionEvidence is the likelihood ratio that ejects a worker. By Ville's inequality, a healthy
	// worker reaches it in at most one of this many experiments, whatever the clients send and however
	// often the ratio is examined. It takes at least 32 failures.
	ejectionEvidence = 1e8
	// acquittalEvidence is the likelihood ratio at which an experiment starts over, so that a history of
	// bad requests does not hide a later fault.
	acquittalEvidence = 1e-2
)

// Ejected reports whether the worker must not receive requests outside the experiment.
func (x *Experiment) Ejected() bool { return x.phase != phaseSuspected }

// Assign assigns a new session to a group, given an unpredictable random number, and reports whether
// the worker receives it. The group is nil if the experiment needs no request at the moment.
func (x *Experiment) Assign(random uint32) (g *Group, toWorker bool) {
	odds := uint32(2)
	if x.Ejected() {
		w := &x.worker
		if x.phase == phaseEjected || w.waiting() > 0 {
			return nil, false
		}
		isDecided := w.failed.Load() > 0 || max(w.succeeded.Load(), w.receiving.Load()) >= trialSuccesses
		if isDecided {
			return nil, false
		}
		odds = trialOdds
	}
	if random%odds == 0 {
		return &x.worker, true
	}
	return &x.control, false
}

// likelihoodRatio compares two hypotheses about the failures in both groups: that nine in ten occur on
// the worker, and that half of them do because the worker makes no difference.
func likelihoodRatio(onWorker, inControl int64) float64 {
	return math.Exp(float64(onWorker)*math.Log(0.9/0.5) + float64(inControl)*math.Log(0.1/0.5))
}

// provesFault reports whether the evidence suffices for an ejection. Control requests count as
// failures until they succeed, so that a client gains nothing by delaying or canceling them.
func (x *Experiment) provesFault() bool {
	failed, succeeded := x.worker.failed.Load(), x.control.succeeded.Load()
	return likelihoodRatio(failed, x.control.started.Load()-succeeded) >= ejectionEvidence
}

// refutesFault reports whether the control group has fared about as badly as the worker.
func (x *Experiment) refutesFault() bool {
	return likelihoodRatio(x.worker.failed.Load(), x.control.failed.Load()+x.control.abandoned.Load()) <= acquittalEvidence
}

func (x *Experiment) trialPassed() bool {
	return x.worker.succeeded.Load() >= trialSuccesses || x.control.failed.Load() >= trialControlFailures
}

func (x *Experiment) trialFailed() bool {
	return x.worker.failed.Load() > 0 && x.control.waiting() == 0
}

// A Group counts the requests on one side of an Experiment. Each call of Start must be followed by one
// call of Finish or Abandon.
type Group struct{ started, receiving, succeeded, failed, abandoned atomic.Int64 }

// Start counts a request that is about to be sent.
func (g *Group) Start() { g.started.Add(1) }

// AddReceiving changes the number of unfinished requests whose response has begun. A long download must not
// hold up a trial.
func (g *Group) AddReceiving(n int64) { g.receiving.Add(n) }

// Finish records the outcome of a request.
func (g *Group) Finish(failed bool) {
	if failed {
		g.failed.Add(1)
	} else {
		g.succeeded.Add(1)
	}
}

// Abandon records that a request has no outcome, for example because its client disconnected.
func (g *Group) Abandon() { g.abandoned.Add(1) }

// waiting returns the number of requests that wait for their response headers.
func (g *Group) waiting() int64 {
	ended := g.succeeded.Load() + g.failed.Load() + g.abandoned.Load()
	return g.started.Load() - ended - g.receiving.Load()
}

func (g *Group) counts() errorrate.Counts {
	failed := g.failed.Load()
	return errorrate.Counts{Requests: float64(failed + g.succeeded.Load()), Failures: float64(failed)}
}
