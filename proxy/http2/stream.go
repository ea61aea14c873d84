package http2

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// ErrGone is returned when the stream has been reset or the connection is closed.
var ErrGone = errors.New("the client closed the stream")

// ErrInterrupted is returned by reads between Interrupt and Resume.
var ErrInterrupted = errors.New("interrupted")

// A Stream is one request and its response. One goroutine can read the body while another sends.
type Stream struct {
	// Request is the request line and header section in HTTP/1.1 format. If Bad is set, it holds
	// only the method and a space. On the client side, it is the buffer of TakeHeaders.
	Request  []byte
	Bad      *http1.Error // why the request is malformed; nil if it is valid
	Trailers []byte       // last chunk and trailers in HTTP/1.1 format; valid once Read returns io.EOF

	// RejectedContentType is the Content-Type of a request for which Bad is set, because the format of the
	// error response can depend on it.
	RejectedContentType string

	id       uint32
	conn     *Conn
	priority priority
	readable notifier // notified when Read may be able to return
	writable notifier // notified when it is this stream's turn to send
	stall    StallHandler

	// Guarded by conn.mu.
	body        bodyBuffer
	left        int64 // bytes of Content-Length not yet received; -1 if unknown
	window      int   // send window
	probes      int   // PINGs sent by Linger and not yet acknowledged
	needsWindow bool  // waiting to send DATA, which is subject to flow control
	receivedEnd bool  // END_STREAM was received
	sentEnd     bool  // END_STREAM was queued
	aborted     bool  // the stream was reset or the connection is closed
	cancelled   bool  // the client sent RST_STREAM
	interrupted bool  // Interrupt was called, and Resume has not been called since
	closed      bool  // no longer counts towards SETTINGS_MAX_CONCURRENT_STREAMS
	hasResponse bool  // a client has received the headers of the final response
	err         error // why the server has aborted a client's stream
}

var streams = sync.Pool{New: func() any { return &Stream{readable: newNotifier(), writable: newNotifier()} }}

func (c *Conn) newStream(id uint32) *Stream {
	s := streams.Get().(*Stream)
	*s = Stream{Request: s.Request[:0], Trailers: s.Trailers[:0], readable: s.readable, writable: s.writable, id: id, conn: c, window: c.initialWindow, left: -1}
	s.body.window, s.body.available = StreamWindow, StreamWindow
	s.readable.reset()
	s.writable.reset()
	return s
}

// free returns s to the pool. s must not be used afterwards.
func (s *Stream) free() {
	s.conn = nil
	if cap(s.Request) <= 16<<10 && cap(s.Trailers) <= 16<<10 {
		streams.Put(s)
	}
}

// Gone reports whether the stream has been reset or the connection is closed.
func (s *Stream) Gone() bool {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.aborted
}

// Notify sets a function that is called whenever the result of Read or Gone may have changed, for a
// reader that waits outside of Read; nil removes it, which must precede Close. f is called
// immediately for a change that no Read has seen yet. f must not block or use s.
func (s *Stream) Notify(f func()) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.readable.callback = f; f != nil && (s.aborted || len(s.readable.ch) > 0) {
		f()
	}
}

// Read reads from the request body, and returns io.EOF at its end. The until argument is the
// deadline, or the zero time for none. Read returns os.ErrDeadlineExceeded if no data arrives by
// then.
func (s *Stream) Read(to []byte, until time.Time) (int, error) {
	if err := s.awaitAndLock(until); err != nil {
		return 0, err
	}
	c := s.conn
	n := s.body.read(to)
	c.creditStream(s, n)
	c.flushAndUnlock()
	return n, nil
}

// Buffered returns how many bytes of the body have arrived and are unread, and whether the client has sent all of it.
func (s *Stream) Buffered() (n int, complete bool) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.body.unread(), s.receivedEnd
}

// Await blocks until Read would return, without consuming data. It returns the error that Read
// would return.
func (s *Stream) Await(until time.Time) error {
	err := s.awaitAndLock(until)
	if err == nil {
		s.conn.mu.Unlock()
	}
	return err
}

