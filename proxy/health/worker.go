package health

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/proxy/route"
)

// Worker is what this replica knows of one registration of a worker: whether it can be reached.
type Worker struct {
	c    *Checker
	node *route.Node

	connectFailures atomic.Uint64
	retired         atomic.Bool  // no table has the node any more
	wrong           atomic.Bool  // it is suspect because it answers probes wrongly
	silent          atomic.Int64 // when the first probe began that had no answer, Unix ns; 0: it has answered something since
	checked         atomic.Bool  // a probe has ended
	doubted         atomic.Bool  // a probe runs that decides what a failed dial means
	slowDialProbed  atomic.Int64 // when SlowDial last began a probe, Unix ns

	mu    sync.Mutex // guards what follows
	probe *probing   // the one that runs now
	asked string     // the address that is no replica's; only the probe that runs uses it
	fails int        // failed probes in a row
	err   error      // why it is suspect
	since time.Time  // when it last became reachable or unreachable

	cancel context.CancelFunc // ends the goroutine of start; nil: there is none. Checker.mu guards it
}

// Worker returns what is to be known of a node. Nothing is, yet.
func (c *Checker) Worker(n *route.Node) *Worker { return &Worker{c: c, node: n} }

// Watch has the worker probed now and then, until Retire.
func (w *Worker) Watch() {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	w.c.watched[w] = true
	if w.c.started {
		w.start()
	}
}

// Retire says that no table has the node any more.
func (w *Worker) Retire() {
	w.retired.Store(true)
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	delete(w.c.watched, w)
	w.stop()
}

// start probes the worker until stop. Checker.mu is held.
func (w *Worker) start() {
	c := w.c
	if c.Probe == "none" {
		return
	}
	ctx, cancel := context.WithCancel(c.life)
	w.cancel = cancel
	c.loops.Go(func() {
		for wait := time.Duration(rand.Int64N(int64(c.Interval))); syncutil.Sleep(ctx, wait) == nil; wait = jittered(c.Interval) {
			if !c.Carries(w.node.Record().Config.Type) {
				continue // no requests are sent to it; STATUS checks it
			}
			w.check(ctx, c.Fails)
		}
	})
}

// stop ends start. Checker.mu is held.
func (w *Worker) stop() {
	if w.cancel != nil {
		w.cancel()
		w.cancel = nil
	}
}

// jittered is d ± 20 %.
func jittered(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}

// judge notes the result of a probe, if it says whether the worker is there. limit is how many have to
// fail in a row before the worker is suspect. That its address is a replica's needs no second proof.
func (w *Worker) judge(err error, limit int) {
	if err == nil {
		w.clear()
		return
	}
	if ReasonOf(err) == Local {
		return
	}
	w.mu.Lock()
	w.fails++
	enough := w.fails >= limit || isAnswer(err, replica)
	w.mu.Unlock()
	if enough {
		w.Suspect(err)
	}
}

// Suspect marks the worker as unreachable from this replica.
func (w *Worker) Suspect(err error) {
	w.mu.Lock()
	w.err = err
	changed := w.node.Doubt(sentence(err), isAnswer(err, replica))
	var wrong *AnswerError
	w.wrong.Store(errors.As(err, &wrong))
	if changed {
		w.since = w.c.Now()
	}
	w.mu.Unlock()
	if changed && !w.retired.Load() {
		w.c.Log.Warn("worker unreachable", "worker", w.node.Route, "address", w.url(), "error", err.Error())
	}
}

// clear removes the mark of Suspect.
func (w *Worker) clear() {
	w.mu.Lock()
	w.fails, w.err = 0, nil
	w.wrong.Store(false)
	changed := w.node.Trust()
	now := w.c.Now()
	after := now.Sub(w.since)
	if changed {
		w.since = now
	}
	w.mu.Unlock()
	if changed {
		w.c.Recovered()
		w.c.Log.Info("worker reachable", "worker", w.node.Route, "address", w.url(), "after", after.Round(time.Millisecond))
	}
}

// slow notes whether the worker is late to answer probes.
func (w *Worker) slow(on bool) {
	if !w.node.SetSlow(on) || w.retired.Load() {
		return
	}
	if on {
		w.c.Log.Warn("worker slow to answer checks", "worker", w.node.Route, "address", w.url())
	} else {
		w.c.Log.Info("worker answers checks in time", "worker", w.node.Route, "address", w.url())
	}
}

func (w *Worker) url() string { return w.node.Record().Config.URL() }

// Answered notes that the worker has answered a request.
func (w *Worker) Answered() {
	if w.silent.Load() != 0 {
		w.silent.Store(0)
	}
	if w.node.Suspect() && !w.wrong.Load() {
		w.clear()
	}
}

// DialFailed notes what a failed dial says about the worker.
func (w *Worker) DialFailed(why Reason, err error) {
	switch why {
	case Refused:
		w.connectFailures.Add(1)
		w.Suspect(err)
	case Late, Broken:
		w.connectFailures.Add(1)
		if w.node.Suspect() || w.doubted.Swap(true) {
			return
		}
		w.c.run(func() { // one probe, however many dials have failed
			defer w.doubted.Store(false)
			w.check(w.c.life, 1)
		})
	}
}

// ConnectFailures counts the failed dials that were the worker's fault.
func (w *Worker) ConnectFailures() uint64 { return w.connectFailures.Load() }

// Reachable says whether this replica can reach the worker, as far as it knows. If not, the error says
// why.
func (w *Worker) Reachable() (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.node.Suspect() {
		return true, nil
	}
	var cert *certificateError
	if errors.As(w.err, &cert) {
		return false, cert
	}
	return false, w.err
}

// Checked says whether Reachable has any proof yet. Ask it before Reachable.
func (w *Worker) Checked() bool { return w.checked.Load() || w.c.Probe == "none" }

// SilentSince is when the first probe began that had no answer. Zero: the worker has answered something since.
func (w *Worker) SilentSince() time.Time {
	if at := w.silent.Load(); at != 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// Since is when Reachable last changed. Zero: never since the worker was registered.
func (w *Worker) Since() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.since
}
