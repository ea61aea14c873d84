package http2

import (
	"errors"
	"time"
)

var errNoPingResponse = errors.New("the worker responds to neither health checks nor an HTTP/2 PING")

// pingState is guarded by Conn.mu.
type pingState struct {
	// isAllowed is set if the server has sent a part of a response since the last PING. gRPC servers and
	// Tomcat close a connection that has several PINGs without one.
	isAllowed bool
	timer     *time.Timer // nil unless the server has been silent since a PING
}

// noteFrame records that the server has sent a frame.
func (p *pingState) noteFrame(kind frameType) {
	p.isAllowed = p.isAllowed || kind == kindData || kind == kindHeaders
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}

// Ping makes a client send a PING, and end the connection unless any frame arrives within the timeout. It
// does nothing unless a response has begun, because the wait for that has its own timeout. It can be called
// repeatedly, and sends at most one PING during each pause of the responses.
func (c *Conn) Ping(timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.client.ping
	if c.closed || !p.isAllowed || !c.isReceivingResponse() {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(timeout, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.timer == timer && !c.closed {
			c.client.err = errNoPingResponse
			c.abortAll()
		}
	})
	*p = pingState{timer: timer}
	o := c.outputBuffer()
	o.b = append(appendFrameHeader(o.b, 8, kindPing, 0, 0), "quorate\n"...)
	c.flushLater()
}

// isReceivingResponse reports whether a response has begun but not ended. c.mu must be held.
func (c *Conn) isReceivingResponse() bool {
	for _, s := range c.streams {
		if s.hasResponse && !s.receivedEnd {
			return true
		}
	}
	return false
}
