package health

import (
	"context"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/oserr"
	"github.com/quorate/quorate/internal/base/restartgate"
)

// ErrAwaitingStatus is the error of a restarted worker that this replica reaches, but does not use yet.
var ErrAwaitingStatus = &AnswerError{problem: "accepts connections again, but is not known to have sent STATUS since it refused one, " +
	"so it may still be starting, or another server has its address"}

// errSeenDead is the error of a worker between AdoptDeath and its next probe.
var errSeenDead = &AnswerError{problem: "is not known to have sent STATUS since it refused a connection"}

// recordRefusal closes the restart gate if err shows that the worker's process is not listening. A static
// worker has no gate, because it sends no STATUS. w.mu must be held.
func (w *Worker) recordRefusal(err error) {
	if oserr.Is(err, syscall.ECONNREFUSED) && !w.node.Record().Config.Fixed {
		w.restart.RecordRefusal(w.checker.Now())
	}
}

// CheckAfterStatus is Check for a worker that has just sent an MCMP STATUS or PING message.
func (w *Worker) CheckAfterStatus(ctx context.Context) error {
	w.mu.Lock()
	w.lastStatus = time.Now()
	w.restart.RecordStatus(w.checker.Now())
	w.mu.Unlock()
	return w.Check(ctx)
}

// RecordStatus records what the replicas know about the worker's STATUS messages. If that can end its wait,
// it is probed immediately.
func (w *Worker) RecordStatus(s restartgate.Status) {
	w.mu.Lock()
	needsProbe := w.restart.Update(s)
	isClosed := w.restart.IsClosed()
	w.mu.Unlock()
	switch {
	case needsProbe && isClosed: // a single refusal must count, because the worker may be shutting down
		w.checker.goProbe(func() { w.runOrJoinProbe(w.checker.ctx, 1) })
	case needsProbe:
		w.RecheckIfSuspect()
	}
}

// AdoptDeath records that the worker's address has refused a connection of another replica, or of this
// one before its restart.
func (w *Worker) AdoptDeath(at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	hasClosed := w.restart.Adopt(at)
	if hasClosed {
		w.markSuspect(errSeenDead)
	}
}

// Gate returns a copy of the worker's restart gate.
func (w *Worker) Gate() *restartgate.Gate {
	w.mu.Lock()
	defer w.mu.Unlock()
	return new(w.restart)
}
