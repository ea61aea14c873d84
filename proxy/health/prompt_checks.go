package health

import (
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// This file has the checks that an event starts ahead of the schedule.

// Hurry starts a check, unless one is running or Hurry has started one within the given time.
func (w *Worker) Hurry(interval time.Duration) { w.hurry(interval) }

// HasReturned is like Hurry, but waits for the check for up to the interval. It reports whether
// that was the first to find a server at the worker's address.
func (w *Worker) HasReturned(interval time.Duration) bool {
	responded := !w.Gate().RespondsSince().IsZero()
	run := w.hurry(interval)
	if run == nil || responded {
		return false
	}
	select {
	case <-run.done:
		return run.err == nil
	case <-time.After(interval):
		return run.accepted.Load() && w.node.AwaitsStatus.Load()
	}
}

// hurry returns the check that it has started, or nil.
func (w *Worker) hurry(interval time.Duration) *probeRun {
	now, last := int64(time.Since(w.checker.epoch)), w.hurried.Load()
	if (last != 0 && now-last < int64(interval)) || !w.hurried.CompareAndSwap(last, now) || !w.needsPeriodicProbe() {
		return nil
	}
	run, isNew := w.joinProbe(w.checker.settings().Fails)
	if !isNew {
		return nil
	}
	w.checker.goProbe(func() { w.runProbe(run) })
	return run
}

// SuspiciousWait is how long a worker can answer nothing, while a request waits, before it is checked.
const SuspiciousWait = time.Second

// NoteWait is called while a request has been waiting for its response since the given time. If the worker has
// answered nothing for SuspiciousWait, it is checked, and new sessions avoid it until it answers anything. Without
// checks, nothing could tell a silent worker from one that has a single long request.
func (w *Worker) NoteWait(since, now time.Time) {
	if now.Sub(since) < SuspiciousWait || w.hasRespondedSince(since) || !w.needsPeriodicProbe() {
		return
	}
	w.node.NoteSilence(now)
	if w.hasRespondedSince(since) { // it has just now, and may have missed the note
		w.node.NoteAnswer()
	}
	w.hurry(SuspiciousWait)
}

// hasRespondedSince reports whether a request or a check has had a result since the given time.
func (w *Worker) hasRespondedSince(at time.Time) bool {
	return w.checker.epoch.Add(time.Duration(w.responded.Load())).After(at)
}

// hangUpDelays are the pauses before the checks of HungUp. A process can close its port a little
// after its other sockets.
var hangUpDelays = []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond}

// HungUp checks a worker whose MCMP connection has ended, as it does with the worker's process. The
// checks then find the closed port before another server has it. HungUp does not block.
func (w *Worker) HungUp() {
	c := w.checker
	if w.checksHangUp.Swap(true) {
		return
	}
	c.goProbe(func() {
		defer w.checksHangUp.Store(false)
		for _, delay := range hangUpDelays {
			if syncutil.Sleep(c.ctx, delay) != nil || w.retired.Load() || w.Gate().HasRefusal() || !w.needsPeriodicProbe() {
				return
			}
			w.runOrJoinProbe(c.ctx, c.settings().Fails)
		}
	})
}
