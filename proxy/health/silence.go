package health

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/internal/worker/restartgate"
)

// A worker is silent while it accepts connections but responds to neither probes nor requests, as during
// a long garbage collection or if all of its threads are busy. It is slow at first, and becomes suspect
// after a response timeout.

var errSilent = &responseTimeoutError{fmt.Errorf("no response to requests or health checks: %w", os.ErrDeadlineExceeded)}

// errLateReset ends a probe that was reset after a silence, but before the response timeout. A tunnel or a
// sidecar does that while its link is down. The worker is then unreachable, but not known to be dead. If it
// is, the next connection shows that. Its sessions get the grace period, because the workers behind
// the same link may not have been probed yet.
var errLateReset = &responseTimeoutError{errors.New("no response to a health check, and then the connection was closed")}

// SilentSince returns since when the worker has left a probe or a request unanswered, or the zero time
// if it has responded since.
func (w *Worker) SilentSince() time.Time {
	if at := w.node.SilentSince.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// TimedOut records that a request has waited for the worker in vain since the given time. That shows
// when a silence began, but starts none, because the request may be the only slow one.
func (w *Worker) TimedOut(since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.node.SilentSince.Load() != nil {
		w.recordSilence(since)
	}
}

// watchSilence records the silence of a worker that has accepted the running probe, first when it is
// slow and then when the response timeout expires. w.mu must be held.
func (w *Worker) watchSilence(run *probeRun, after time.Duration) {
	run.silence = time.AfterFunc(after, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.probe != run || !run.accepted.Load() {
			return
		}
		if left := w.recordSilence(run.began); left > 0 {
			w.watchSilence(run, left)
		}
	})
}

// recordSilence records that something has waited for a response since the given time. It returns how
// much of the response timeout is left. w.mu must be held.
func (w *Worker) recordSilence(since time.Time) (left time.Duration) {
	if earlier := w.node.SilentSince.Load(); earlier == nil {
		w.acceptsWhileSilent.Store(false)
		w.checker.goProbe(w.testListenQueue)
	} else if earlier.Before(since) {
		since = *earlier
	}
	if responded := w.checker.epoch.Add(time.Duration(w.responded.Load())); responded.After(since) {
		since = responded
	}
	w.node.SilentSince.Store(&since)
	w.setSlow(true)
	w.node.Failure.Notice(w.kindOfSilence(), since)
	left = w.responseTimeout() - time.Since(since)
	if left <= 0 {
		w.markSuspect(errSilent)
	}
	return left
}

// testListenQueue finds out whether the host of a silent worker is running. The probe's own connection
// does not show that, because the host may have failed just after accepting it.
func (w *Worker) testListenQueue() {
	config := &w.node.Record().Config
	ctx, cancel := context.WithTimeout(w.checker.ctx, w.checker.ConnectTimeout(config))
	defer cancel()
	if w.checker.connectAndClose(ctx, config) == nil {
		w.acceptsWhileSilent.Store(true)
	}
}

func (w *Worker) responseTimeout() time.Duration {
	return w.checker.ResponseTimeout(&w.node.Record().Config)
}

// kindOfSilence distinguishes a worker that still sends STATUS from one that is silent in every way.
// w.mu must be held.
func (w *Worker) kindOfSilence() failure.Kind {
	if w.lastStatus.After(w.SilentSince()) && time.Since(w.lastStatus) < max(w.responseTimeout(), restartgate.MaxWait) {
		return failure.Alive
	}
	return failure.Silent
}

// isSilence reports whether err shows no more than that the worker is silent. The listen queue of a
// silent worker fills up, so its connection attempts eventually time out although its host is running.
func (w *Worker) isSilence(err error) bool {
	if _, isUnanswered := errors.AsType[*responseTimeoutError](err); isUnanswered {
		return true
	}
	return ReasonOf(err) == Late && w.node.SilentSince.Load() != nil && w.acceptsWhileSilent.Load()
}

// recordResponse ends the worker's silence, and reports whether there was one.
func (w *Worker) recordResponse() (wasSilent bool) {
	// CheckResponse needs the value to change, even if the clock has not advanced, as is common on Windows.
	w.responded.Store(max(int64(time.Since(w.checker.epoch)), w.responded.Load()+1))
	w.node.NoteAnswer()
	return w.node.SilentSince.Load() != nil && w.node.SilentSince.Swap(nil) != nil
}
