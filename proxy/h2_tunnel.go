package proxy

import (
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/wire"
)

// An h2TunnelEnd is an HTTP/2 stream that acts as one end of a tunnel (RFC 8441).
type h2TunnelEnd struct {
	*h2
	until time.Time // the read deadline
}

func (h *h2) switchProtocols(r *http1.Response, b []byte) (tunnel.End, wire.Socket) {
	h.x.result.status = 200
	for i := range r.Fields {
		if f := &r.Fields[i]; strings.EqualFold(bytesconv.UnsafeString(f.Name.Of(b)), "Sec-WebSocket-Accept") {
			f.Listed = true // omit this header, because an HTTP/2 client sends no Sec-WebSocket-Key
		}
	}
	h.encodeHeaders(200, r, b, -1)
	return &h2TunnelEnd{h2: h}, h.c.conn.Socket()
}

// ReadEach returns after one read, which needs no system call anyway.
func (s *h2TunnelEnd) ReadEach(b wire.Consumer) (int, error) {
	if err := s.s.Await(s.until); err != nil {
		return 0, err
	}
	n, err := s.s.Read(b.Take(), s.until)
	if n == 0 {
		b.Give()
	}
	return n, err
}

func (s *h2TunnelEnd) Write(b []byte) (int, error) {
	if s.headerLen > 0 { // on the first write, b is exchange.out itself, so flushing that buffer sends b
		return len(b), s.flush(nil, false)
	}
	return len(b), s.flush(b, false)
}

func (s *h2TunnelEnd) TryRead(b []byte) (int, error) { return s.s.Read(b, time.Now()) }
func (s *h2TunnelEnd) TryWrite([]byte) int           { return 0 }
func (s *h2TunnelEnd) Notify(f func())               { s.s.Notify(f) }
func (s *h2TunnelEnd) Unacknowledged() bool          { return s.c.conn.Unacknowledged() }
func (s *h2TunnelEnd) CloseWrite() error             { return s.flush(nil, true) }
func (s *h2TunnelEnd) Interrupt()                    { s.s.Interrupt() }
func (s *h2TunnelEnd) Lost(d time.Duration) bool     { return s.c.conn.Lost(d) }

func (s *h2TunnelEnd) SetReadDeadline(t time.Time) error {
	s.until = t
	return nil
}
