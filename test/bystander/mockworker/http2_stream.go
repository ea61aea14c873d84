package mockworker

import (
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

type http2Stream struct {
	conn              *http2Conn
	id                uint32
	window            int // for sending
	unread            []byte
	bodyEnded, closed bool
}

func (s *http2Stream) readBody() string {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	var body strings.Builder
	for {
		data := s.takeUnread()
		body.Write(data)
		if s.bodyEnded || s.closed {
			return body.String()
		}
		c.grantWindow(s.id, len(data))
		c.changed.Wait()
	}
}

func (s *http2Stream) writeHeaders(status int, fields []field) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.writeFields(append([]field{{":status", strconv.Itoa(status)}}, fields...), false)
}

func (s *http2Stream) writeBody(data string) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for data != "" && !s.closed {
		n := min(len(data), maxFrameBytes, s.window, c.window)
		if n == 0 {
			c.changed.Wait()
			continue
		}
		c.framer.WriteData(s.id, false, []byte(data[:n]))
		s.window -= n
		c.window -= n
		data = data[n:]
	}
}

func (s *http2Stream) flush() {} // nothing is buffered

func (s *http2Stream) finish(trailers []field) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if len(trailers) > 0 {
		s.writeFields(trailers, true)
	} else if !s.closed {
		s.conn.framer.WriteData(s.id, true, nil)
	}
	if !s.bodyEnded {
		s.reset(http2.ErrCodeNo)
	}
	s.close()
}

func (s *http2Stream) abort() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.reset(http2.ErrCodeInternal)
}

// The remaining methods require conn.mu.

func (s *http2Stream) writeFields(fields []field, endStream bool) {
	if s.closed {
		return
	}
	c := s.conn
	c.block.Reset()
	for _, f := range fields {
		if c.quirks.losesHeaders && strings.ContainsFunc(f.value, func(r rune) bool { return r > unicode.MaxLatin1 }) {
			c.framer.WriteData(s.id, true, nil)
			s.reset(http2.ErrCodeInternal)
			return
		}
		c.encoder.WriteField(hpack.HeaderField{Name: f.name, Value: f.value})
	}
	fragment := c.block.Next(maxFrameBytes)
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: fragment, EndStream: endStream, EndHeaders: c.block.Len() == 0})
	for c.block.Len() > 0 {
		fragment = c.block.Next(maxFrameBytes)
		c.framer.WriteContinuation(s.id, c.block.Len() == 0, fragment)
	}
}

func (s *http2Stream) takeUnread() []byte {
	data := s.unread
	s.unread = nil
	if s.conn.quirks.withholdsWindow {
		s.conn.grantWindow(0, len(data))
	}
	return data
}

func (s *http2Stream) reset(code http2.ErrCode) {
	if !s.closed {
		s.conn.framer.WriteRSTStream(s.id, code)
		s.close()
	}
}

func (s *http2Stream) close() {
	s.closed = true
	s.takeUnread()
	delete(s.conn.streams, s.id)
	s.conn.changed.Broadcast()
}
