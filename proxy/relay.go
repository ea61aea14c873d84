package proxy

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// bigBuffer is the buffer size for copying a long request or response body.
const bigBuffer = 64 << 10

var bigBuffers = sync.Pool{New: func() any { return new([bigBuffer]byte) }}

// relayResponse sends the response in x.resp to the client, flushing after each read from the
// worker. It reports whether the worker connection is reusable. k is nil for an HTTP worker.
//
// If the response fails partway, it aborts the client connection or stream. If the client has
// received nothing yet, it withdraws the response instead, and withdrawnError returns the error.
func (p *Proxy) relayResponse(x *exchange, w *roundTrip, k *ajpExchange) (reusable bool) {
	r := &x.resp
	kind, length := r.Body()
	said, none := int64(-1), false
	if k != nil && r.Status == 205 {
		kind = http1.NoBody // any body that the worker sends is discarded
	}
	switch {
	case kind == http1.ByLength:
		said = length
	case kind != http1.NoBody:
	case r.Status == 204: // a 204 never has a Content-Length, even for HEAD (RFC 9110, section 8.6)
		none = true
	case x.req.method == "HEAD", r.Status == 304:
		none = true
		if r.HasLength {
			said = r.Length
		}
	default: // any other response without a body is sent with Content-Length: 0
		said = 0
	}
	if x.body.present && !x.pump.sentAll() {
		x.client.closing, x.client.lingering = true, true // the worker responded before the upload was complete
	}
	if p.keepAliveDisabled(x.peer.Socket) {
		x.client.closing = true
	}
	x.result.status = r.Status
	w.used = w.headerLen
	if r.Status >= 400 && x.matched.ReplacesWorkerError(r.Status) {
		return p.replaceWorkerError(x, w, k)
	}
	if kind != http1.NoBody && kind != http1.ByLength && isEventStream(r, x.upstreamBuf) {
		x.beginStream()
	}
	if err := x.response.writeHeaders(x.response.rewrite(r, x.upstreamBuf, w.u), said, none); err != nil {
		return x.response.abort("client", err)
	}
	switch {
	case k != nil:
		k.expectBody(said, none || r.Status == 205)
	case kind == http1.ByChunks:
		x.chunks.Reset(w.u.maxHeaderBytes)
	default:
		w.left = length
	}
	return p.relayBody(x, w, k)
}

// relayBody relays the response body, or the remainder of it after the request was parked. It reports
// whether the worker connection is reusable.
func (p *Proxy) relayBody(x *exchange, w *roundTrip, k *ajpExchange) bool {
	if k != nil {
		return p.relayPackets(x, k)
	}
	switch kind, _ := x.resp.Body(); kind {
	case http1.ByLength:
		return p.relayFixedLength(x, w)
	case http1.ByChunks:
		return p.relayChunks(x, w)
	case http1.UntilClose:
		return p.relayUntilClose(x, w)
	}
	return x.response.complete(nil)
}

// withdrawnError returns the error of a response that abort withdrew, or nil.
func (x *exchange) withdrawnError() *attemptError {
	if x.result.status != 0 {
		return nil
	}
	return &x.errStorage
}

// logExcessBody warns, at most once a minute, that a worker sent more than its Content-Length. The
// client receives a truncated body, so the operator needs to find the application.
func (p *Proxy) logExcessBody(x *exchange, u *upstream) {
	if onceAMinute(&u.excessBodyLogged) {
		p.log.Warn("response exceeded its Content-Length and was truncated", "worker", x.result.worker, "context", x.result.context, "request", x.req.id)
	}
}

// relayFixedLength relays the remaining w.left bytes of a response body, and reports whether the worker
// connection is reusable.
func (p *Proxy) relayFixedLength(x *exchange, w *roundTrip) bool {
	first := int(min(w.left, int64(x.upstreamBufLen-w.headerLen)))
	w.used += first
	w.left -= int64(first)
	x.result.sent += int64(first)
	if x.upstreamBufLen > w.used {
		p.logExcessBody(x, w.u)
	}
	if err := w.writeAndSplice(x.upstreamBuf[w.headerLen:w.used]); err != nil {
		return x.response.abort("client", err)
	}
	if w.left == 0 {
		return x.response.complete(nil)
	}
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for w.left > 0 {
		if w.left >= minSplice && !w.quiet {
			n, ok, err := p.spliceResponse(x, w, min(w.left, maxSplice))
			if ok {
				w.left -= n
				if err != nil {
					return false
				}
				continue
			}
		}
		n, err := w.read(buf[:min(w.left, bigBuffer)], true)
		if err != nil {
			return x.response.abort(closerOf(err), err)
		}
		w.left -= int64(n)
		x.result.sent += int64(n)
		if err := x.response.write(buf[:n], true); err != nil {
			return x.response.abort("client", err)
		}
	}
	return x.response.complete(nil)
}

