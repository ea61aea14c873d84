package health

import (
	"context"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/oserr"
)

// maxStatusWait is how long a restarted worker stays out of service without sending STATUS. It is
// three times the default STATUS interval of the mod_cluster client.
const maxStatusWait = 30 * time.Second

// ErrAwaitingStatus is the error of a restarted worker that this replica reaches, but does not use yet.
var ErrAwaitingStatus = &AnswerError{problem: "accepts connections again, but has not sent STATUS since it refused one, so it may still be starting"}

// restartGate keeps a restarted worker out of service until it sends STATUS. JBoss AS and WildFly
// open their connector before they deploy applications, and respond with 404 in between. After a
// crash, the applications of the previous process are still registered during that time. The
// mod_cluster client corrects the registration before it sends its first STATUS.
//
// The gate is guarded by Worker.mu.
type restartGate struct {
	sendsStatus bool      // the worker has sent STATUS to this replica while it was reachable
	closed      bool      // the worker has refused a connection since its last STATUS
	reopened    time.Time // the first response since the last refused connection
}

// recordFailure closes the gate if err shows that the worker's process is not listening.
func (g *restartGate) recordFailure(err error) {
	if g.sendsStatus && oserr.Is(err, syscall.ECONNREFUSED) {
		g.closed, g.reopened = true, time.Time{}
	}
}

// admit reports whether a worker that responds at the given time may return to service.
func (g *restartGate) admit(now time.Time) bool {
	if g.closed && g.reopened.IsZero() {
		g.reopened = now
	}
	g.closed = g.closed && now.Sub(g.reopened) < maxStatusWait
	return !g.closed
}

// CheckAfterStatus is Check for a worker that has just sent an MCMP STATUS or PING message.
func (w *Worker) CheckAfterStatus(ctx context.Context) error {
	w.mu.Lock()
	w.restart.closed, w.lastStatus = false, time.Now()
	w.mu.Unlock()
	err := w.Check(ctx)
	if err == nil {
		w.mu.Lock()
		w.restart.sendsStatus = true
		w.mu.Unlock()
	}
	return err
}
