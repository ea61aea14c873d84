package health

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
)

// Many TCP servers punish a connection that ends before the login: MySQL blocks its source after a hundred. The checks of
// a TCP worker therefore pass without connecting, unless its application has connect_check or the worker is in doubt. A
// doubt lasts until the worker accepts one connection.

// minVerificationInterval limits the connections that commands cause, because they can ask in a loop.
const minVerificationInterval = time.Minute

// tcpState is the part of a Worker that only TCP workers use.
type tcpState struct {
	isInDoubt atomic.Bool
	verified  atomic.Int64 // when Verify last connected, since Checker.epoch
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

// Verify checks a passive worker on which an operator's command relies, unless it has recently done so.
func (w *Worker) Verify(ctx context.Context) {
	now, last := int64(time.Since(w.checker.epoch)), w.tcp.verified.Load()
	isRecent := last != 0 && now-last < int64(minVerificationInterval)
	if w.IsPassive() && !isRecent && w.tcp.verified.CompareAndSwap(last, now) {
		_ = w.CheckResponse(ctx) // the result is recorded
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
		_, _ = conn.Write(c.ProxyHeader(config.Balancer, conn)) // the worker has accepted, even if it closes at once
	}
	return nil
}
