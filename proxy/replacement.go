package proxy

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// In a restart, two processes have the same listeners. The new one has Config.Paused until it is ready.
// The old one then calls ReleaseListeners and Linger, and the new one Resume.

// OldProcesses are the processes that still serve connections from before a restart in place. Drain treats
// these connections like its own.
type OldProcesses interface {
	// AreRunning reports whether there is any such process.
	AreRunning() bool
	// ResetTCP makes the processes call ResetTCPConnections.
	ResetTCP()
}

// Clients counts what a process is serving. It passes between releases.
type Clients struct {
	Requests    int64            `json:"requests"`              // in flight, including tunnels
	Upgraded    int64            `json:"upgraded,omitempty"`    // such as WebSockets
	Connections map[string]int64 `json:"connections,omitempty"` // by the listener's address
}

// Add adds the clients of another process.
func (c *Clients) Add(other Clients) {
	c.Requests += other.Requests
	c.Upgraded += other.Upgraded
	if c.Connections == nil {
		c.Connections = map[string]int64{}
	}
	for listener, n := range other.Connections {
		c.Connections[listener] += n
	}
}

// AllConnections returns the number of connections to all listeners.
func (c *Clients) AllConnections() (sum int64) {
	for _, n := range c.Connections {
		sum += n
	}
	return sum
}

// Clients returns the clients of this process, including inherited ones.
func (p *Proxy) Clients() Clients {
	c := Clients{Requests: p.stats.inFlight(), Upgraded: p.stats.upgraded.Load(), Connections: map[string]int64{}}
	for _, l := range p.clients.listeners {
		c.Connections[l.label] = l.open.Load()
	}
	c.Add(*p.inherited.Load())
	return c
}

// Inherit replaces the clients of old processes, which count for the gauges and for Limits.TCPConnections.
func (p *Proxy) Inherit(c Clients) { p.inherited.Store(&c) }

// openInReplica returns the listener's connections in this process and in the old ones.
func (l *listener) openInReplica() int64 {
	return l.open.Load() + l.p.inherited.Load().Connections[l.label]
}

// ResetTCPConnections aborts the connections to TCP listeners, in this process and in the old ones.
func (p *Proxy) ResetTCPConnections() {
	if p.cfg.OldProcesses != nil {
		p.cfg.OldProcesses.ResetTCP()
	}
	p.abortTCPTunnels()
}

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
