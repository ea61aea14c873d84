package proxy

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/oserr"
)

// A replica that is out of connections or file descriptors closes its longest-idle connections, and
// refuses clients only if there are none.

const (
	// One search closes one in reclaimShare connections, so that its cost is spread over as many new clients.
	reclaimShare = 32
	// minIdle protects connections in active use, whose next request may already be on its way.
	minIdle = time.Second
	// waitPause is how long no client waits for a connection to reach minIdle, after that has been in vain.
	waitPause = 5 * time.Second
	// reclaimPause is the time between searches that find no idle connection.
	reclaimPause = 50 * time.Millisecond
	// closeDelay is about how long reclaimed connections take to close.
	closeDelay = 2 * time.Millisecond
	// Refusals are reported from minRefusals on, until there has been none for refusalMemory.
	minRefusals   = 10
	refusalMemory = 30 * time.Second
)

var descReclaimed = newDesc("client_connections_reclaimed_total", "Idle client connections that were closed to make room for new ones.")

// exhaustion holds what the replica has done for lack of connections or descriptors.
type exhaustion struct {
	closing   atomic.Int64                  // reclaimed connections that have not closed yet
	borrowers [4]atomic.Pointer[clientConn] // the connections that use a reserved descriptor, for one request

	mu          sync.Mutex
	searchAfter time.Time
	waitAfter   time.Time
	refusals    counters.Refusals
	lastRefusal time.Time
}

// replaceBorrower replaces one element of e.borrowers, and reports whether it has found the old one.
func (e *exhaustion) replaceBorrower(old, next *clientConn) bool {
	for i := range e.borrowers {
		if e.borrowers[i].CompareAndSwap(old, next) {
			return true
		}
	}
	return false
}

// reclaimIdle closes the connections that have been idle longest, and reports whether there were any. It waits
// for up to minIdle if they have only just become idle.
func (p *Proxy) reclaimIdle() (found bool) {
	found, wait := p.tryReclaim(time.Time{})
	// Another goroutine can take the connection that this one has waited for. It then waits for the next.
	for deadline := time.Now().Add(minIdle); wait > 0; {
		time.Sleep(wait)
		found, wait = p.tryReclaim(deadline)
	}
	return found
}

// tryReclaim is one search of reclaimIdle. The first has no deadline. If wait is positive, another search may
// succeed after that time.
func (p *Proxy) tryReclaim(deadline time.Time) (found bool, wait time.Duration) {
	e := &p.exhaustion
	now := time.Now()
	isFirst := deadline.IsZero()
	e.mu.Lock()
	defer e.mu.Unlock()
	if isFirst && now.Before(e.searchAfter) {
		return false, 0
	}
	oldest := map[*clientConn]bool{}
	for _, c := range p.longestIdle(1 + int(p.clients.open.Load()/reclaimShare)) {
		wait = min(minIdle, time.Unix(0, c.since).Add(minIdle).Sub(now))
		if wait <= 0 {
			oldest[c.clientConn] = true
		}
	}
	switch {
	case len(oldest) > 0:
		p.closeIdle(oldest)
		return true, 0
	case wait > 0 && now.Add(wait).Before(deadline):
		return false, wait
	case !isFirst:
		e.waitAfter = now.Add(waitPause)
	case wait > 0 && now.After(e.waitAfter):
		return false, wait
	}
	e.searchAfter = now.Add(reclaimPause)
	return false, 0
}

func (p *Proxy) closeIdle(oldest map[*clientConn]bool) {
	for _, l := range p.clients.listeners {
		l.interrupt(func(c *clientConn) bool {
			if !oldest[c] {
				return false
			}
			c.closeAfterRequest() // in case one has just arrived
			p.stats.reclaimed.Add(1)
			return claimIfIdle(c)
		})
	}
}

// freeDescriptors is like reclaimIdle, but also gives the connections time to close.
func (p *Proxy) freeDescriptors() (found bool) {
	found = p.reclaimIdle()
	if found {
		time.Sleep(closeDelay)
	}
	return found
}

// isOutOfDescriptors reports whether a dial has failed for lack of file descriptors.
func isOutOfDescriptors(err error) bool {
	return err != nil && oserr.Is(err, syscall.EMFILE, syscall.ENFILE)
}

// closeAfterRequest makes the next request on c its last, and stops counting c towards the limit.
func (c *clientConn) closeAfterRequest() {
	c.reclaimed.Store(true)
	c.l.p.exhaustion.closing.Add(1)
}

// An idleConn has served a request, and waits for another.
type idleConn struct {
	*clientConn
	since int64 // in Unix ns
}

// longestIdle returns up to n idle connections, the oldest first.
func (p *Proxy) longestIdle(n int) []idleConn {
	var all []idleConn
	for _, l := range p.clients.listeners {
		l.mu.Lock()
		for c := range l.clients {
			since, isIdle := c.lastUsed.Load(), c.idle.Load()
			if h := c.h2.Load(); h != nil {
				at, hasNoStream := h.Idle()
				since, isIdle = at.UnixNano(), hasNoStream
			}
			if isIdle && since != 0 && !c.reclaimed.Load() {
				all = append(all, idleConn{c, since})
			}
		}
		l.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b idleConn) int { return cmp.Compare(a.since, b.since) })
	return all[:min(n, len(all))]
}

// recordRefusal counts a client that the replica has turned away for lack of a resource.
func (p *Proxy) recordRefusal(cause error) {
	e, now := &p.exhaustion, time.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Sub(e.lastRefusal) > refusalMemory {
		e.refusals = counters.Refusals{Since: now}
	}
	e.refusals.Count++
	e.refusals.Cause, e.lastRefusal = cause, now
}

// Refusals describes the clients that the replica is turning away because it is out of connections or file
// descriptors. It returns false if there are hardly any.
func (p *Proxy) Refusals() (counters.Refusals, bool) {
	e := &p.exhaustion
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.refusals, e.refusals.Count >= minRefusals && time.Since(e.lastRefusal) <= refusalMemory
}
