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
	maxStreams        int   // the server's SETTINGS_MAX_CONCURRENT_STREAMS
	maxHeaderListSize int   // the server's SETTINGS_MAX_HEADER_LIST_SIZE, or 0
	resets            int   // the streams that the client has reset
	goAwayCode        Code  // the code of the server's GOAWAY
	err               error // why the connection has ended
	ping              pingState
}

// Servers take frequent resets for an attack, and close the connection with all of its streams. A client
// therefore opens no more streams once it has reset maxResets of them, or more than one in streamsPerReset.
const (
	maxResets       = 100
	streamsPerReset = 3
)

// NewClient returns the client side of a connection, and sends its preface. Of c, it uses the Writer, Over
// and HeaderBytes, which limits the headers of a response.
//
// The client has no HPACK dynamic table. With one, a server that loses track of it would make the client
// decode one response with the fields of another, which can belong to another user. The setting precedes all
// requests, so it applies to every response.
func NewClient(c Config) *Conn {
	n := newConn(c)
	n.client, n.preface = &clientState{maxStreams: maxStream}, len(Preface)
	n.decoder = decoder{stateless: true}
	n.mu.Lock()
	o := n.outputBuffer()
	o.b = appendFrameHeader(append(o.b, Preface...), 18, kindSettings, 0, 0)
	o.b = appendSetting(o.b, settingTableSize, 0)
	o.b = appendSetting(o.b, settingEnablePush, 0)
	o.b = appendSetting(o.b, settingWindow, StreamWindow)
	o.b = appendWindowUpdate(o.b, 0, ConnWindow-defaultWindow)
	n.flushAndUnlock()
	return n
}

// IsServerPreface reports whether b can be the start of a server's preface, which is a SETTINGS frame.
func IsServerPreface(b []byte) bool {
	return len(b) < 4 || (b[0] == 0 && frameType(b[3]) == kindSettings)
}

// ServerState is what a server has told its client about their connection.
type ServerState struct {
	MaxStreams        int  // see Conn.MaxStreams
	MaxHeaderListSize int  // 0 if the server has announced no limit
	Window            int  // the bytes of request bodies that flow control currently admits
	GoAwayCode        Code // NoError unless the server has reported a connection error
}

// ServerState returns the current state of a client's connection.
func (c *Conn) ServerState() ServerState {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := ServerState{MaxHeaderListSize: c.client.maxHeaderListSize, Window: c.window, GoAwayCode: c.client.goAwayCode}
	if !c.closed && c.shutdown == 0 {
		state.MaxStreams = c.client.maxStreams
	}
	return state
}

// Retire makes a client open no more streams. Config.Over is called after the last one.
func (c *Conn) Retire() {
	c.mu.Lock()
	c.shutdown = goAwayFinal
	c.flushAndUnlock()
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
		c.flushAndUnlock()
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

// Release ends the use of a client's stream, and cancels it if it is incomplete. As with HTTP/1.1, a request
// that did not end normally is the last one on its connection, unless isCall says that it is a gRPC call
// that can share the connection.
func (s *Stream) Release(isCall bool) {
	c := s.conn
	c.mu.Lock()
	if !isCall && (s.aborted || !s.closed) {
		c.shutdown = goAwayFinal
	}
	switch {
	case s.closed:
	case isCall && s.receivedEnd: // the server reads no more messages, so it cannot mistake this for their end
		o := c.outputBuffer()
		o.b = s.appendData(o.b, nil, true)
	default:
		c.queueReset(s.id, Cancel)
	}
	s.aborted, s.cancelled = true, true
	c.closeStream(s, NoError)
	c.flushAndUnlock()
}

// countClientReset retires the connection if the client has reset too many streams. c.mu must be held.
func (c *Conn) countClientReset() {
	c.client.resets++
	opened := int(c.lastStreamID/2) + 1
	if c.client.resets >= maxResets || c.client.resets*streamsPerReset > opened {
		c.shutdown = goAwayFinal
	}
}

// handleServerReset handles RST_STREAM on the client side. A complete response stays readable.
func (c *Conn) handleServerReset(s *Stream, why Code) {
	if s == nil {
		c.shutdown = goAwayFinal // the request only seemed to have ended normally; see Release
		return
	}
	if s.aborted {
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
	if code := Code(binary.BigEndian.Uint32(payload[4:])); code != NoError {
		c.client.goAwayCode = code
	}
	for id, s := range c.streams {
		if id > binary.BigEndian.Uint32(payload)&maxStream {
			c.handleServerReset(s, RefusedStream)
		}
	}
}
