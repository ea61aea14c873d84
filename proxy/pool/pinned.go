package pool

import (
	"maps"
	"slices"
	"time"
)

// Resume hands out a private connection again, to the one client that may use it. False: the pool has
// closed it meanwhile, because it was too old, the worker had closed it, or its place was needed.
func (p *Pool) Resume(c *Conn) bool {
	now := p.elapsed()
	p.mu.Lock()
	_, rests := p.private[c]
	delete(p.private, c)
	p.mu.Unlock()
	if !rests {
		return false
	}
	if now >= c.expires {
		p.discard(c, false)
		return false
	}
	c.Rested = c.rested(now)
	c.handOut()
	return true
}

// rest keeps a private connection until Resume. False: the connection is to be closed. p.mu is held.
func (p *Pool) rest(c *Conn, now time.Duration) bool {
	if !c.told { // to lose a login is worse than to find the connection closed
		c.age = max(c.age, p.c.IdleTimeout)
	}
	if !p.usable(c) {
		return false
	}
	c.expires = now + c.age
	if p.private == nil {
		p.private = map[*Conn]struct{}{}
	}
	p.private[c] = struct{}{}
	p.dialForWaiters() // they may need its place
	return true
}

// makeRoom closes a connection that none of those who wait may have: the private one that has rested
// longest, else the newest idle one. False: there is none. p.mu is held.
func (p *Pool) makeRoom() bool {
	var oldest *Conn
	for c := range p.private {
		if oldest == nil || c.expires-c.age < oldest.expires-oldest.age {
			oldest = c
		}
	}
	switch {
	case oldest != nil:
		delete(p.private, oldest)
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

// sweepPrivate closes those that are too old or that the worker has closed.
func (p *Pool) sweepPrivate(at time.Duration) {
	p.mu.Lock()
	list := slices.Collect(maps.Keys(p.private))
	p.mu.Unlock()
	for _, c := range list {
		p.mu.Lock()
		_, rests := p.private[c]
		over := rests && (at >= c.expires || c.Stale())
		if over {
			delete(p.private, c)
		}
		p.mu.Unlock()
		if over {
			p.discard(c, false)
		}
	}
}

// takeAll returns all connections that nobody uses. They are to be closed. p.mu is held.
func (p *Pool) takeAll() []*Conn {
	all := slices.AppendSeq(p.idle, maps.Keys(p.private))
	p.idle, p.unused, p.private = nil, 0, nil
	return all
}
