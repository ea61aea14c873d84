package memnet

import (
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// bufferSize is the number of bytes that can be in flight before a write blocks.
	bufferSize = 1 << 20
	// keepAlive is how long the accepting end of a stream tolerates a cut link. It matches the TCP
	// keep-alive setting of the cluster port.
	keepAlive = 10 * time.Second
)

// stream is one end of a connection. It implements net.Conn.
type stream struct {
	p         *Process
	at, other netip.AddrPort
	peer      *stream
	link      Link // the inbound link
	accepted  bool // this end came from a listener

	wake     *sync.Cond
	inbox    []segment
	size     int       // bytes in inbox
	readBy   time.Time // read deadline, or zero
	writeBy  time.Time
	closed   bool
	wroteEnd bool // CloseWrite was called
	timedOut bool // the link was cut for longer than keepAlive
}

// segment is data in flight, or the end of the stream.
type segment struct {
	data []byte
	end  error     // io.EOF or ECONNRESET at the end of the stream
	at   time.Time // arrival time
}

func newStream(p *Process, at, other netip.AddrPort, link Link) *stream {
	return &stream{p: p, at: at, other: other, link: link, wake: sync.NewCond(&p.n.mu)}
}

func (s *stream) Read(b []byte) (int, error) {
	n := s.p.n
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		now := time.Now()
		until, err := s.checkOpen(s.readBy, now)
		if err != nil || len(b) == 0 {
			return 0, err
		}
		if p := s.nextSegment(); p != nil && !p.at.After(now) {
			if p.end != nil {
				return 0, p.end
			}
			k := copy(b, p.data)
			s.size -= k
			if p.data = p.data[k:]; len(p.data) == 0 {
				s.inbox = s.inbox[1:]
			}
			s.peer.wake.Broadcast() // the writer has buffer space again
			return k, nil
		} else if p != nil {
			until = earlier(until, p.at)
		}
		n.waitUntil(s.wake, until)
	}
}

func (s *stream) Write(b []byte) (int, error) {
	n := s.p.n
	n.mu.Lock()
	defer n.mu.Unlock()
	written := 0
	for {
		now := time.Now()
		until, err := s.checkOpen(s.writeBy, now)
		if err == nil && (s.wroteEnd || s.peerGone(now)) {
			err = syscall.EPIPE
		}
		if err != nil {
			return written, err
		}
		if k := min(len(b), bufferSize-s.peer.size); k > 0 {
			s.peer.enqueue(segment{data: append([]byte(nil), b[:k]...)})
			written += k
			b = b[k:]
		}
		if len(b) == 0 {
			return written, nil
		}
		n.waitUntil(s.wake, until)
	}
}

// checkOpen returns an error if the stream is closed or has timed out. Otherwise it returns the
// time of the next possible timeout, or zero if there is none.
func (s *stream) checkOpen(deadline, now time.Time) (until time.Time, err error) {
	if cut := s.cutSince(); s.accepted && !cut.IsZero() && !s.closed && !s.timedOut {
		until = cut.Add(keepAlive)
		if s.timedOut = deadlinePassed(until, now); s.timedOut {
			s.peer.reset()
		}
	}
	switch {
	case s.closed:
		return until, net.ErrClosed
	case s.timedOut:
		return until, syscall.ETIMEDOUT
	case deadlinePassed(deadline, now):
		return until, os.ErrDeadlineExceeded
	}
	return earlier(until, deadline), nil
}

// enqueue appends a segment to the inbox. The segment arrives after the link's delay, and never
// before earlier segments.
func (s *stream) enqueue(p segment) {
	if s.closed || s.isReset() {
		return
	}
	p.at = time.Now().Add(s.p.n.linkDelay(s.link))
	if k := len(s.inbox); k > 0 && s.inbox[k-1].at.After(p.at) {
		p.at = s.inbox[k-1].at
	}
	s.inbox = append(s.inbox, p)
	s.size += len(p.data)
	s.wake.Broadcast()
}

// reset delivers a connection reset to this end. Data in flight is lost.
func (s *stream) reset() {
	if !s.isReset() {
		s.inbox, s.size = nil, 0
		s.enqueue(segment{end: syscall.ECONNRESET})
	}
}

func (s *stream) isReset() bool { return len(s.inbox) > 0 && s.inbox[0].end == syscall.ECONNRESET }

// nextSegment returns the next segment to arrive, or nil if there is none or the link is cut.
func (s *stream) nextSegment() *segment {
	if len(s.inbox) == 0 || !s.p.n.cutSince(s.link).IsZero() {
		return nil
	}
	return &s.inbox[0]
}

// peerGone reports whether this end has learned that the peer no longer reads.
func (s *stream) peerGone(now time.Time) bool {
	p := s.nextSegment()
	return p != nil && p.end != nil && !p.at.After(now) && (p.end != io.EOF || s.peer.closed)
}

// cutSince returns the earliest time at which either direction was cut, or zero if both are open.
func (s *stream) cutSince() time.Time {
	return earlier(s.p.n.cutSince(s.link), s.p.n.cutSince(s.peer.link))
}

// Close closes both directions. The peer can still read the data in flight.
func (s *stream) Close() error {
	s.p.n.mu.Lock()
	defer s.p.n.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	if !s.wroteEnd {
		s.peer.enqueue(segment{end: io.EOF})
	}
	s.close()
	return nil
}

// CloseWrite closes the outbound direction.
func (s *stream) CloseWrite() error {
	s.p.n.mu.Lock()
	defer s.p.n.mu.Unlock()
	if s.closed || s.wroteEnd {
		return net.ErrClosed
	}
	s.wroteEnd = true
	s.peer.enqueue(segment{end: io.EOF})
	return nil
}

func (s *stream) close() {
	s.closed = true
	s.inbox, s.size = nil, 0
	delete(s.p.n.streams, s)
	s.wake.Broadcast()
	s.peer.wake.Broadcast()
}

func (s *stream) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(s.at) }
func (s *stream) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(s.other) }

func (s *stream) SetDeadline(t time.Time) error {
	return s.setDeadlines(func() { s.readBy, s.writeBy = t, t })
}
func (s *stream) SetReadDeadline(t time.Time) error {
	return s.setDeadlines(func() { s.readBy = t })
}
func (s *stream) SetWriteDeadline(t time.Time) error {
	return s.setDeadlines(func() { s.writeBy = t })
}

func (s *stream) setDeadlines(set func()) error {
	s.p.n.mu.Lock()
	defer s.p.n.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	set()
	s.wake.Broadcast()
	return nil
}

// deadlinePassed reports whether deadline is set and has passed.
func deadlinePassed(deadline, now time.Time) bool { return !deadline.IsZero() && !now.Before(deadline) }
