package proxy

import (
	"context"
	"slices"
	"time"
)

// handoverMargin is how long before the drain deadline serveUntilHandover stops accepting.
const handoverMargin = 5 * time.Second

// serveUntilHandover keeps accepting connections during a shutdown if new clients have to wait for
// the next process: either systemd keeps the socket open for that process, or no other replica can
// serve them. Otherwise those clients would have no service until the longest download completes.
// It returns once the connections from before the shutdown have closed, and reports whether it kept
// accepting.
func (p *Proxy) serveUntilHandover(ctx context.Context) bool {
	kept := slices.ContainsFunc(p.clients.listeners, func(l *listener) bool { return l.kept })
	if !kept && (p.cfg.LastReplica == nil || !p.cfg.LastReplica()) {
		return false
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-min(handoverMargin, time.Until(end)/2)))
		defer cancel()
	}
	over := func() bool { return p.clients.open.Load() <= p.clients.acceptedInDrain.Load() }
	for _, l := range p.clients.listeners {
		l.sendGoAway()
	}
	p.closeStreams(time.Since(p.started))
	grace, cancel := context.WithTimeout(ctx, p.shutdown.idleGrace)
	defer cancel()
	if pollUntil(grace, over) != nil {
		for _, l := range p.clients.listeners {
			l.interrupt(claimIfIdleAndOld)
		}
		p.closeStreams(time.Since(p.started)) // close streams again, because clients may have opened new ones on idle connections
		_ = pollUntil(ctx, over)              // the remaining connections can use the rest of the shutdown timeout
	}
	return true
}
