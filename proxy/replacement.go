package proxy

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// In a restart, two processes have the same listeners. The new one has Config.Paused until it is ready.
// The old one then calls ReleaseListeners and Linger, and the new one Resume.

// Resume makes a proxy with Config.Paused accept connections.
func (p *Proxy) Resume() { p.shutdown.resume() }

// ReleaseListeners stops accepting connections. Unlike Drain, it leaves the sockets and their queues as
// they are, for another process. From now on, responses announce that their connection will close.
func (p *Proxy) ReleaseListeners() {
	p.shutdown.released.Store(true)
	p.shutdown.draining.Store(true)
	p.shutdown.closing.Store(true)
	p.Resume()
	for _, l := range p.clients.listeners {
		l.startDrain()
	}
	for _, l := range p.clients.listeners {
		<-l.done
	}
}

// ExpectsWorker reports whether requests wait, or would wait, for a worker that another process would not expect back.
func (p *Proxy) ExpectsWorker() bool {
	return len(p.WaitingRequests()) > 0 || p.undeployed.isAnyMissed(p.cfg.DefaultWait)
}

// lingerInterval is how often Linger looks for connections that have become idle.
const lingerInterval = 100 * time.Millisecond

// Linger follows ReleaseListeners. It ends the keep-alive connections, and returns when the last request
// or tunnel has ended, or when ctx is done. Drain then closes what is left.
func (p *Proxy) Linger(ctx context.Context) {
	began := time.Now()
	for p.clients.open.Load() > 0 || p.stats.inFlight() > 0 {
		isGraceOver := time.Since(began) >= p.shutdown.idleGrace
		if !p.shutdown.graceOver.Load() {
			p.shutdown.graceOver.Store(isGraceOver)
			for _, l := range p.clients.listeners {
				l.sendGoAway() // repeated for connections whose handshake was in progress
				if isGraceOver {
					l.interrupt(claimIfIdle)
				}
			}
		}
		if isGraceOver && p.shutdown.checks.Err() == nil && len(p.WaitingRequests()) == 0 {
			p.shutdown.stopChecks() // no more requests are routed, and the workers' addresses can change
		}
		if syncutil.Sleep(ctx, lingerInterval) != nil {
			return
		}
	}
}
