package http2

import "time"

// The flood budget limits frames that make no progress on any request, such as PING, SETTINGS and
// empty DATA. Each such frame costs one unit. Transferring data earns units, and an empty budget is
// refilled slowly over time. A client that exhausts the budget is disconnected.
const (
	baseFloodBudget      = 1000
	floodRefillPerSecond = 10 // up to baseFloodBudget
	floodCreditPerFrame  = 4  // per frame, and again per 4 KiB of its data
	floodCostPerRequest  = 3  // for an aborted request, which a worker may already have started
	maxFloodBudget       = 100_000
	minCreditedWrite     = 256 // smaller fragments of a response, forced by a tiny window, earn nothing
)

// Browsers cancel requests all the time, for example the tiles of a map that the user pans. A
// connection can cancel cancelsPerSecond requests every second, even in one burst. Only
// cancellations above that rate are charged to the flood budget, which ends a rapid reset attack
// (CVE-2023-44487) after a few hundred requests.
const cancelsPerSecond = 250

// A client can acknowledge response data in small steps: every bytesPerUpdate bytes pay for one WINDOW_UPDATE frame.
const (
	bytesPerUpdate  = 32
	maxUpdateCredit = bytesPerUpdate << 18
)

// allowCancel reports whether one more cancelled request is within cancelsPerSecond. c.mu must be
// held.
func (c *Conn) allowCancel() bool {
	now := time.Now()
	debt := max(0, c.cancelsUntil.Sub(now)) + time.Second/cancelsPerSecond
	if debt > time.Second {
		return false
	}
	c.cancelsUntil = now.Add(debt)
	// Like a response, an allowed cancellation pays for the WINDOW_UPDATE and priority frames that
	// accompany a request.
	c.floodBudget = max(c.floodBudget, min(c.floodBudget+floodCreditPerFrame, baseFloodBudget))
	return true
}

// countSent credits the client for n bytes of a response. c.mu must be held.
func (c *Conn) countSent(n int) {
	c.creditFloodBudget(n)
	c.updateCredit = min(c.updateCredit+n, maxUpdateCredit)
}

// countWindowUpdate charges a WINDOW_UPDATE frame to the flood budget unless sent data has paid for
// it. c.mu must be held.
func (c *Conn) countWindowUpdate() *connError {
	if c.updateCredit < bytesPerUpdate {
		return c.chargeFloodBudget()
	}
	c.updateCredit -= bytesPerUpdate
	return nil
}

// chargeFloodBudget accounts for a frame that makes no progress on any request. It returns ErrFlood
// when the connection's budget is exhausted. c.mu must be held.
func (c *Conn) chargeFloodBudget() *connError {
	if c.floodBudget == 0 {
		now := time.Now()
		c.floodBudget = min(baseFloodBudget, floodRefillPerSecond*int(now.Sub(c.floodRefilled)/time.Second))
		c.floodRefilled = now
	}
	if c.floodBudget == 0 {
		return ErrFlood
	}
	c.floodBudget--
	return nil
}

// abortAndCharge aborts a stream because of a frame from the client, and charges the flood budget.
// s is nil if the stream is already closed. c.mu must be held.
func (c *Conn) abortAndCharge(s *Stream) *connError {
	if s != nil && !s.aborted {
		if !s.responseComplete {
			c.floodBudget = max(0, c.floodBudget-(floodCostPerRequest-1))
		}
		c.abortStream(s)
	}
	return c.chargeFloodBudget()
}

// creditFloodBudget rewards a frame that carries n bytes of request or response data. c.mu must be
// held.
func (c *Conn) creditFloodBudget(n int) {
	c.floodBudget = min(c.floodBudget+floodCreditPerFrame*(1+n>>12), maxFloodBudget)
}

// waitForBackpressure blocks the receiving goroutine, and thereby the client, to bound two
// resources. It waits while the output queue is over its limit because the client does not read the
// replies to its frames. It also waits while more than Config.Streams streams are closed for the
// client but their handlers are still running.
func (c *Conn) waitForBackpressure() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.closed && (c.writing && c.queuedBytes() > 2*maxQueuedOutput || c.cfg.Streams > 0 && len(c.streams)-c.open > c.cfg.Streams) {
		c.cond.Wait()
	}
}
