package proxy

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/counters"
	"github.com/quorate/quorate/internal/base/oserr"
)

// A replica that is out of connections or file descriptors closes its longest-idle connections, and
// refuses clients only if there are none.

const (
	// One search closes one in reclaimShare connections, so that its cost is spread over as many new clients.
	reclaimShare = 32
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

// reclaimIdle closes the connections that have been idle longest, and reports whether there were any.
func (p *Proxy) reclaimIdle() (found bool) {
	e := &p.exhaustion
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Now().Before(e.searchAfter) {
		return false
	}
	oldest := p.longestIdle(1 + int(p.clients.open.Load()/reclaimShare))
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
	if len(oldest) == 0 {
		e.searchAfter = time.Now().Add(reclaimPause)
	}
	return len(oldest) > 0
}

// freeDescriptors is like reclaimIdle, but also gives the connections time to close.
func (p *Proxy) freeDescriptors() (found bool) {
	if found = p.reclaimIdle(); found {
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

// longestIdle returns up to n connections that have served a request and wait for another.
func (p *Proxy) longestIdle(n int) map[*clientConn]bool {
	type idleConn struct {
		*clientConn
		since int64
	}
	var all []idleConn
	for _, l := range p.clients.listeners {
		l.mu.Lock()
		for c := range l.clients {
			since, isIdle := c.lastUsed.Load(), c.idle.Load()
			if h := c.h2.Load(); h != nil {
				at, hasNoStream := h.Idle()
				isNew := p.Uptime()-time.Duration(c.established.Load()) < parkAfter // its first request may be on the way
				since, isIdle = at.UnixNano(), hasNoStream && !isNew
			}
			if isIdle && since != 0 && !c.reclaimed.Load() {
				all = append(all, idleConn{c, since})
			}
		}
		l.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b idleConn) int { return cmp.Compare(a.since, b.since) })
	oldest := map[*clientConn]bool{}
	for _, c := range all[:min(n, len(all))] {
		oldest[c.clientConn] = true
	}
	return oldest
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
