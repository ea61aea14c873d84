package http2

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// The errors that end a client's stream, besides ResetError and connection errors.
var (
	ErrUnsupported = errors.New("the worker does not speak HTTP/2")
	ErrRefused     = errors.New("the worker refused the HTTP/2 stream without processing it")
	ErrClosed      = errors.New("the connection closed before the response was complete")
	ErrMalformed   = errors.New("malformed HTTP/2 response")
)

// A ResetError is the code with which the server has reset a stream.
type ResetError Code

func (e ResetError) Error() string {
	return fmt.Sprintf("the worker reset the HTTP/2 stream with error code %d", uint32(e))
}

// clientState is the part of a Conn that only the client side has. It is guarded by Conn.mu.
type clientState struct {
	maxStreams     int // the server's SETTINGS_MAX_CONCURRENT_STREAMS
	credit, resets int
	err            error // why the connection has ended
}

// Servers close a connection, with all of its streams, after too many resets. Undertow permits 200 in 30
// seconds. Tomcat counts requests against resets and small DATA frames, and these constants follow it.
const (
	initialCredit, maxCredit = 60, 1000
	requestCredit, resetCost = 20, 50
	smallData                = 1024
	maxResets                = 100
)

// NewClient returns the client side of a connection, and sends its preface. Of c, it uses the Writer, Over
// and HeaderBytes, which limits the headers of a response.
func NewClient(c Config) *Conn {
	n := newConn(c)
	n.client, n.preface = &clientState{maxStreams: maxStream, credit: initialCredit}, len(Preface)
	n.mu.Lock()
	o := n.outputBuffer()
	o.b = appendFrameHeader(append(o.b, Preface...), 12, kindSettings, 0, 0)
	o.b = appendSetting(appendSetting(o.b, settingEnablePush, 0), settingWindow, StreamWindow)
	o.b = appendWindowUpdate(o.b, 0, ConnWindow-defaultWindow)
	n.flush()
	return n
}

// IsServerPreface reports whether b can be the start of a server's preface, which is a SETTINGS frame.
func IsServerPreface(b []byte) bool {
	return len(b) < 4 || b[0] == 0 && frameType(b[3]) == kindSettings
}

// MaxStreams returns the number of concurrent streams that the server permits, or 0 if the client can open
// no more.
func (c *Conn) MaxStreams() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.shutdown > 0 {
		return 0
	}
	return c.client.maxStreams
}

// Retire makes a client open no more streams. Config.Over is called after the last one.
func (c *Conn) Retire() {
	c.mu.Lock()
	c.shutdown = goAwayFinal
	c.flush()
}

// Fail ends all streams of a client with err, unless an earlier error has done so.
func (c *Conn) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.client.err = err
	}
	c.abortAll()
}

// Open starts a request with the given header block, and returns nil if the connection cannot take it. If
// end is true, the request has no body. The headers are sent by the next call of Send, which can be empty.
func (c *Conn) Open(block []byte, end bool) *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.shutdown > 0 || c.open >= c.client.maxStreams {
		return nil
	}
	c.lastStreamID = (c.lastStreamID + 1) | 1
	if c.lastStreamID == maxStream {
		c.shutdown = goAwayFinal
	}
	s := c.newStream(c.lastStreamID)
	c.streams[s.id], s.sentEnd = s, end
	c.open++
	c.client.credit = min(c.client.credit+requestCredit, maxCredit)
	a, head := s.Fields(s.Request[:0])
	if head = a.End(append(head, block...)); end {
		head[4] |= flagEndStream
	}
	o := c.outputBuffer()
	o.b, s.Request = s.appendHeaderFrames(o.b, head), head[:0]
	return s
}

// TakeHeaders appends the header sections that have arrived since the last call, in HTTP/1.1 format. After
// any 1xx responses, the last one is that of the final response. If there is none, the error explains why none
// will arrive.
func (s *Stream) TakeHeaders(to []byte) ([]byte, error) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if len(s.Request) == 0 {
		return to, s.failure()
	}
	to, s.Request = append(to, s.Request...), s.Request[:0]
	return to, nil
}

// TakeBody reads the part of the response body that has arrived. It returns io.EOF with the last bytes.
func (s *Stream) TakeBody(to []byte) (n int, err error) {
	c := s.conn
	c.mu.Lock()
	switch n = s.body.read(to); {
	case s.body.unread() == 0 && s.receivedEnd:
		err = io.EOF
	case n == 0:
		err = s.failure()
	case !s.aborted:
		c.creditStream(s, n)
		c.flush()
		return n, nil
	}
	c.mu.Unlock()
	return n, err
}

// Wait blocks until TakeHeaders or TakeBody may have a result, and returns false at the deadline.
func (s *Stream) Wait(until time.Time) bool { return s.readable.wait(until) }

// failure returns why a client's stream has been aborted, or nil. conn.mu must be held.
func (s *Stream) failure() error {
	switch {
	case !s.aborted || s.err != nil:
		return s.err
	case !s.conn.closed:
		return ErrMalformed
	case s.conn.client.err == nil || s.conn.client.err == io.EOF || s.conn.client.err == io.ErrUnexpectedEOF:
		return ErrClosed
	}
	return s.conn.client.err
}

// Release ends the use of a client's stream, and cancels it if it is incomplete. If a reset could make the
// server close the connection, Release retires the connection instead, so that the cancellation takes effect
// after the other streams have ended. isCall means that the stream is a gRPC call, which is reset regardless.
func (s *Stream) Release(isCall bool) {
	c, k := s.conn, s.conn.client
	c.mu.Lock()
	switch {
	case s.closed:
	case isCall && s.receivedEnd: // the server reads no more messages, so it cannot mistake this for their end
		o := c.outputBuffer()
		o.b = s.appendData(o.b, nil, true)
	default:
		k.credit, k.resets = k.credit-resetCost, k.resets+1
		if k.credit < 0 || k.resets > maxResets {
			c.shutdown = goAwayFinal
		}
		if k.credit >= 0 || isCall {
			c.queueReset(s.id, Cancel)
		}
	}
	s.aborted, s.cancelled = true, true
	c.closeStream(s, NoError)
	c.flush()
}

// countData charges a DATA frame of n bytes that does not end its stream.
func (k *clientState) countData(n int) {
	if k != nil && 0 < n && n < smallData {
		k.credit = max(0, k.credit-smallData/n)
	}
}

// handleServerReset handles RST_STREAM on the client side. A complete response stays readable.
func (c *Conn) handleServerReset(s *Stream, why Code) {
	if s == nil || s.aborted {
		return
	}
	if s.err = ResetError(why); why == RefusedStream && !s.hasResponse {
		s.err, c.shutdown = ErrRefused, goAwayFinal
	}
	c.abortStream(s)
}

// handleServerGoAway handles GOAWAY on the client side.
func (c *Conn) handleServerGoAway(payload []byte) {
	c.shutdown = goAwayFinal
	for id, s := range c.streams {
		if id > binary.BigEndian.Uint32(payload)&maxStream {
			c.handleServerReset(s, RefusedStream)
		}
	}
}
