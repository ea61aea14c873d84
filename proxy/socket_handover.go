package proxy

import (
	"context"
	"slices"
	"time"
)

// lastCall is how long before the drain deadline serveUntilHandover stops accepting.
const lastCall = 5 * time.Second

// serveUntilHandover keeps accepting until the connections that were open before the shutdown have
// closed, if new clients depend on the next process: because systemd keeps the socket open for it, or
// because no other replica can serve them. They would otherwise be without service for as long as the
// longest download takes. It reports whether that was the case.
func (p *Proxy) serveUntilHandover(ctx context.Context) bool {
	kept := slices.ContainsFunc(p.listeners, func(l *listener) bool { return l.kept })
	if !kept && (p.c.LastReplica == nil || !p.c.LastReplica()) {
		return false
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-min(lastCall, time.Until(end)/2)))
		defer cancel()
	}
	over := func() bool { return p.clients.Load() <= p.late.Load() }
	for _, l := range p.listeners {
		l.sendAway()
	}
	p.closeStreams(time.Since(p.born))
	grace, cancel := context.WithTimeout(ctx, p.idleGrace)
	defer cancel()
	if p.await(grace, over) != nil {
		for _, l := range p.listeners {
			l.interrupt(idleSinceStop)
		}
		p.closeStreams(time.Since(p.born)) // clients can have reopened them on connections that were idle
		_ = p.await(ctx, over)             // the connections that are left may use the rest of the stop's time
	}
	return true
}
