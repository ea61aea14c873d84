package pool

import (
	"math"
	"time"
)

const (
	// moment is how soon a worker closes a connection if it does so because of an answer.
	moment = 250 * time.Millisecond
	// memory is the longest time for which a worker is not trusted after it has done so.
	memory = time.Minute
)

// habits is what the pool knows of a worker that may close connections without saying so: after each
// answer, after some answers, or after some idle time. It trusts what it has seen, and first of all
// nothing. It is guarded by the pool's lock.
type habits struct {
	answers int           // fewer answers than this do not make the worker close a connection
	idle    time.Duration // a connection was idle for so long, and still open
	closed  time.Duration // when an answer last made the worker close a connection
	doubt   time.Duration // how long after that nothing raises answers
	crossed time.Duration // when a request last crossed with the end of its connection
}

func newHabits() habits { return habits{answers: 1, closed: -memory, crossed: -moment} }

// keeps says whether the worker surely keeps a connection that has been idle for rested.
func (h *habits) keeps(c *Conn, rested time.Duration) bool {
	return c.Exchanges < h.answers && (c.told || rested < moment || rested+moment <= h.idle)
}

// allow says whether a request may have a connection. One that may be sent again may also find out
// whether the worker keeps it, unless that has just gone wrong.
func (h *habits) allow(c *Conn, once bool, now time.Duration) bool {
	return h.keeps(c, c.rested(now)) || !once && now-h.crossed >= moment
}

// stayed is called when a connection was open although the worker had given so many answers on it.
func (h *habits) stayed(answers int, now time.Duration) {
	if answers >= h.answers && now-h.closed >= h.doubt {
		h.answers = math.MaxInt
	}
}

// ended is called when the worker was found to have closed a connection that was idle. A restart ends
// many at about the same time. If it happens again and again, the doubt lasts longer and longer.
func (h *habits) ended(c *Conn, now time.Duration) {
	if c.seen >= moment {
		h.idle = min(h.idle, c.seen)
		return
	}
	switch since := now - h.closed; {
	case since >= memory:
		h.doubt = moment
	case since >= moment:
		h.doubt = min(2*h.doubt, memory)
	}
	h.closed = now
	h.answers = min(h.answers, max(1, c.Exchanges))
}

// Closed tells the pool that the worker has closed a connection that was idle before. crossed: a request
// may have been lost with it.
func (p *Pool) Closed(c *Conn, crossed bool) {
	now := p.elapsed()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.habits.ended(c, now)
	if crossed {
		p.habits.crossed = now
	}
}

// look says whether an idle connection is open, and learns from it. p.mu is held.
func (p *Pool) look(c *Conn, now time.Duration) bool {
	if c.Stale() {
		p.habits.ended(c, now)
		return false
	}
	c.seen = c.rested(now)
	p.habits.idle = max(p.habits.idle, c.seen)
	if c.seen >= moment {
		p.habits.stayed(c.Exchanges, now)
	}
	return true
}

// lookAtOldest is called when a request may have none of the idle connections. They are to show soon
// whether the worker keeps them, and closed ones must not pile up.
func (p *Pool) lookAtOldest() {
	p.mu.Lock()
	var over *Conn
	if len(p.idle) > 0 && !p.look(p.idle[0], p.elapsed()) {
		over = p.takeIdle(0)
	}
	p.mu.Unlock()
	if over != nil {
		p.discard(over, false)
	}
}
