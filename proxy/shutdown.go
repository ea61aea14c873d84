package proxy

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// shutdownState is the progress of Run and Drain, which connections and requests poll.
type shutdownState struct {
	running   atomic.Bool               // Run is in progress
	draining  atomic.Bool               // keep-alive is disabled
	stopping  atomic.Bool               // Drain has been called
	closing   atomic.Bool               // Drain has told the listeners to empty their queues and close
	released  atomic.Bool               // the listeners belong to another process; see ReleaseListeners
	graceOver atomic.Bool               // Drain's grace period for idle connections is over
	aborting  atomic.Bool               // abortAll has been called
	deadline  atomic.Pointer[time.Time] // when Drain aborts the remaining requests; nil if unknown
	addresses addressDrains
	idleGrace time.Duration // how long Drain leaves idle connections open

	lifetime context.Context // cancelled by abortAll, at the end of Run or at Drain's deadline
	stop     context.CancelFunc

	resumed context.Context // done once the listeners may accept; see Config.Paused
	resume  context.CancelFunc

	checks     context.Context // ends the health checks
	stopChecks context.CancelFunc
}

// idleGrace is how long idle client connections stay open during a graceful shutdown, so that a
// request that is already in transit is still served.
const idleGrace = 5 * time.Second

// Drain shuts the proxy down gracefully. From the moment it is called, responses announce that
// their connection will close. It proceeds in this order:
//
//   - If new clients have nowhere else to go, it keeps accepting until the existing connections
//     have closed (see serveUntilHandover).
//   - It empties the accept queues and closes the listeners.
//   - It sends GOAWAY to HTTP/2 clients, and closes tunnels and event streams, which would never
//     complete, so that their clients reconnect.
//   - It closes idle connections after a grace period of 5 s.
//   - It waits for the requests in flight and the TCP connections.
//
// If ctx is done before the last request completes, Drain aborts the remaining requests and returns
// an error.
func (p *Proxy) Drain(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok {
		p.shutdown.deadline.Store(&deadline)
	}
	p.shutdown.stopping.Store(true)
	p.shutdown.draining.Store(true)
	idleGrace := p.shutdown.idleGrace
	hasKeptAccepting := p.serveUntilHandover(ctx)
	if hasKeptAccepting {
		idleGrace /= 5 // shorten the grace period, because new clients may be waiting for the next process
	}
	p.shutdown.closing.Store(true)
	for _, l := range p.clients.listeners {
		l.startDrain()
	}
	for _, l := range p.clients.listeners {
		select {
		case <-l.done:
		case <-ctx.Done():
		}
	}
	for _, l := range p.clients.listeners {
		l.sendGoAway()
	}
	p.closeStreams(math.MaxInt64)
	if hasKeptAccepting {
		p.ResetTCPConnections() // new clients must not wait for connections that need never end
	}
	grace, cancel := context.WithTimeout(ctx, idleGrace)
	pollUntil(grace, func() bool { return p.clients.open.Load() == 0 })
	cancel()
	p.shutdown.graceOver.Store(true)
	for _, l := range p.clients.listeners {
		l.interrupt(claimIfIdle)
	}
	err := pollUntil(ctx, func() bool { return p.stats.inFlight() == 0 })
	if err != nil {
		left := p.stats.inFlight() - p.stats.tcpTunnels.Load()
		p.abortAll()
		if left <= 0 { // a TCP connection need never end
			return nil
		}
		return fmt.Errorf("drain with %d requests in flight: %w", left, err)
	}
	// An HTTP/2 client keeps sending frames while it reads its last response. Closing the
	// connection now would reset it, and the data in transit would be lost.
	last, cancel := context.WithTimeout(ctx, p.clients.linger)
	defer cancel()
	_ = pollUntil(last, func() bool { return p.clients.h2.Load() == 0 })
	return nil
}

// pollUntil calls the condition function repeatedly until it returns true or ctx is done.
func pollUntil(ctx context.Context, condition func() bool) error {
	for !condition() {
		if err := syncutil.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// abortAll immediately closes all listeners, connections, exchanges and tunnels.
func (p *Proxy) abortAll() {
	p.shutdown.aborting.Store(true)
	p.shutdown.stop()
	for _, l := range p.clients.listeners {
		l.Close()
		l.interrupt(claimAny)
	}
	p.abortTunnels()
}

func (p *Proxy) isAborting() bool { return p.shutdown.aborting.Load() }

// handoverMargin is how long before the drain deadline serveUntilHandover stops accepting.
const handoverMargin = 5 * time.Second

// serveUntilHandover keeps accepting connections during a shutdown if new clients have to wait for
// the next process: either systemd keeps the socket open for that process, or no other replica can
// serve them. Otherwise those clients would have no service until the longest download completes.
// It returns once the connections from before the shutdown have closed, also in old processes, and
// reports whether it kept accepting.
func (p *Proxy) serveUntilHandover(ctx context.Context) bool {
	kept := slices.ContainsFunc(p.clients.listeners, func(l *listener) bool { return l.kept })
	if p.shutdown.released.Load() {
		return false
	}
	if !kept && (p.cfg.LastReplica == nil || !p.cfg.LastReplica()) {
		return false
	}
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-min(handoverMargin, time.Until(end)/2)))
		defer cancel()
	}
	over := func() bool {
		hasOldProcesses := p.cfg.OldProcesses != nil && p.cfg.OldProcesses.AreRunning()
		return !hasOldProcesses && p.clients.open.Load() <= p.clients.acceptedInDrain.Load()
	}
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
