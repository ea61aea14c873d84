package proxy

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/wire"
)

// h2 implements downstream for an HTTP/2 stream. As with h1, the response headers and small pieces
// of the body are buffered in exchange.out until the next flush.
type h2 struct {
	x         *exchange
	c         *clientConn
	s         *http2.Stream
	peer      forwarded.Peer
	headerLen int   // the length of the header block buffered in exchange.out
	remaining int64 // response body bytes still to send; -1 if unknown
	noBody    bool  // the response has no body
	ended     bool
	inCall    bool       // a gRPC response is being relayed
	resetCode http2.Code // NoError unless the request is malformed
}

// Run implements goroutines.Job. It serves one HTTP/2 request.
func (x *exchange) Run() {
	h := &x.h2
	if bad := h.parseRequest(); bad != nil {
		x.grpc = isRejectedCall(h.s)
		x.refuse(refuseHeaders(&x.p.cfg, bad))
		if bad.Status == 400 {
			h.resetCode = http2.ProtocolError
		}
	} else {
		x.serve()
	}
	h.afterRequest()
}

// afterRequest parks the request if it is waiting. Otherwise it releases the exchange and closes the
// stream.
func (h *h2) afterRequest() {
	x, why := h.x, h.resetCode
	if x.isParking() {
		x.park()
		return
	}
	h.c.countBytes(x.shard)
	s, p := h.s, x.p
	p.putExchange(x)
	if why == http2.NoError {
		s.Linger(p.clients.linger, streamLingerIdle)
	}
	s.Close(why)
}

// streamLingerIdle is how long a client that is still uploading after its response can pause before
// the stream is closed.
const streamLingerIdle = 100 * time.Millisecond

var (
	errManyFields       = &http1.Error{Status: 431, Reason: "the number of headers exceeds traffic.limits.headers"}
	errNotRepresentable = &http1.Error{Status: 400, Reason: "the request cannot be represented in HTTP/1.1"}
)

// parseRequest parses the request headers, which package http2 has converted to HTTP/1.1, so that
// the same validation applies to both protocols.
func (h *h2) parseRequest() *http1.Error {
	x, head := h.x, h.s.Request
	if len(head) > len(x.req.buf) {
		x.req.grow(len(head))
	}
	x.req.buffered = copy(x.req.buf, head)
	limits := &x.tuning.Limits
	n, bad := x.req.Parse(x.req.buf[:x.req.buffered], http1.Limits{Line: limits.RequestLineBytes, Header: limits.HeaderBytes})
	switch {
	case h.s.Bad != nil: // checked only after parsing, because the error response depends on whether the method is HEAD
		return h.s.Bad
	case bad != nil:
		return bad
	case n != x.req.buffered:
		return errNotRepresentable
	case limits.exceedsHeaders(len(x.req.Fields)):
		return errManyFields
	}
	x.req.headerLen = n
	return nil
}

func (h *h2) readBody(to []byte) (int, error) {
	until, slice := h.x.body.waitDeadline, false
	if h.x.body.polling {
		if most := time.Now().Add(minPollInterval); until.IsZero() || most.Before(until) {
			until, slice = most, true
		}
	}
	n, err := h.s.Read(to, until)
	switch {
	case err == nil:
		return n, nil
	case err == io.EOF:
		return 0, h.parseTrailers()
	case errors.Is(err, http2.ErrInterrupted):
		return 0, errBodyNotNeeded
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return 0, errClientGone
	case slice:
		return 0, errNoBytes
	}
	return 0, errBodyTimeout
}

// parseTrailers parses the trailers like those of a chunked body. It returns io.EOF if they are
// valid or absent.
func (h *h2) parseTrailers() error {
	section := h.s.Trailers
	if len(section) == 0 {
		return io.EOF
	}
	_, took, done, bad := h.x.body.chunks.Decode(nil, section)
	switch {
	case bad != nil && bad.Status == 431:
		return errTrailers
	case bad != nil || !done || took != len(section):
		return errBodyMalformed
	}
	h.x.body.dropIdentityTrailers()
	return io.EOF
}

func (h *h2) protocol() string          { return "HTTP/2.0" }
func (h *h2) multiplexed() bool         { return true }
func (h *h2) bufferedBody() (int, bool) { return h.s.Buffered() }
func (h *h2) afterResume()              { h.afterRequest() }
func (h *h2) writeContinue() error      { return h.writeInformational(&http1.Response{Status: 100}, nil) }
func (h *h2) interrupt()                { h.s.Interrupt() }
func (h *h2) resume()                   { h.s.Resume() }
func (h *h2) disconnected() bool        { return h.s.Gone() }
func (h *h2) source() parking.Source    { return h.s }
func (h *h2) spliceConn() *wire.Conn    { return nil }

func (h *h2) writeInformational(r *http1.Response, b []byte) error {
	head, out := h.s.Head(h.x.out[:0], r.Status)
	out, _ = http2.AppendFields(out, r, b)
	h.x.out = head.End(out)
	h.headerLen = len(h.x.out)
	return h.flush(nil, false)
}