// read waits for data from the worker, and checks for timeouts and client disconnects meanwhile. It
// returns errTruncated at EOF. If mayPark is true, because the caller has no data buffered, it returns
// errParking instead of waiting longer than a poll interval.
func (w *roundTrip) read(to []byte, mayPark bool) (int, error) {
	x, now := w.x, time.Now()
	if w.since.IsZero() {
		w.since = now
	}
	for ; ; now = time.Now() {
		if x.timing.expired(now) {
			return 0, errRequestTimeout
		}
		if x.eventStreamMustClose() {
			return 0, errStreamClosed
		}
		n, err := w.readFromWorker(to, now)
		switch {
		case n > 0:
			// After a heartbeat, the next wait will probably be long too.
			w.since, w.quiet = time.Time{}, w.quiet && now.Sub(w.since) >= minPollInterval
			return n, nil
		case err == io.EOF:
			return 0, errTruncated
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		}
		w.quiet = false
		if err = w.checkBodyProgress(w.since); err == nil && mayPark {
			err = w.tryParking()
		}
		if err != nil {
			return 0, err
		}
	}
}

// checkBodyProgress runs after each poll interval without response body data. It returns an error
// if the wait should end.
func (w *roundTrip) checkBodyProgress(since time.Time) error {
	now, m := time.Now(), &w.x.pump
	if m.conn != nil && m.ended.Load() && m.clientErr != nil {
		if m.clientErr == errClientGone {
			return errClientGone
		}
		w.c.Resume() // a failed upload interrupted this read, but the response continues
	}
	return w.checkAbort(now, since, w.timeout)
}

// checkAbort returns the reason to stop waiting for the worker, or nil to keep waiting. The since
// argument is the time of the last progress.
func (w *roundTrip) checkAbort(now, since time.Time, timeout time.Duration) error {
	x := w.x
	switch {
	case x.p.isAborting():
		return errAborted
	case !x.pump.watchesClient() && x.downstream.disconnected():
		return errClientGone
	case x.timing.expired(now):
		return errRequestTimeout
	case now.Sub(since) >= timeout:
		return errResponseTimeout
	case w.c.Lost(w.u.hostTimeout):
		return errHostUnreachable
	}
	return nil
}

// closerOf returns the party that err is attributed to in the access log.
func closerOf(err error) string {
	switch err {
	case errClientGone:
		return "client"
	case errAborted, errRequestTimeout:
		return "quorate"
	}
	return "worker"
}

// relayChunks relays a chunked body. The data of each read is forwarded as one chunk.
func (p *Proxy) relayChunks(x *exchange, w *roundTrip) bool {
	chunks := &x.chunks
	for {
		wrote, took, done, err := chunks.Decode(x.upstreamBuf[w.used:w.used], x.upstreamBuf[w.used:x.upstreamBufLen])
		if err != nil {
			return x.response.abort("worker", err)
		}
		x.result.sent += int64(wrote)
		piece := x.upstreamBuf[w.used : w.used+wrote]
		w.used += took
		if err := x.response.write(piece, !done); err != nil {
			return x.response.abort("client", err)
		}
		if done {
			return x.response.complete(chunks)
		}
		if w.used != x.upstreamBufLen {
			continue
		}
		x.upstreamBufLen, w.used = 0, 0
		n, failed := w.read(x.upstreamBuf, true)
		if failed != nil {
			return x.response.abort(closerOf(failed), failed)
		}
		x.upstreamBufLen = n
	}
}

// relayUntilClose relays a body that is delimited by closing the connection.
func (p *Proxy) relayUntilClose(x *exchange, w *roundTrip) bool {
	x.result.sent += int64(x.upstreamBufLen - w.headerLen)
	if err := x.response.write(x.upstreamBuf[w.headerLen:x.upstreamBufLen], true); err != nil {
		return x.response.abort("client", err)
	}
	for {
		n, err := w.read(x.upstreamBuf, true)
		if err == errTruncated { // EOF is the normal end of this kind of body (with TLS, after close_notify)
			x.response.complete(nil)
			return false
		}
		if err != nil {
			return x.response.abort(closerOf(err), err)
		}
		x.result.sent += int64(n)
		if err := x.response.write(x.upstreamBuf[:n], true); err != nil {
			return x.response.abort("client", err)
		}
	}
}

// readFromWorker is readInterval for the response body. If the worker
// pauses, it first sends the output that compression holds back.
func (w *roundTrip) readFromWorker(to []byte, now time.Time) (int, error) {
	x, c := w.x, w.c
	if due := x.response.compression.FlushAt(); !due.IsZero() {
		if now.Before(due) {
			x.setUpstreamDeadline(c, now, due)
			if n, err := c.Read(to); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
				return n, err
			}
		}
		if x.response.compression.Flush() != nil {
			return 0, errClientGone
		}
		now = time.Now()
	}
	return w.readInterval(to, now, w.since.Add(w.timeout))
}
