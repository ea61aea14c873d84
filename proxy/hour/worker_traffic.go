package hour

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// periods is the number of 15-minute periods that a Worker retains: the current one and four before
// it. Its figures therefore cover the last 60 to 75 minutes.
const periods = 5

// A Worker counts the responses that one replica receives from a worker. It takes about 3.5 KB.
type Worker struct {
	route string
	meter Meter

	responses [6]atomic.Uint64 // by status class, since the worker first registered
	failed    atomic.Uint64    // requests that failed because the worker did not respond
	cutOff    atomic.Uint64    // responses that failed although their status code did not show it
	harmless  atomic.Uint64    // 5xx responses that were no failure

	period        atomic.Int32 // the index of the current period in the arrays below
	sessions      [periods]sketch
	totalsAtStart [periods][2]uint64 // total requests and errors at the start of each period; guarded by Traffic.mu
	gone          bool               // not currently registered; guarded by Traffic.mu
	leftAt        int                // the step in which it was removed; guarded by Traffic.mu
}

// Answered counts a response. The class argument is the first digit of its status code. The session
// argument is the request's session ID or "", and is not retained.
func (w *Worker) Answered(class int, session string) {
	w.responses[class].Add(1)
	if session != "" {
		w.sessions[w.period.Load()].addSession(session)
	}
}

// Add records an attempt that has ended. The class is the one that Answered has received, or 0.
func (w *Worker) Add(kind outcome.Kind, class int, took time.Duration) {
	switch {
	case class == 0 && !kind.FailsUser(), class == 1:
		return
	case class == 0:
		w.failed.Add(1)
		took = -1
	case class < 5 && kind.FailsUser():
		w.cutOff.Add(1)
	case class == 5 && !kind.FailsUser():
		w.harmless.Add(1)
	}
	w.meter.Add(kind, took, nil)
}

// Answers returns the number of responses in a status class since the worker first registered.
func (w *Worker) Answers(class int) uint64 { return w.responses[class].Load() }

func (w *Worker) totals() (requests, errors uint64) {
	requests = w.failed.Load()
	harmless := w.harmless.Load() // first, so that Answers includes them
	errors = requests + w.Answers(5) - harmless + w.cutOff.Load()
	for class := range w.responses {
		requests += w.Answers(class)
	}
	return requests, errors
}

// rotate starts a new period, replacing the oldest.
func (w *Worker) rotate() {
	next := (w.period.Load() + 1) % periods
	w.sessions[next].clear()
	w.totalsAtStart[next][0], w.totalsAtStart[next][1] = w.totals()
	w.period.Store(next)
}

// Counted is a worker's traffic in the last hour, as exchanged between replicas.
type Counted struct {
	Requests uint64   `json:"requests"`
	Errors   uint64   `json:"errors"`
	Sessions Sessions `json:"sessions"`
}

func (w *Worker) lastHour() (c Counted) {
	requests, errors := w.totals()
	oldest := &w.totalsAtStart[(w.period.Load()+1)%periods]
	c.Requests, c.Errors = requests-oldest[0], errors-min(errors, oldest[1])
	for i := range w.sessions {
		c.Sessions.merge(w.sessions[i].snapshot())
	}
	return c
}

// Add merges another replica's counts into c. A session that both replicas saw is counted once.
func (c *Counted) Add(o Counted) {
	c.Requests += o.Requests
	c.Errors += o.Errors
	c.Sessions.merge(o.Sessions)
}
