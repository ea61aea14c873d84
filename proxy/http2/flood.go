package http2

import "time"

// The flood budget limits frames that make no progress on any request, such as PING, SETTINGS and
// empty DATA. Each such frame costs one unit. Transferring data earns units, and an empty budget is
// refilled slowly over time. A client that exhausts the budget is disconnected.
const (
	baseFloodBudget      = 1000
	floodRefillPerSecond = 10 // units per second; this refill stops at baseFloodBudget
	floodCreditPerFrame  = 4  // units earned per frame with data, and again per 4 KiB of that data
	floodCostPerRequest  = 3  // units charged for an aborted request, which a worker may already have started
	maxFloodBudget       = 100_000
	minCreditedWrite     = 256 // bytes; smaller response writes, forced by a tiny window, earn no units
)

// cancelsPerSecond is the number of requests that a connection can cancel each second, even in one
// burst, without being charged. Browsers cancel requests all the time, for example for the tiles of
// a map that the user pans. Cancellations above this rate are charged to the flood budget, which
// ends a rapid reset attack (CVE-2023-44487) after a few hundred requests.
const cancelsPerSecond = 250

// A client may acknowledge response data in small steps. For every bytesPerUpdate bytes sent to it,
// it can send one WINDOW_UPDATE frame that is not charged to the flood budget.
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
	// An allowed cancellation earns flood budget, as a response would. This covers the
	// WINDOW_UPDATE and priority frames that the client sent with the request.
	c.floodBudget = max(c.floodBudget, min(c.floodBudget+floodCreditPerFrame, baseFloodBudget))
	return true
}

// countSent records that n response bytes were sent, which earns the client flood budget and
// WINDOW_UPDATE credit. c.mu must be held.
func (c *Conn) countSent(n int) {
	c.creditFloodBudget(n)
	c.updateCredit = min(c.updateCredit+n, maxUpdateCredit)
}

// countWindowUpdate charges a WINDOW_UPDATE frame to the flood budget, unless enough response data
// has been sent to justify the frame. c.mu must be held.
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
		c.floodBudget = int(min(baseFloodBudget, floodRefillPerSecond*int64(now.Sub(c.floodRefilled)/time.Second)))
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
		if !s.sentEnd {
			c.floodBudget = max(0, c.floodBudget-(floodCostPerRequest-1))
		}
		c.abortStream(s)
	}
	return c.chargeFloodBudget()
}

// creditFloodBudget increases the flood budget for a frame that carries n bytes of request or
// response data. c.mu must be held.
func (c *Conn) creditFloodBudget(n int) {
	c.floodBudget = min(c.floodBudget+floodCreditPerFrame*(1+n>>12), maxFloodBudget)
}

// waitForBackpressure stops reading from the client by blocking the receiving goroutine. It blocks
// while the output queue is over its limit, which happens if the client does not read the replies
// to its frames. It also blocks while more than Config.Streams handlers are still running for
// streams that are already closed.
func (c *Conn) waitForBackpressure() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.closed && (c.hasOutputBacklog() || c.hasHandlerBacklog()) {
		c.cond.Wait()
	}
}

// hasOutputBacklog reports whether the peer reads too slowly for the queued frames. c.mu must be held.
func (c *Conn) hasOutputBacklog() bool {
	return c.writing && c.queuedBytes() > 2*maxQueuedOutput
}

// hasHandlerBacklog reports whether too many closed streams still have a handler. c.mu must be held.
func (c *Conn) hasHandlerBacklog() bool {
	return c.cfg.Streams > 0 && len(c.streams)-c.open > c.cfg.Streams
}
