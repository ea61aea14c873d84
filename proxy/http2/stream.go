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

// ErrGone: the client has ended the stream, or the connection is over.
var ErrGone = errors.New("the client closed the stream")

// ErrInterrupted is what reads return between Interrupt and Resume.
var ErrInterrupted = errors.New("interrupted")

// StreamWindow is how much a client may send on a stream before it is read. While the worker is faster than the
// client it becomes more, by up to wideMost for all streams of a connection: otherwise a far client could send only
// 64 KB in the time that the way there and back takes. ConnWindow is how much may be on its way on all streams. There
// is room again when it has come, so that uploads to a worker that does not read hold up no others.
const (
	StreamWindow = 64 << 10
	ConnWindow   = 1 << 20
	wideMost     = ConnWindow
)

// A Stream is a request and its answer. One goroutine at a time may read its body, and one may send.
type Stream struct {
	Request  []byte       // the header section in HTTP/1.1; only the method and a space if Bad is set
	Bad      *http1.Error // what is wrong with the head; nil: nothing
	Trailers []byte       // the last chunk of HTTP/1.1, with the trailers. Valid once Read has returned io.EOF

	id    uint32
	conn  *Conn
	order order
	came  bell // something to read
	room  bell // the turn to send

	// Guarded by conn.mu.
	body      body
	left      int64 // of Content-Length; -1: not known
	window    int   // what the client takes
	probes    int   // pings of Linger that the client has not acknowledged
	hungry    bool  // it waits with data, not only with a head
	whole     bool  // the client has sent all
	sent      bool  // quorate has sent all
	gone      bool  // nobody wants the answer
	cancelled bool  // by the client
	stopped   bool  // Interrupt
	closed    bool  // it no longer counts for SETTINGS_MAX_CONCURRENT_STREAMS
}

var streams = sync.Pool{New: func() any { return &Stream{came: newBell(), room: newBell()} }}

func (c *Conn) newStream(id uint32) *Stream {
	s := streams.Get().(*Stream)
	*s = Stream{Request: s.Request[:0], Trailers: s.Trailers[:0], came: s.came, room: s.room, id: id, conn: c, window: c.initial, left: -1}
	s.body.window, s.body.room = StreamWindow, StreamWindow
	s.came.quiet()
	s.room.quiet()
	return s
}

// free puts s back. Nobody may use it any more.
func (s *Stream) free() {
	s.conn = nil
	if cap(s.Request) <= 16<<10 && cap(s.Trailers) <= 16<<10 {
		streams.Put(s)
	}
}

// Gone says whether the client has ended the stream, or the connection.
func (s *Stream) Gone() bool {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.gone
}

// Read returns bytes of the body. io.EOF follows the last. os.ErrDeadlineExceeded: none has come until then;
// zero: no limit.
func (s *Stream) Read(to []byte, until time.Time) (int, error) {
	if err := s.await(until); err != nil {
		return 0, err
	}
	c := s.conn
	n := s.body.take(to)
	c.creditStream(s, n)
	c.flush()
	return n, nil
}

// Buffered returns how many bytes of the body have arrived and are unread, and whether the client has sent all of it.
func (s *Stream) Buffered() (n int, complete bool) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.body.unread(), s.whole
}

// Await waits until Read has something to return, or an error.
func (s *Stream) Await(until time.Time) error {
	err := s.await(until)
	if err == nil {
		s.conn.mu.Unlock()
	}
	return err
}

// await is Await. If it returns no error, conn.mu is held.
func (s *Stream) await(until time.Time) error {
	c := s.conn
	for {
		c.mu.Lock()
		stopped, gone, whole := s.stopped, s.gone, s.whole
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
		case !s.came.wait(until):
			return os.ErrDeadlineExceeded
		}
	}
}

// Interrupt ends a running Read, and all later ones until Resume. Any goroutine may call it.
func (s *Stream) Interrupt() { s.stop(true) }

// Resume ends Interrupt.
func (s *Stream) Resume() { s.stop(false) }

func (s *Stream) stop(yes bool) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.stopped = yes
	s.came.ring()
}

