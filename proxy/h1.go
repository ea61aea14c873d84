package proxy

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

// h1 is the client's side of an exchange on an HTTP/1 connection.
type h1 struct {
	x       *exchange
	conn    *wire.Conn
	chunked bool // the answer is sent in chunks
	none    bool // the answer has no body
	held    bool // the head of the answer has not been sent
	old     bool // the client speaks HTTP/1.0
	stopped atomic.Bool
}

func (h *h1) fill(to []byte) (int, error) {
	if h.x.sliced {
		return h.fillSlice(to)
	}
	h.conn.SetReadDeadline(h.x.until)
	n, err := h.conn.Read(to)
	if n > 0 {
		return n, nil
	}
	return 0, h.fault(err)
}

// fillSlice is fill for at most one slice of time, because the caller has to look at the worker,
// too.
func (h *h1) fillSlice(to []byte) (int, error) {
	now, until := time.Now(), h.x.until
	if until.IsZero() || until.Sub(now) > sliceMost {
		h.conn.Arm(now, sliceLeast, sliceMost)
	} else {
		h.conn.SetReadDeadline(until)
	}
	n, err := h.conn.Read(to)
	switch {
	case n > 0:
		return n, nil
	case errors.Is(err, os.ErrDeadlineExceeded) && !h.stopped.Load() && (until.IsZero() || time.Now().Before(until)):
		return 0, errNoBytes
	}
	return 0, h.fault(err)
}

// fault says what the error of a read means.
func (h *h1) fault(err error) error {
	switch {
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return errGone
	case h.stopped.Load():
		return errBodyOver
	}
	return errBodyLate
}

func (h *h1) interrupt() {
	h.stopped.Store(true)
	h.conn.Interrupt()
}

func (h *h1) resume() {
	if h.stopped.Load() {
		h.stopped.Store(false)
		h.conn.Resume()
	}
}

func (h *h1) gone() bool { return h.conn.Gone() }

func (h *h1) carrier() *wire.Conn {
	if h.conn.TLS() != nil {
		return nil
	}
	return h.conn
}

func (h *h1) inform(r *http1.Response, b []byte) error {
	if h.old {
		return nil
	}
	out := http1.AppendStatusLine(h.x.out[:0], r, b)
	out, _ = http1.AppendAnswerFields(out, r, b)
	h.x.out = append(out, "\r\n"...)
	return h.flush()
}

func (h *h1) begin(r *http1.Response, b []byte, length int64, none bool) error {
	x := h.x
	h.none = none
	h.chunked = !none && length < 0 && !h.old
	if length < 0 && !none && h.old {
		x.closing = true // the body ends with the connection
	}
	out := http1.AppendStatusLine(x.out[:0], r, b)
	out, dated := http1.AppendAnswerFields(out, r, b)
	if !dated {
		out = http1.AppendField(out, "Date", x.p.dateNow())
	}
	if len(x.setCookie) > 0 {
		out = http1.AppendField(out, "Set-Cookie", x.setCookie)
	}
	switch {
	case h.chunked:
		out = append(out, "Transfer-Encoding: chunked\r\n"...)
		out, _ = appendTrailerHeader(out, r.Fields, b)
	case length >= 0:
		out = http1.AppendLength(out, length)
	}
	if r.Status == 426 && r.Upgrade.Len() > 0 && !h.old { // it must name the protocol (RFC 9110, section 15.5.22)
		out = append(out, "Connection: Upgrade\r\nUpgrade: "...)
		out = append(append(out, r.Upgrade.Of(b)...), "\r\n"...)
	}
	switch {
	case x.closing:
		out = append(out, "Connection: close\r\n"...)
	case h.old:
		out = append(out, "Connection: keep-alive\r\n"...)
	}
	x.out = append(out, "\r\n"...)
	h.held = true
	return nil
}

func (h *h1) switches(r *http1.Response, b []byte) (side, wire.Socket) {
	x := h.x
	x.status = 101
	out := http1.AppendStatusLine(x.out[:0], r, b)
	out, _ = http1.AppendAnswerFields(out, r, b)
	out = append(out, "Connection: Upgrade\r\nUpgrade: "...)
	x.out = append(append(out, r.Upgrade.Of(b)...), "\r\n\r\n"...)
	return h.conn, h.conn.Socket()
}

func (h *h1) withdraw() bool {
	if h.held {
		h.x.out = h.x.out[:0]
	}
	return h.held
}

func (h *h1) write(b []byte, more bool) error {
	x := h.x
	switch {
	case h.none || len(b) == 0:
	case h.chunked:
		x.out = http1.AppendChunkHead(x.out, len(b))
		x.out = append(x.out, b...)
		x.out = append(x.out, "\r\n"...)
	case len(x.out) == 0:
		h.held = false
		_, err := h.conn.Write(b)
		return err
	default:
		x.out = append(x.out, b...)
	}
	if more {
		return h.flush()
	}
	return nil
}

func (h *h1) end(c *http1.Chunked) error {
	if h.chunked {
		h.x.out = appendTrailers(h.x.out, c)
	}
	return h.flush()
}

func (h *h1) flush() error {
	if len(h.x.out) == 0 {
		return nil
	}
	h.held = false
	_, err := h.conn.Write(h.x.out)
	h.x.out = h.x.out[:0]
	return err
}

// abort resets the connection. Otherwise a body without a length would look complete.
func (h *h1) abort() {
	h.x.broken = true
	h.conn.Reset()
}