func (h *h2) WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error {
	status := r.Status
	if status < 300 && h.x.req.Upgrade.Len() > 0 { // the client would take a 2xx for a successful upgrade (RFC 8441, section 5)
		status = 501
		h.x.result.status = status
	}
	h.encodeHeaders(status, r, b, length)
	if h.noBody = none; none {
		h.remaining = -1
	}
	return nil
}

// encodeHeaders encodes the response header block into exchange.out.
func (h *h2) encodeHeaders(status int, r *http1.Response, b []byte, length int64) {
	x := h.x
	x.response.dropCDNLifetimes(r, b)
	head, out := h.s.Head(x.out[:0], status)
	out, dated := http2.AppendFields(out, r, b)
	if !dated {
		out = http2.AppendField(out, []byte("date"), dateNow())
	}
	if x.response.mustMarkPrivate(r, b) {
		out = http2.AppendField(out, []byte("cache-control"), []byte("private"))
	}
	for line := range bytes.Lines(x.response.setCookie) {
		out = http2.AppendField(out, []byte("set-cookie"), line[:len(line)-1])
	}
	if length >= 0 {
		var digits [20]byte
		out = http2.AppendField(out, []byte("content-length"), strconv.AppendInt(digits[:0], length, 10))
	} else {
		var buf [128]byte
		if names := http1.AppendTrailerNames(buf[:0], r.Fields, b); len(names) > 0 {
			out = http2.AppendField(out, []byte("trailer"), names)
		}
	}
	x.out = head.End(out)
	x.response.recordHeaders(r, b, length)
	h.headerLen, h.remaining = len(x.out), length
}

func (h *h2) withdraw() bool {
	if h.headerLen == 0 {
		return false
	}
	h.x.out, h.headerLen = h.x.out[:0], 0
	return true
}

func (h *h2) WriteBody(b []byte, more bool) error {
	switch {
	case h.ended:
		return nil
	case h.noBody:
		b = nil
	}
	x := h.x
	if h.remaining >= 0 {
		h.remaining -= int64(len(b))
		if h.remaining == 0 && (more || len(b) >= smallPiece) {
			return h.flush(b, true)
		}
	}
	if len(b) < smallPiece && (!more || len(x.out) > h.headerLen) {
		x.out = append(x.out, b...)
		b = nil
		if !more {
			return nil
		}
	}
	return h.flush(b, false)
}

// Body pieces shorter than smallPiece are coalesced into one frame.
const smallPiece = 4 << 10

func (h *h2) end(c *http1.Chunked) error {
	if h.ended {
		return nil
	}
	if c == nil || len(c.Fields) == 0 {
		return h.flush(nil, true)
	}
	if !h.inCall && !hasTrailers(c) {
		return h.flush(nil, true)
	}
	allowed := http1.TrailerAllowed
	if h.inCall {
		allowed = isTrailingMetadata
	}
	x, timeout := h.x, h.writeTimeout()
	if err := h.s.Queue(x.out[:h.headerLen], x.out[h.headerLen:], timeout); err != nil {
		return err
	}
	x.out = x.out[:0]
	h.headerLen = 0
	h.ended = true
	return h.s.Send(appendH2Trailers(x.out, h.s, c, allowed), nil, true, timeout)
}

// appendH2Trailers appends the frames with the allowed trailers of c.
func appendH2Trailers(to []byte, s *http2.Stream, c *http1.Chunked, allowed func(*http1.Field, []byte) bool) []byte {
	block, to := s.Fields(to)
	for i := range c.Fields {
		if f := &c.Fields[i]; allowed(f, c.Trailers) {
			to = http2.AppendField(to, f.Name.Of(c.Trailers), f.Value.Of(c.Trailers))
		}
	}
	return block.End(to)
}

// startCall applies gRPC's rules to the response: its trailers are metadata, and stall decides how long the client
// can pause.
func (h *h2) startCall(stall http2.StallHandler) {
	h.inCall = true
	h.s.SetStallHandler(stall)
}

func (h *h2) endCall() {
	h.inCall = false
	h.s.SetStallHandler(nil)
}

// writeTimeout returns how long a write waits for the client before it fails, or asks the stall handler.
func (h *h2) writeTimeout() time.Duration {
	if h.inCall {
		return maxPollInterval
	}
	return h.x.tuning.Timeouts.Write
}

// flush sends the buffered output, followed by b. If the end argument is true, it also ends the
// stream.
func (h *h2) flush(b []byte, end bool) error {
	x := h.x
	head, piece := x.out[:h.headerLen], x.out[h.headerLen:]
	if len(piece) > 0 && len(b) > 0 {
		if err := h.s.Send(head, piece, false, h.writeTimeout()); err != nil {
			return err
		}
		head, piece = nil, nil
	}
	if len(b) == 0 {
		b = piece
	}
	h.headerLen, h.ended = 0, end
	err := h.s.Send(head, b, end, h.writeTimeout())
	x.out = x.out[:0]
	return err
}

// abort only marks the exchange as broken. Stream.Close later resets the stream, because its
// response is incomplete.
func (h *h2) abort() { h.x.client.broken = true }
