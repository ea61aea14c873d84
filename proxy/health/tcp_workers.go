package health

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
)

// Many TCP servers punish a connection that ends before the login: MySQL blocks its source after a hundred. The checks of
// a TCP worker therefore pass without connecting, unless its application has connect_check or the worker is in doubt. A
// doubt lasts until the worker accepts one connection.

// A script can repeat a command in a loop, and a command that waits for a worker polls twice a second. They
// therefore get only one connection per interval after a burst.
const (
	verificationBurst    = 10
	verificationInterval = time.Minute
)

// tcpState is the part of a Worker that only TCP workers use.
type tcpState struct {
	isInDoubt atomic.Bool

	// The limits are separate, because a roll verifies each worker during the drains of the others, and
	// must still be able to check it after its own restart.
	verifications, responseChecks connectionLimit
}

// A connectionLimit limits the connections that commands make to a healthy worker.
type connectionLimit struct {
	mu   sync.Mutex
	paid time.Time // when the whole burst is available again
}

// take reports whether the limit allows another connection, and then counts it.
func (l *connectionLimit) take(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	debt := max(0, l.paid.Sub(now)) + verificationInterval
	if debt > verificationBurst*verificationInterval {
		return false
	}
	l.paid = now.Add(debt)
	return true
}

// IsPassive reports whether the worker is checked only by its clients' connections while it is healthy.
func (w *Worker) IsPassive() bool {
	if !w.node.Record().Config.IsTCP() {
		return false
	}
	c := w.checker.Table().TCPContext(w.node)
	return c == nil || !c.Application().ConnectCheck
}

// isLeftAlone reports whether no check may connect to the worker now.
func (w *Worker) isLeftAlone() bool { return !w.tcp.isInDoubt.Load() && w.IsPassive() }

// Accepted records that a TCP worker has accepted a client's connection.
func (w *Worker) Accepted() {
	w.tcp.isInDoubt.Store(false)
	w.Answered()
}

// Doubt checks a passive worker in the background, because another replica cannot reach it.
func (w *Worker) Doubt() {
	if w.IsPassive() {
		w.tcp.isInDoubt.Store(true)
		w.checker.goProbe(func() { w.runOrJoinProbe(w.checker.ctx, 1) })
	}
}

// Verify checks a passive worker on which an operator's command relies.
func (w *Worker) Verify(ctx context.Context) {
	if w.IsPassive() && w.tcp.verifications.take(time.Now()) {
		w.tcp.isInDoubt.Store(true)
		_ = w.Check(ctx) // the result is recorded
	}
}

// probeTCP implements a probe of a TCP worker.
func (w *Worker) probeTCP(ctx context.Context, config *fsm.NodeConfig, accepted *atomic.Bool) error {
	if w.checker.settings().Probe == "none" || w.isLeftAlone() {
		return nil
	}
	if err := w.checker.connectAndClose(ctx, config); err != nil {
		return err
	}
	accepted.Store(true)
	w.tcp.isInDoubt.Store(false)
	return nil
}

// connectAndClose returns nil if a worker accepts a connection. It sends only the PROXY header that a TCP worker expects.
func (c *Checker) connectAndClose(ctx context.Context, config *fsm.NodeConfig) error {
	conn, err := dnscache.System.Dial(ctx, "tcp", Address(config.Host, config.Port))
	if err != nil {
		return err
	}
	defer conn.Close()
	if config.IsTCP() && c.ProxyHeader != nil {
		_, _ = conn.Write(c.ProxyHeader(config.Balancer, conn)) // the worker has accepted, even if it closes immediately
	}
	return nil
}
