package pool

import (
	"math"
	"time"
)

const (
	// closeDelay is the time within which a worker closes a connection if it closes it because of a
	// response rather than an idle timeout.
	closeDelay = 250 * time.Millisecond
	// maxDistrust caps the backoff during which a worker is distrusted after such a close.
	maxDistrust = time.Minute
)

// keepAliveModel estimates when a worker closes connections without notice: after every response,
// after a number of responses, or after an idle period. It starts by assuming that no connection is
// reusable and learns from observation. It is guarded by Pool.mu.
type keepAliveModel struct {
	safeResponses int           // connections with fewer responses than this stay open
	safeIdle      time.Duration // longest idle time after which a connection was still open
	lastClose     time.Duration // when the worker last closed a connection right after a response
	distrust      time.Duration // how long after lastClose safeResponses cannot increase
	lastRace      time.Duration // when a request last raced with the worker's close
}

func newKeepAliveModel() keepAliveModel {
	return keepAliveModel{safeResponses: 1, lastClose: -maxDistrust, lastRace: -closeDelay}
}

// staysOpen reports whether the worker is known to keep c open after it has been idle for rested.
func (h *keepAliveModel) staysOpen(c *Conn, rested time.Duration) bool {
	return c.Exchanges < h.safeResponses && (c.timeoutAdvertised || rested < closeDelay || rested+closeDelay <= h.safeIdle)
}

// allowsReuse reports whether a request can use c. A request that must not be retried (once) needs
// a connection that is known to stay open. A retryable request can use any connection, and thereby
// tests the worker's behaviour, unless another request has just raced with a close.
func (h *keepAliveModel) allowsReuse(c *Conn, once bool, now time.Duration) bool {
	return h.staysOpen(c, c.idleFor(now)) || !once && now-h.lastRace >= closeDelay
}

// recordOpen records that a connection stayed open after the given number of responses. If that
// contradicts the current limit and the distrust period is over, the limit is lifted.
func (h *keepAliveModel) recordOpen(answers int, now time.Duration) {
	if answers >= h.safeResponses && now-h.lastClose >= h.distrust {
		h.safeResponses = math.MaxInt
	}
}

// recordClose records that the worker has closed an idle connection. If the connection had outlived
// closeDelay, the cause was an idle timeout. Otherwise it was the number of responses, and the
// worker is distrusted with exponential backoff. Closes within closeDelay of each other count once,
// because a restart closes many connections together.
func (h *keepAliveModel) recordClose(c *Conn, now time.Duration) {
	if c.verifiedIdle >= closeDelay {
		h.safeIdle = min(h.safeIdle, c.verifiedIdle)
		return
	}
	switch since := now - h.lastClose; {
	case since >= maxDistrust:
		h.distrust = closeDelay
	case since >= closeDelay:
		h.distrust = min(2*h.distrust, maxDistrust)
	}
	h.lastClose = now
	h.safeResponses = min(h.safeResponses, max(1, c.Exchanges))
}

// Closed notifies the pool that the worker has closed a connection that had been idle. crossed
// reports that a request raced with the close and may have been lost.
func (p *Pool) Closed(c *Conn, crossed bool) {
	now := p.elapsed()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keepAlive.recordClose(c, now)
	if crossed {
		p.keepAlive.lastRace = now
	}
}

// probeIdle reports whether an idle connection is still open, and updates the keep-alive model.
// p.mu must be held.
func (p *Pool) probeIdle(c *Conn, now time.Duration) bool {
	if c.Stale() {
		p.keepAlive.recordClose(c, now)
		return false
	}
	c.verifiedIdle = c.idleFor(now)
	p.keepAlive.safeIdle = max(p.keepAlive.safeIdle, c.verifiedIdle)
	if c.verifiedIdle >= closeDelay {
		p.keepAlive.recordOpen(c.Exchanges, now)
	}
	return true
}

// probeOldestIdle checks the oldest idle connection and discards it if it is closed. It is called
// when a request cannot use any idle connection, so that the model learns quickly and closed
// connections do not accumulate.
func (p *Pool) probeOldestIdle() {
	p.mu.Lock()
	var over *Conn
	if len(p.idle) > 0 && !p.probeIdle(p.idle[0], p.elapsed()) {
		over = p.takeIdle(0)
	}
	p.mu.Unlock()
	if over != nil {
		p.discard(over, false)
	}
}