// awaitAndLock is like Await, but returns with conn.mu held if the error is nil.
func (s *Stream) awaitAndLock(until time.Time) error {
	c := s.conn
	for {
		c.mu.Lock()
		stopped := s.interrupted
		gone := s.aborted
		whole := s.receivedEnd
		if !stopped && !gone && s.body.unread() > 0 {
			return nil
		}
		c.mu.Unlock()
		switch {
		case stopped:
			return ErrInterrupted
		case gone:
			return ErrGone
		case whole:
			return io.EOF
		case !s.readable.wait(until):
			return os.ErrDeadlineExceeded
		}
	}
}

// Interrupt makes a pending Read, and all later ones until Resume, return ErrInterrupted. On
// the client side, it ends Send and Wait instead. Any goroutine can call it.
func (s *Stream) Interrupt() { s.setInterrupted(true) }

// Resume undoes Interrupt.
func (s *Stream) Resume() { s.setInterrupted(false) }

func (s *Stream) setInterrupted(yes bool) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.interrupted = yes
	if s.readable.notify(); s.conn.client != nil {
		s.writable.notify()
	}
}

// Send sends the frames in head, which are headers or trailers encoded by an Answer, followed by
// the body bytes in data. Either can be empty. If the end argument is true, Send ends the stream.
// It returns once everything has been written or queued for another goroutine's write. The patience
// argument is a timeout, or 0 for none: Send returns os.ErrDeadlineExceeded if the client accepts
// no data for that long.
func (s *Stream) Send(head, data []byte, end bool, patience time.Duration) error {
	return s.send(head, data, end, true, patience)
}

// A StallHandler decides what happens when Send times out.
type StallHandler interface {
	// KeepWaiting reports whether to wait for another timeout. stalled is how long the peer has accepted
	// nothing.
	KeepWaiting(stalled time.Duration) bool
}

// SetStallHandler sets the handler for later calls of Send and Queue; nil removes it. Only the goroutine that
// sends may call it.
func (s *Stream) SetStallHandler(h StallHandler) { s.stall = h }

// Queue is like Send, for frames that the next call of Send follows immediately.
func (s *Stream) Queue(head, data []byte, patience time.Duration) error {
	return s.send(head, data, false, false, patience)
}

func (s *Stream) send(head, data []byte, end, flush bool, patience time.Duration) error {
	c := s.conn
	if end && len(head) > 0 && len(data) == 0 {
		head[4] |= flagEndStream
	}
	var stalled time.Duration
	c.mu.Lock()
	for {
		if s.aborted || (s.interrupted && c.client != nil) {
			c.endTurn(s)
			c.giveTurn()
			c.mu.Unlock()
			return ErrGone
		}
		n, may := c.sendAllowance(s, len(head), len(data))
		if may {
			out := c.outputBuffer()
			out.b = s.appendHeaderFrames(out.b, head)
			ends := end && n == len(data)
			if n > 0 || (ends && len(head) == 0) {
				out.b = s.appendData(out.b, data[:n], ends)
			}
			c.window -= n
			s.window -= n
			c.sent += int64(n)
			if n == len(data) || n >= minCreditedWrite {
				c.countSent(n)
			}
			c.endTurn(s)
			head, data = nil, data[n:]
			if len(data) == 0 {
				break
			}
			stalled = 0
			continue
		}
		if c.takeOverWrite(); c.queuedBytes() > 0 && !c.writing {
			c.flushAndUnlock()
			c.mu.Lock()
			continue
		}
		if !c.awaitTurn(s, len(data) > 0 && len(head) == 0, patience) {
			c.mu.Unlock()
			stalled += patience
			if s.stall == nil || !s.stall.KeepWaiting(stalled) {
				return os.ErrDeadlineExceeded
			}
			c.mu.Lock()
		}
	}
	if end {
		s.sentEnd = true
		c.closeIfDone(s)
	}
	if c.giveTurn(); flush {
		c.takeOverWrite()
		c.flushAndUnlock()
	} else {
		c.mu.Unlock()
	}
	return nil
}

