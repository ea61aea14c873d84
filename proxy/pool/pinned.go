package pool

import (
	"maps"
	"slices"
	"time"
)

// Resume returns a pinned connection (see Conn.Private) to the client that owns it. It returns
// false if the pool has closed the connection in the meantime because it expired, the worker closed
// it, or its slot was needed.
func (p *Pool) Resume(c *Conn) bool {
	now := p.elapsed()
	p.mu.Lock()
	_, rests := p.pinned[c]
	delete(p.pinned, c)
	p.mu.Unlock()
	if !rests {
		return false
	}
	if now >= c.expires {
		p.discard(c, false)
		return false
	}
	c.Rested = c.idleFor(now)
	c.handOut()
	return true
}

// parkPinned stores a pinned connection until Resume. It returns false if the caller must close the
// connection instead. p.mu must be held.
func (p *Pool) parkPinned(c *Conn, now time.Duration) bool {
	// Without an advertised timeout, keep the connection for as long as the configuration allows.
	// Closing it early would lose the client's authentication, which is worse than finding later
	// that the worker has closed it.
	if !c.timeoutAdvertised {
		c.maxIdleTime = max(c.maxIdleTime, p.cfg.IdleTimeout)
	}
	if !p.isReusable(c) {
		return false
	}
	c.expires = now + c.maxIdleTime
	if p.pinned == nil {
		p.pinned = map[*Conn]struct{}{}
	}
	p.pinned[c] = struct{}{}
	p.dialForWaiters() // a waiter can now evict c and dial in its place
	return true
}

// evictOne frees a slot by closing a connection that no waiter can use: the pinned connection that
// has been idle longest, or else the newest idle connection. It returns false if there is neither.
// p.mu must be held.
func (p *Pool) evictOne() bool {
	var oldest *Conn
	for c := range p.pinned {
		if oldest == nil || c.expires-c.maxIdleTime < oldest.expires-oldest.maxIdleTime {
			oldest = c
		}
	}
	switch {
	case oldest != nil:
		delete(p.pinned, oldest)
	case len(p.idle) > 0:
		oldest = p.takeIdle(len(p.idle) - 1)
	default:
		return false
	}
	oldest.Account()
	oldest.Close()
	p.open--
	return true
}

// sweepPinned closes the parked pinned connections that have expired or that the worker has closed.
func (p *Pool) sweepPinned(at time.Duration) {
	p.mu.Lock()
	list := slices.Collect(maps.Keys(p.pinned))
	p.mu.Unlock()
	for _, c := range list {
		p.mu.Lock()
		_, rests := p.pinned[c]
		over := rests && (at >= c.expires || c.Stale())
		if over {
			delete(p.pinned, c)
		}
		p.mu.Unlock()
		if over {
			p.discard(c, false)
		}
	}
}

// takeAll removes and returns all idle and parked connections. The caller must close them. p.mu
// must be held.
func (p *Pool) takeAll() []*Conn {
	all := slices.AppendSeq(p.idle, maps.Keys(p.pinned))
	p.idle = nil
	p.unused = 0
	p.pinned = nil
	return all
}
