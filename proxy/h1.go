package proxy

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/internal/tunnel"
	"github.com/quorate/quorate/proxy/wire"
)

// h1 implements downstream for an HTTP/1 connection.
type h1 struct {
	x               *exchange
	client          *clientConn
	conn            *wire.Conn
	chunked         bool // the response uses chunked encoding
	noBody          bool // the response has no body
	headersBuffered bool // the response headers are still buffered
	http10          bool // the client uses HTTP/1.0
	stopped         atomic.Bool
}

func (h *h1) protocol() string {
	if h.http10 {
		return "HTTP/1.0"
	}
	return "HTTP/1.1"
}

func (h *h1) multiplexed() bool         { return false }
func (h *h1) bufferedBody() (int, bool) { return 0, false }

// afterResume serves the connection's next request.
func (h *h1) afterResume() {
	if c := h.client; c.afterRequest(h.x) {
		c.serve(false)
	}
}

func (h *h1) readBody(to []byte) (int, error) {
	if h.x.body.polling {
		return h.pollBody(to)
	}
	h.conn.SetReadDeadline(h.x.body.waitDeadline)
	n, err := h.conn.Read(to)
	if n > 0 {
		return n, nil
	}
	return 0, h.classifyReadError(err)
}

// pollBody is like readBody, but returns errNoBytes after one poll interval so that the caller can
// also check the worker.
func (h *h1) pollBody(to []byte) (int, error) {
	now, until := time.Now(), h.x.body.waitDeadline
	if until.IsZero() || until.Sub(now) > maxPollInterval {
		h.conn.Arm(now, minPollInterval, maxPollInterval)
	} else {
		h.conn.SetReadDeadline(until)
	}
	n, err := h.conn.Read(to)
	switch {
	case n > 0:
		return n, nil
	case errors.Is(err, os.ErrDeadlineExceeded) && !h.stopped.Load():
		if until.IsZero() || time.Now().Before(until) {
			return 0, errNoBytes
		}
	}
	return 0, h.classifyReadError(err)
}

// classifyReadError converts a read error into one of the request body errors.
func (h *h1) classifyReadError(err error) error {
	switch {
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return errClientGone
	case h.stopped.Load():
		return errBodyNotNeeded
	}
	return errBodyTimeout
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

// disconnected cannot tell a client that has left from one that has closed only its sending side,
// because both send FIN. Timeouts.HalfClosed decides how long to assume that the client still reads.
func (h *h1) disconnected() bool {
	if !h.conn.Gone() {
		return false
	}
	x, limit := h.x, h.x.tuning.Timeouts.HalfClosed
	if limit <= 0 || h.conn.Broken() {
		return true
	}
	if x.client.halfClosedSince.IsZero() || x.client.halfClosedSent != x.result.sent {
		x.client.halfClosedSince = time.Now()
		x.client.halfClosedSent = x.result.sent
	}
	return time.Since(x.client.halfClosedSince) >= limit
}

func (h *h1) source() parking.Source { return h.conn }

func (h *h1) spliceConn() *wire.Conn {
	if h.conn.TLS() != nil {
		return nil
	}
	return h.conn
}

func (h *h1) writeContinue() error {
	h.x.out = append(h.x.out[:0], "HTTP/1.1 100 Continue\r\n\r\n"...)
	return h.flush()
}

func (h *h1) writeInformational(r *http1.Response, b []byte) error {
	if h.http10 {
		return nil
	}
	out := http1.AppendStatusLine(h.x.out[:0], r, b)
	out, _ = http1.AppendAnswerFields(out, r, b)
	h.x.out = append(out, "\r\n"...)
	return h.flush()
}

func (h *h1) WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error {
	x := h.x
	h.noBody = none
	h.chunked = !none && length < 0 && !h.http10
	if length < 0 && !none && h.http10 {
		x.client.closing = true // HTTP/1.0 has no chunked encoding, so closing the connection ends the body
	}
	x.response.dropCDNLifetimes(r, b)
	out := http1.AppendStatusLine(x.out[:0], r, b)
	out, dated := http1.AppendAnswerFields(out, r, b)
	if !dated {
		out = http1.AppendField(out, "Date", dateNow())
	}
	if x.response.addsCookies() {
		out = x.response.appendOwnFields(out, r, b)
	}
	switch {
	case h.chunked:
		out = append(out, "Transfer-Encoding: chunked\r\n"...)
		out, _ = appendTrailerHeader(out, r.Fields, b)
	case length >= 0:
		out = http1.AppendLength(out, length)
	}
	if r.Status == 426 && r.Upgrade.Len() > 0 && !h.http10 { // 426 must name the protocol (RFC 9110, section 15.5.22)
		out = append(out, "Connection: Upgrade\r\nUpgrade: "...)
		out = append(append(out, r.Upgrade.Of(b)...), "\r\n"...)
	}
	switch {
	case x.client.closing:
		out = append(out, "Connection: close\r\n"...)
	case h.http10:
		out = append(out, "Connection: keep-alive\r\n"...)
	}
	x.out = append(out, "\r\n"...)
	x.response.recordHeaders(r, b, length)
	h.headersBuffered = true
	return nil
}

func (h *h1) switchProtocols(r *http1.Response, b []byte) (tunnel.End, wire.Socket) {
	x := h.x
	x.result.status = 101
	out := http1.AppendStatusLine(x.out[:0], r, b)
	out, _ = http1.AppendAnswerFields(out, r, b)
	out = append(out, "Connection: Upgrade\r\nUpgrade: "...)
	x.out = append(append(out, r.Upgrade.Of(b)...), "\r\n\r\n"...)
	x.response.recordHeaders(r, b, -1)
	return h.conn, h.conn.Socket()
}

func (h *h1) withdraw() bool {
	if h.headersBuffered {
		h.x.out = h.x.out[:0]
	}
	return h.headersBuffered
}

func (h *h1) WriteBody(b []byte, more bool) error {
	x := h.x
	switch {
	case h.noBody || len(b) == 0:
	case h.chunked:
		x.out = http1.AppendChunkHead(x.out, len(b))
		x.out = append(x.out, b...)
		x.out = append(x.out, "\r\n"...)
	case len(x.out) == 0:
		return h.send(b)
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
	h.x.client.moreFollows = h.lastRequest() && !h.x.body.present // the client sends nothing more, so the FIN is next
	return h.flush()
}

// lastRequest reports whether the client has declared that it sends no further request.
func (h *h1) lastRequest() bool { return h.x.req.Close || (h.http10 && !h.x.req.KeepAlive) }

func (h *h1) flush() error {
	if len(h.x.out) == 0 {
		return nil
	}
	err := h.send(h.x.out)
	h.x.out = h.x.out[:0]
	return err
}

func (h *h1) send(b []byte) (err error) {
	if h.x.client.moreFollows {
		_, err = h.conn.WriteMore(b)
	} else {
		_, err = h.conn.Write(b)
	}
	h.x.client.moreFollows, h.headersBuffered = false, false
	return err
}

// abort resets the connection, because a normal close would make a body without a length look
// complete.
func (h *h1) abort() {
	h.x.client.broken = true
	h.conn.Reset()
}