// Send sends a head or trailers, which Answer has written, then data. end: this is all. It returns when the
// data is written, or will be by somebody else. It fails with os.ErrDeadlineExceeded if the client takes nothing
// for so long; 0: never.
func (s *Stream) Send(head, data []byte, end bool, patience time.Duration) error {
	c := s.conn
	if end && len(head) > 0 && len(data) == 0 {
		head[4] |= flagEndStream
	}
	c.mu.Lock()
	for {
		if s.gone {
			c.endTurn(s)
			c.giveTurn()
			c.mu.Unlock()
			return ErrGone
		}
		n, may := c.grant(s, len(head), len(data))
		if may {
			out := c.out()
			out.b = s.appendHead(out.b, head)
			ends := end && n == len(data)
			if n > 0 || ends && len(head) == 0 {
				out.b = s.appendData(out.b, data[:n], ends)
			}
			c.window -= n
			s.window -= n
			c.sent += n
			if n == len(data) || n >= leastPiece {
				c.countSent(n)
			}
			c.endTurn(s)
			head, data = nil, data[n:]
			if len(data) == 0 {
				break
			}
			continue
		}
		if c.queued() > 0 && !c.writing {
			c.flush()
			c.mu.Lock()
			continue
		}
		if !c.awaitTurn(s, len(data) > 0 && len(head) == 0, patience) {
			c.mu.Unlock()
			return os.ErrDeadlineExceeded
		}
	}
	if end {
		s.sent = true
		c.closeIfDone(s)
	}
	c.giveTurn()
	c.flush()
	return nil
}

// grant says how much of the data may go now, and whether anything may. c.mu is held.
func (c *Conn) grant(s *Stream, head, data int) (n int, may bool) {
	room := outMost - c.queued()
	if room <= 0 || c.turn != s && (c.turn != nil || len(c.waiting) > 0) {
		return 0, false
	}
	n = max(0, min(data, s.window, c.window, room))
	if len(c.waiting) > 0 {
		n = min(n, maxData) // then it is somebody else's turn
	}
	return n, n > 0 || head > 0 || data == 0
}

// maxData is how much data there is in a frame. Together with its head it fills a record of TLS.
const maxData = maxFrame - frameHead

func (s *Stream) appendData(to, data []byte, end bool) []byte {
	for {
		piece := data[:min(len(data), maxData)]
		data = data[len(piece):]
		flags := uint8(0)
		if end && len(data) == 0 {
			flags = flagEndStream
		}
		to = append(appendFrame(to, len(piece), kindData, flags, s.id), piece...)
		if len(data) == 0 {
			return to
		}
	}
}

// probePrefix starts the payload of the PING that Linger sends. The stream id follows.
const probePrefix = "wait"

// Linger discards the rest of the request body after a complete response, until the client ends the stream, pauses for
// silence, or most has passed. Some clients (curl 7.88) lose the response if the stream is reset while they send.
// Others (Java 17) read the response only after they have sent everything.
//
// A distant client that waits for a flow control window, or for TCP, also looks silent. A pause therefore counts only
// after the client has acknowledged a PING, which proves that it has received every WINDOW_UPDATE.
func (s *Stream) Linger(most, silence time.Duration) {
	end := time.Now().Add(most)
	probed := false // a PING was sent, and no data has arrived since
	for c, silent := s.conn, false; ; {
		c.mu.Lock()
		sending := s.sent && !s.whole && !s.gone
		switch {
		case !sending:
		case s.body.unread() > 0:
			c.creditStream(s, s.body.unread())
			s.body.free()
			probed = false
		case silent && probed:
			sending = false
		case silent:
			o := c.out()
			o.b = binary.BigEndian.AppendUint32(append(appendFrame(o.b, 8, kindPing, 0, 0), probePrefix...), s.id)
			s.probes++
			probed = true
		}
		awaitsAck := probed && s.probes > 0
		c.flush()
		now, until := time.Now(), end
		if !sending || !now.Before(end) {
			return
		}
		if !awaitsAck {
			until = now.Add(min(silence, end.Sub(now)))
		}
		if silent = !s.came.wait(until); silent && until.Equal(end) {
			return
		}
	}
}

// Close ends the exchange. If the answer is not complete, or why is an error, the client is told. s must not be
// used any more.
func (s *Stream) Close(why Code) {
	c := s.conn
	c.mu.Lock()
	c.drop(s, why)
	c.flush()
}

// drop is Close. c.mu is held.
func (c *Conn) drop(s *Stream, why Code) {
	switch {
	case s.gone:
	case !s.sent && why == NoError:
		c.reset(s.id, InternalError)
	case !s.sent || !s.whole && s.left != 0 || why != NoError: // NO_ERROR: the rest of the body is not wanted (RFC 9113, section 8.1)
		c.reset(s.id, why)
	}
	if !s.whole && !s.cancelled {
		c.early.add(s.id)
	}
	s.body.free()
	c.wide -= s.body.window - StreamWindow
	s.gone = true
	c.closeIfDone(s)
	delete(c.streams, s.id)
	if len(c.streams) == 0 {
		c.quiet = time.Now()
	}
	c.calm.Broadcast()
	s.free()
}
