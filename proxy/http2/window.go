package http2

import "time"

// StreamWindow is the initial receive window of a stream. It grows while it limits a stream whose
// reader keeps up. Otherwise a distant client could upload only 64 KiB per round trip.
//
// ConnWindow is the initial receive window of the connection, which grows with those of its streams. It
// is replenished when data arrives rather than when it is read, so an upload to a stalled worker does
// not block other streams.
const (
	StreamWindow = 64 << 10
	ConnWindow   = 1 << 20
)

// Limits on the total growth of the windows of one connection's streams.
const (
	maxWindowGrowth = 16<<20 - StreamWindow
	// maxUnbudgetedGrowth applies to a connection without Config.Windows.
	maxUnbudgetedGrowth = 1 << 20
)

// maxWithheldCredit is the most that a stream withholds to save WINDOW_UPDATE frames.
const maxWithheldCredit = 256 << 10

// The round-trip time is clamped to this range, because the peer controls its measurement.
const minRoundTrip, maxRoundTrip = time.Millisecond, 500 * time.Millisecond

// ReceiveWindow returns the full size of the connection's receive window.
func (c *Conn) ReceiveWindow() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return ConnWindow + c.connWindowGrowth
}

// measureRoundTrip is called when the peer acknowledges the SETTINGS of the preface. c.mu must be held.
func (c *Conn) measureRoundTrip() {
	if !c.prefaceSent.IsZero() {
		measured := max(time.Since(c.prefaceSent), minRoundTrip)
		c.roundTrip = min(c.roundTrip, measured)
		c.prefaceSent = time.Time{}
	}
}

// refineRoundTrip is called when n bytes of a body arrive. Data that needed a WINDOW_UPDATE arrives at least
// one round trip after it. The preface alone is misleading, because a burst of new connections delays it, and
// the windows of nearby clients would then grow as if they were distant. c.mu must be held.
func (c *Conn) refineRoundTrip(s *Stream, n int) {
	b := &s.body
	if b.probeSent.IsZero() {
		return
	}
	b.beforeProbe -= n
	if b.beforeProbe < 0 {
		measured := max(time.Since(b.probeSent), minRoundTrip)
		c.roundTrip = min(c.roundTrip, measured)
		b.probeSent = time.Time{}
	}
}

// creditConn returns n received bytes to the connection's receive window. It sends a WINDOW_UPDATE
// only once half of the initial window has accumulated. c.mu must be held.
func (c *Conn) creditConn(n int) {
	c.pendingWindowUpdate += n
	if c.pendingWindowUpdate >= ConnWindow/2 {
		o := c.outputBuffer()
		o.b = appendWindowUpdate(o.b, 0, c.pendingWindowUpdate)
		c.pendingWindowUpdate = 0
	}
}

// creditStream returns n consumed bytes to the stream's receive window. It sends a WINDOW_UPDATE only
// once half a window or maxWithheldCredit has accumulated. It also doubles the window if the reader, at
// its recent rate, would consume it within two round trips, and has caught up since the last growth. The
// rate alone would mislead, because a slow worker's socket accepts data in fast bursts. c.mu must be held.
func (c *Conn) creditStream(s *Stream, n int) {
	b := &s.body
	if s.receivedEnd {
		if b.unread() == 0 {
			c.shrinkWindow(s) // the response can take much longer than the upload
		}
		return
	}
	b.pendingWindowUpdate += n
	if n > 0 && b.unread() == 0 {
		b.ranEmpty = true
	}
	if b.pendingWindowUpdate < min(b.window/2, maxWithheldCredit) {
		return
	}
	more, now := b.pendingWindowUpdate, time.Now()
	isFast := !b.credited.IsZero() && now.Sub(b.credited).Seconds()*float64(b.window) <= 2*c.roundTrip.Seconds()*float64(more)
	if isFast && b.ranEmpty {
		more += c.growWindow(s)
		b.ranEmpty = false
	}
	o := c.outputBuffer()
	o.b = appendWindowUpdate(o.b, s.id, more)
	if b.probeSent.IsZero() {
		b.probeSent, b.beforeProbe = now, b.available
	}
	b.available += more
	b.pendingWindowUpdate, b.credited = 0, now
}

// growWindow doubles the window of s if the limits allow it, and returns the increase. c.mu must be held.
func (c *Conn) growWindow(s *Stream) int {
	increase := s.body.window
	growth := c.windowGrowth + increase
	switch budget := c.cfg.Windows; {
	case budget == nil && growth > maxUnbudgetedGrowth, growth > maxWindowGrowth:
		return 0
	case budget != nil && !budget.Borrow(budget.CostOf(growth)-budget.CostOf(c.windowGrowth)):
		return 0
	}
	c.windowGrowth = growth
	s.body.window += increase
	// Half of the initial window is withheld, and the other half covers the first growth.
	if needed := growth - ConnWindow/2; needed > c.connWindowGrowth {
		o := c.outputBuffer()
		o.b = appendWindowUpdate(o.b, 0, needed-c.connWindowGrowth)
		c.connWindowGrowth = needed
	}
	return increase
}

// shrinkWindow takes back the growth of a stream that will buffer no more data. c.mu must be held.
func (c *Conn) shrinkWindow(s *Stream) {
	if s.body.window == StreamWindow {
		return
	}
	growth := c.windowGrowth - (s.body.window - StreamWindow)
	if budget := c.cfg.Windows; budget != nil {
		budget.Return(budget.CostOf(c.windowGrowth) - budget.CostOf(growth))
	}
	c.windowGrowth, s.body.window = growth, StreamWindow
}