// sendAllowance returns how many bytes of data s can queue now, and whether it can queue anything
// at all. c.mu must be held.
func (c *Conn) sendAllowance(s *Stream, head, data int) (n int, may bool) {
	room := maxQueuedOutput - c.queuedBytes()
	if room <= 0 || (c.turn != s && (c.turn != nil || len(c.waiting) > 0)) { // no room, or another stream is ahead
		return 0, false
	}
	n = max(0, min(data, s.window, c.window, room))
	if len(c.waiting) > 0 {
		n = min(n, maxData) // send only one frame, then let another stream send
	}
	return n, n > 0 || head > 0 || data == 0
}

// maxData is the maximum payload of an outgoing DATA frame. Together with the frame header it fills
// one TLS record exactly.
const maxData = maxFrame - frameHeaderLen

func (s *Stream) appendData(to, data []byte, end bool) []byte {
	for {
		piece := data[:min(len(data), maxData)]
		data = data[len(piece):]
		flags := uint8(0)
		if end && len(data) == 0 {
			flags = flagEndStream
		}
		to = append(appendFrameHeader(to, len(piece), kindData, flags, s.id), piece...)
		if len(data) == 0 {
			return to
		}
	}
}

// probePrefix starts the payload of the PING that Linger sends. The stream id follows.
const probePrefix = "wait"

// Linger discards the rest of the request body after a complete response. It returns when the
// client ends the stream, when the client pauses for the silence duration, or at the latest after
// the duration named most. Some clients (curl 7.88) lose the response if the stream is reset while
// they send. Others (Java 17) read the response only after they have sent everything.
//
// A distant client that waits for a flow-control window, or for TCP, also looks silent. A pause
// therefore counts only after the client has acknowledged a PING, which proves that it has received
// every WINDOW_UPDATE.
func (s *Stream) Linger(most, silence time.Duration) {
	if _, complete := s.Buffered(); complete {
		return
	}
	end := time.Now().Add(most)
	probed := false // a PING was sent, and no data has arrived since
	for c, silent := s.conn, false; ; {
		c.mu.Lock()
		sending := s.sentEnd && !s.receivedEnd && !s.aborted
		switch {
		case !sending:
		case s.body.unread() > 0:
			c.creditStream(s, s.body.unread())
			s.body.free()
			probed = false
		case silent && probed:
			sending = false
		case silent:
			o := c.outputBuffer()
			o.b = binary.BigEndian.AppendUint32(append(appendFrameHeader(o.b, 8, kindPing, 0, 0), probePrefix...), s.id)
			s.probes++
			probed = true
		}
		awaitsAck := probed && s.probes > 0
		c.flushAndUnlock()
		now, until := time.Now(), end
		if !sending || !now.Before(end) {
			return
		}
		if !awaitsAck {
			until = now.Add(min(silence, end.Sub(now)))
		}
		if silent = !s.readable.wait(until); silent && until.Equal(end) {
			return
		}
	}
}

// Close releases the stream. It sends RST_STREAM if the response is incomplete, if more of the
// request body is expected, or if the given code is not NoError. s must not be used afterwards.
func (s *Stream) Close(why Code) {
	c := s.conn
	c.mu.Lock()
	c.closeStream(s, why)
	c.flushAndUnlock()
}

// closeStream implements Close. c.mu must be held.
func (c *Conn) closeStream(s *Stream, why Code) {
	switch {
	case s.aborted:
	case !s.sentEnd && why == NoError:
		c.queueReset(s.id, InternalError)
	// After a complete response, a reset with NO_ERROR asks the client to stop uploading (RFC 9113,
	// section 8.1).
	case !s.sentEnd || (!s.receivedEnd && s.left != 0) || why != NoError:
		c.queueReset(s.id, why)
	}
	if !s.receivedEnd && !s.cancelled {
		c.resetStreams.add(s.id)
	}
	s.body.free()
	c.shrinkWindow(s)
	s.aborted = true
	c.closeIfDone(s)
	delete(c.streams, s.id)
	if len(c.streams) == 0 {
		c.idleSince = time.Now()
	}
	c.cond.Broadcast()
	s.free()
}
