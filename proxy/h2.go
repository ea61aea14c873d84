package proxy

import (
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/wire"
)

// h2 is the client's side of an exchange on a stream of HTTP/2. The head of the answer and a piece of its body
// wait in exchange.out until something is sent, as with h1.
type h2 struct {
	x     *exchange
	c     *client
	s     *http2.Stream
	peer  forwarded.Peer
	head  int   // length of the head that waits in out
	left  int64 // of the answer's body; -1: not known
	none  bool  // the answer has no body
	ended bool
}

// Run answers a request of HTTP/2 on a goroutine of its own.
func (x *exchange) Run() {
	h, why := &x.h2, http2.NoError
	if bad := h.read(); bad != nil {
		x.p.refuseHead(x, bad)
		if bad.Status == 400 {
			why = http2.ProtocolError
		}
	} else {
		x.start = time.Now()
		x.p.run(x)
	}
	h.c.account(x.shard)
	s, p := h.s, x.p
	p.give(x)
	if why == http2.NoError {
		s.Linger(p.linger, streamSilence)
	}
	s.Close(why)
}

// streamSilence is how long a client may pause that goes on sending a body although it has its answer.
const streamSilence = 100 * time.Millisecond

var (
	errManyFields = &http1.Error{Status: 431, Reason: "the number of headers exceeds traffic.limits.headers"}
	errOther      = &http1.Error{Status: 400, Reason: "the request cannot be represented in HTTP/1.1"}
)

// read parses the head by the rules of HTTP/1.1.
func (h *h2) read() *http1.Error {
	x, head := h.x, h.s.Request
	if len(head) > len(x.in) {
		x.growIn(len(head))
	}
	x.n = copy(x.in, head)
	limits := &x.t.Limits
	n, bad := x.req.Parse(x.in[:x.n], http1.Limits{Line: limits.RequestLineBytes, Header: limits.HeaderBytes})
	switch {
	case h.s.Bad != nil: // only the method was parsed: a response to HEAD has no body
		return h.s.Bad
	case bad != nil:
		return bad
	case n != x.n:
		return errOther
	case limits.Headers > 0 && len(x.req.Fields) > limits.Headers:
		return errManyFields
	}
	x.head = n
	return nil
}

func (h *h2) fill(to []byte) (int, error) {
	until, slice := h.x.until, false
	if h.x.sliced {
		if most := time.Now().Add(sliceLeast); until.IsZero() || most.Before(until) {
			until, slice = most, true
		}
	}
	n, err := h.s.Read(to, until)
	switch {
	case err == nil:
		return n, nil
	case err == io.EOF:
		return 0, h.trailers()
	case errors.Is(err, http2.ErrInterrupted):
		return 0, errBodyOver
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return 0, errGone
	case slice:
		return 0, errNoBytes
	}
	return 0, errBodyLate
}

// trailers reads the trailers by the rules for those behind chunks. It returns io.EOF if they are well-formed.
func (h *h2) trailers() error {
	section := h.s.Trailers
	if len(section) == 0 {
		return io.EOF
	}
	_, took, done, bad := h.x.body.chunks.Decode(nil, section)
	switch {
	case bad != nil && bad.Status == 431:
		return errTrailers
	case bad != nil || !done || took != len(section):
		return errBodyBad
	}
	return io.EOF
}

func (h *h2) interrupt()          { h.s.Interrupt() }
func (h *h2) resume()             { h.s.Resume() }
func (h *h2) gone() bool          { return h.s.Gone() }
func (h *h2) carrier() *wire.Conn { return nil }

func (h *h2) inform(r *http1.Response, b []byte) error {
	head, out := h.s.Head(h.x.out[:0], r.Status)
	out, _ = http2.AppendFields(out, r, b)
	h.x.out = head.End(out)
	h.head = len(h.x.out)
	return h.flush(nil, false)
}

func (h *h2) begin(r *http1.Response, b []byte, length int64, none bool) error {
	status := r.Status
	if status < 300 && h.x.req.Upgrade.Len() > 0 { // the client would take the page for the other protocol (RFC 8441, section 5)
		status = 501
		h.x.status = status
	}
	h.answer(status, r, b, length)
	if h.none = none; none {
		h.left = -1
	}
	return nil
}

// answer makes the head of the answer.
func (h *h2) answer(status int, r *http1.Response, b []byte, length int64) {
	x := h.x
	head, out := h.s.Head(x.out[:0], status)
	out, dated := http2.AppendFields(out, r, b)
	if !dated {
		out = http2.AppendField(out, []byte("date"), x.p.dateNow())
	}
	if len(x.setCookie) > 0 {
		out = http2.AppendField(out, []byte("set-cookie"), x.setCookie)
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
	h.head, h.left = len(x.out), length
}

func (h *h2) withdraw() bool {
	if h.head == 0 {
		return false
	}
	h.x.out, h.head = h.x.out[:0], 0
	return true
}

func (h *h2) write(b []byte, more bool) error {
	switch {
	case h.ended:
		return nil
	case h.none:
		b = nil
	}
	x := h.x
	if h.left >= 0 {
		h.left -= int64(len(b))
		if h.left == 0 && (more || len(b) >= smallPiece) {
			return h.flush(b, true)
		}
	}
	if len(b) < smallPiece && (!more || len(x.out) > h.head) {
		x.out = append(x.out, b...)
		b = nil
		if !more {
			return nil
		}
	}
	return h.flush(b, false)
}

// Pieces shorter than smallPiece are collected, and sent in one frame.
const smallPiece = 4 << 10

func (h *h2) end(c *http1.Chunked) error {
	if h.ended {
		return nil
	}
	if c == nil || !hasTrailers(c) {
		return h.flush(nil, true)
	}
	if err := h.flush(nil, false); err != nil {
		return err
	}
	trailers, out := h.s.Fields(h.x.out[:0])
	for i := range c.Fields {
		if f := &c.Fields[i]; http1.TrailerAllowed(f, c.Trailers) {
			out = http2.AppendField(out, f.Name.Of(c.Trailers), f.Value.Of(c.Trailers))
		}
	}
	h.ended = true
	return h.s.Send(trailers.End(out), nil, true, h.x.t.Timeouts.Write)
}

// flush sends what waits, then b. end: that is all.
func (h *h2) flush(b []byte, end bool) error {
	x := h.x
	head, piece := x.out[:h.head], x.out[h.head:]
	if len(piece) > 0 && len(b) > 0 {
		if err := h.s.Send(head, piece, false, x.t.Timeouts.Write); err != nil {
			return err
		}
		head, piece = nil, nil
	}
	if len(b) == 0 {
		b = piece
	}
	h.head, h.ended = 0, end
	err := h.s.Send(head, b, end, x.t.Timeouts.Write)
	x.out = x.out[:0]
	return err
}

// abort has Close reset the stream.
func (h *h2) abort() { h.x.broken = true }
