package pool

import (
	"math"
	"time"
)

const (
	// closeDelay distinguishes the two reasons for which a worker closes a connection. A close
	// within closeDelay of a response is attributed to that response, and a later close to an idle
	// timeout.
	closeDelay = 250 * time.Millisecond
	// maxDistrust is the upper limit of keepAliveModel.distrust, which doubles when a worker
	// repeatedly closes connections right after a response.
	maxDistrust = time.Minute
)

// keepAliveModel estimates when a worker closes connections without notice: after every response,
// after a number of responses, or after an idle period. It starts by assuming that no connection is
// reusable and learns from observation. It is guarded by Pool.mu.
type keepAliveModel struct {
	safeResponses int           // the worker keeps a connection open until it has carried this many responses
	safeIdle      time.Duration // longest idle time after which a connection was found still open
	lastClose     time.Duration // when the worker last closed a connection right after a response
	distrust      time.Duration // period after lastClose during which safeResponses is not raised
	lastRace      time.Duration // when a request was last sent just as the worker closed the connection
}

func newKeepAliveModel() keepAliveModel {
	return keepAliveModel{safeResponses: 1, lastClose: -maxDistrust, lastRace: -closeDelay}
}

// staysOpen reports whether the worker is known to keep c open. The rested argument is how long c
// has been idle.
func (h *keepAliveModel) staysOpen(c *Conn, rested time.Duration) bool {
	if c.Exchanges >= h.safeResponses {
		return false
	}
	return c.timeoutAdvertised || rested < closeDelay || rested+closeDelay <= h.safeIdle
}

// allowsReuse reports whether a request can use c. The once argument is true for a request that
// must not be retried, which needs a connection that is known to stay open. A retryable request can
// use any connection, and thereby tests the worker's behaviour, unless another request has just
// raced with a close.
func (h *keepAliveModel) allowsReuse(c *Conn, once bool, now time.Duration) bool {
	return h.staysOpen(c, c.idleFor(now)) || (!once && now-h.lastRace >= closeDelay)
}

// recordOpen records that a connection stayed open after the given number of responses. If that
// number reaches safeResponses and the distrust period is over, the model assumes that the worker
// has no response limit.
func (h *keepAliveModel) recordOpen(answers int, now time.Duration) {
	if answers >= h.safeResponses && now-h.lastClose >= h.distrust {
		h.safeResponses = math.MaxInt
	}
}

// recordClose records that the worker has closed an idle connection. If the connection had been
// idle for at least closeDelay, the cause was an idle timeout. Otherwise the cause was a limit on
// responses per connection, so safeResponses is lowered for a distrust period that grows
// exponentially. Closes within closeDelay of each other count once, because a restart closes many
// connections together.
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

// Closed notifies the pool that the worker has closed a connection that had been idle. The crossed
// argument is true if a request raced with the close and may have been lost.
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
