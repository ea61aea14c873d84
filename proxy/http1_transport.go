package proxy

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

var http1Protocol = protocol{open: openHTTP1, canUpgrade: true}

// An http1Transport implements transport for HTTP/1.1. A body that does not fit the buffer is sent by
// the bodyPump.
type http1Transport struct {
	*roundTrip
	used      int           // the bytes of x.upstreamBuf consumed by the response
	expecting bool          // the client is waiting for 100 Continue
	chunks    http1.Chunked // decodes a chunked response
}

func openHTTP1(w *roundTrip) transport {
	t := &w.x.http1
	t.roundTrip = w
	t.used = 0
	t.expecting = false
	return t
}

func (t *http1Transport) suspend() { t.headerLen, t.used = 0, 0 }
func (t *http1Transport) close()   {}

// Take and Give implement wire.Buffers for the start of the response.
func (t *http1Transport) Take() []byte {
	t.x.prefetch()
	t.x.acquireBuffers()
	return t.x.upstreamBuf
}

func (t *http1Transport) Give() { t.x.releaseBuffers() }

func (t *http1Transport) prepareRequest() *attemptError {
	x, lines := t.x, 0
	if x.out, lines = t.appendRequest(x.out[:0]); x.tuning.Limits.exceedsHeaders(lines) {
		return t.fail(attemptError{kind: failedLimit, err: errManyFields})
	}
	return nil
}

// appendRequest appends the request headers for an HTTP worker, and also returns the number of
// header lines. It writes the request line, Host, the forwarded client headers, and then the
// generated ones: framing, Connection, TE, Expect, the forwarding headers and the request ID. The
// client's own framing headers are never forwarded, which prevents request smuggling.
func (w *roundTrip) appendRequest(to []byte) ([]byte, int) {
	x := w.x
	u, c := w.u, w.c
	d := &x.attempt.decision
	r, in := &x.req, x.req.buf
	b := &x.body
	target, stripped := upstreamTarget(x, d)
	to = append(to, x.req.method...)
	to = append(to, ' ')
	to = append(to, target...)
	to = append(to, " HTTP/1.1\r\n"...)
	first := len(to)
	to = http1.AppendField(to, "Host", x.hostFor(u))
	lines := 1

	var same http1.Copier
	for i := range r.Fields {
		if f := &r.Fields[i]; x.shouldForward(f, d.Strip) {
			lines++
			to = same.Add(to, in, f)
		}
	}
	to = same.End(to, in)
	generated := len(to)
	for _, line := range stripped {
		to = http1.AppendField(to, "Cookie", []byte(line))
		lines++
	}
	if t := x.peer.TLS; t != nil && t.HeaderLines > 0 && x.peerIsClient() {
		to = append(to, t.Headers...)
		lines += t.HeaderLines
	}

	switch {
	case b.present && b.complete && !hasTrailers(&b.chunks):
		to = http1.AppendLength(to, int64(b.end-b.start))
		lines++
	case b.chunked:
		to = append(to, "Transfer-Encoding: chunked\r\n"...)
		var announced int
		to, announced = appendTrailerHeader(to, r.Fields, in)
		lines += 1 + announced
	case b.present, r.HasLength:
		to = http1.AppendLength(to, max(0, r.Length))
		lines++
	}
	switch {
	case x.upgrade != "":
		to = append(to, "Connection: Upgrade\r\nUpgrade: "...)
		to = append(append(to, x.upgrade...), "\r\n"...)
		lines += 2
	case c != nil && c.Exchanges == 0 && x.tuning.allowsMoreHeadersThan(lines+maxLinesAfterConnection):
		// Keep-alive is the default, but requesting it explicitly makes Tomcat report its
		// keep-alive timeout.
		to = append(to, "Connection: keep-alive\r\n"...)
		lines++
	}
	if r.TrailersOK && x.upgrade == "" { // TE is hop-by-hop (RFC 9110, section 10.1.4)
		to = append(to, "Connection: TE\r\nTE: trailers\r\n"...)
		lines += 2
	}
	if x.body.expectsContinue() {
		to = append(to, "Expect: 100-continue\r\n"...)
		lines++
	}
	if x.p.clusterName() != "" {
		to = append(x.appendPassed(append(to, loopdetect.Passed+": "...), d), "\r\n"...)
		lines++
	}
	if x.tuning.upstream.XForwarded {
		to, lines = x.origin.AppendXForwarded(to, x.p.cfg.Name, lines)
	}
	if x.tuning.upstream.Forwarded || x.origin.ForwardedWrong() {
		to = x.origin.AppendForwarded(to)
		lines++
	}
	to = http1.AppendField(to, "X-Request-Id", x.req.id)
	lines++
	if x.trace.Enabled() {
		to = append(x.trace.AppendParent(append(to, "traceparent: "...), x.attempt.logged().Span), "\r\n"...)
		lines++
	}
	if changes := x.matched.Request; len(changes) > 0 {
		if !changes.Alters(r.Fields, in) {
			first = generated // the earlier lines stay unchanged, so they need no scan
		}
		v := x.templateValues()
		to, lines = changes.Request(to, first, lines, &v)
	}
	return append(to, "\r\n"...), lines
}

// allowsMoreHeadersThan reports whether a request with n header lines stays below the limit.
func (t *Tuning) allowsMoreHeadersThan(n int) bool {
	return t.Limits.Headers == 0 || n < t.Limits.Headers
}

// maxLinesAfterConnection is the number of header lines that appendRequest can add after the
// Connection header: two for TE, five X-Forwarded headers, and one each for Expect, Forwarded,
// X-Request-Id, traceparent and loopdetect.Passed.
const maxLinesAfterConnection = 12

func (t *http1Transport) sendRequest() *attemptError {
	x, c := t.x, t.c
	b := &x.body
	x.upstreamBufLen = 0
	expecting := x.body.expectsContinue()
	t.begin()
	var n int
	if b.isBuffered() {
		x.out = x.body.appendBuffered(x.out)
		var f *attemptError
		if n, f = t.writeAndAwait(t); f != nil {
			return f
		}
	} else {
		if c.Stale() {
			return t.notSent(wire.ErrStale)
		}
		if !expecting {
			x.out = x.body.appendBuffered(x.out)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 && !b.taken {
				return t.notSent(err)
			}
			return t.closedBeforeResponse(err, expecting)
		}
		if !expecting {
			b.start, b.taken = b.end, true
			x.pump.start(c)
		}
	}
	x.upstreamBufLen = n
	t.since, t.expecting = t.began, expecting
	return t.readResponse()
}

func (t *http1Transport) readResponse() *attemptError {
	x, c := t.x, t.c
	for {
		x.resp.Reset()
		x.resp.Head = x.req.method == "HEAD"
		head, err := t.readHeaders()
		if err != nil {
			return t.classifyWaitError(err)
		}
		if x.timing.firstByte < 0 {
			x.timing.firstByte = time.Since(t.began)
		}
		r := &x.resp
		if r.Status >= 200 || r.Status == 101 {
			if r.Status == 101 {
				if err := t.validateUpgrade(); err != nil {
					return t.fail(attemptError{kind: failedResponse, err: err})
				}
			}
			t.headerLen, t.used = head, head
			if kind, _ := r.Body(); kind == http1.ByLength || kind == http1.ByChunks {
				return t.awaitFirstBodyBytes()
			}
			return nil
		}
		if r.Status != 100 || t.expecting {
			if err := x.downstream.writeInformational(r, x.upstreamBuf); err != nil {
				return t.fail(attemptError{kind: failedClientGone, err: err})
			}
		}
		if r.Status == 100 && t.expecting {
			t.expecting = false
			x.pump.start(c)
		}
		x.upstreamBufLen = copy(x.upstreamBuf, x.upstreamBuf[head:x.upstreamBufLen])
		// Any number of 1xx responses can follow (RFC 9110, section 15.2). If a worker sends them
		// continuously, no read ever times out, so the client and the time limits are also checked
		// here.
		if time.Since(t.began) >= minPollInterval {
			t.since = time.Now()
			if err := t.checkProgress(); err != nil {
				return t.classifyWaitError(err)
			}
		}
	}
}

// awaitFirstBodyBytes briefly holds back the response headers until body bytes arrive, so that both
// are sent together. If the worker dies in between, the client has received nothing, and the
// request can still be retried. There is no wait during an upload, because a worker that rejects it
// may send only headers.
func (t *http1Transport) awaitFirstBodyBytes() *attemptError {
	x := t.x
	if x.upstreamBufLen > t.headerLen || x.upstreamBufLen == len(x.upstreamBuf) || x.pump.uploading() {
		return nil
	}
	n, err := t.readBriefly(x.upstreamBuf[x.upstreamBufLen:])
	x.upstreamBufLen += n
	if err != nil {
		return t.closedBeforeResponse(err, !x.body.present)
	}
	return nil
}

// readHeaders reads and parses one response header section, and returns its length.
func (t *http1Transport) readHeaders() (int, error) {
	x := t.x
	limits := http1.Limits{Line: t.u.maxHeaderBytes, Header: t.u.maxHeaderBytes}
	for {
		if x.upstreamBufLen > 0 {
			head, err := x.resp.Parse(x.upstreamBuf[:x.upstreamBufLen], limits)
			if err != nil {
				return 0, err
			}
			if head > 0 {
				return head, nil
			}
			if x.upstreamBufLen == len(x.upstreamBuf) {
				if x.upstreamBufLen >= t.u.maxHeaderBytes+bufferSize {
					return 0, errResponseHeadersTooLarge
				}
				x.upstreamBuf = slices.Concat(x.upstreamBuf, make([]byte, len(x.upstreamBuf)))
			}
		}
		deadline := t.since.Add(t.timeout)
		if t.expecting {
			deadline = t.began.Add(continueTimeout)
		}
		n, err := t.readInterval(x.upstreamBuf[x.upstreamBufLen:], time.Now(), deadline)
		t.quiet = false
		x.upstreamBufLen += n
		switch {
		case n > 0:
			t.since = time.Now()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		default:
			if err = t.checkProgress(); err == nil && x.upstreamBufLen == 0 && !t.expecting {
				err = t.tryParking()
			}
			if err != nil {
				return 0, err
			}
		}
	}
}

// checkProgress runs after each poll interval without data from the worker. It returns an error if
// the client has disconnected, the upload has failed or a timeout has expired. After
// continueTimeout it sends 100 Continue on the worker's behalf and starts the upload.
func (t *http1Transport) checkProgress() error {
	x, now := t.x, time.Now()
	if m := &x.pump; m.conn != nil {
		if m.ended.Load() && m.clientErr != nil {
			return m.clientErr
		}
		if at := time.Unix(0, m.progress.Load()); at.After(t.since) {
			t.since = at
		}
	}
	err := t.checkAbort(now, t.since, t.timeout)
	if !t.expecting || now.Sub(t.began) < continueTimeout {
		return err
	}
	if err != nil && err != errResponseTimeout {
		return err
	}
	t.expecting, t.since = false, now
	if x.downstream.writeContinue() != nil {
		return errClientGone
	}
	x.pump.start(t.c)
	return nil
}

// validateUpgrade returns an error unless the 101 response switches to the requested protocol.
func (t *http1Transport) validateUpgrade() error {
	x := t.x
	switch to := bytesconv.UnsafeString(x.resp.Upgrade.Of(x.upstreamBuf)); {
	case x.upgrade == "":
		return errors.New("status 101 for a request without an Upgrade header")
	case !x.resp.ConnUpgrade:
		return errors.New("status 101 without Connection: Upgrade")
	case to == "":
		return errors.New("status 101 with a missing or conflicting Upgrade header")
	case !strings.EqualFold(to, x.upgrade):
		return errors.New("status 101 with an Upgrade header that does not match the request")
	}
	return nil
}

func (t *http1Transport) finish(complete bool) (reusable bool, keepAlive int) {
	x, r := t.x, &t.x.resp
	sentAll := x.pump.stop()
	isPersistent := !r.Close && (r.Minor > 0 || r.KeepAlive)
	if !sentAll || !complete {
		return false, r.KeepAliveTimeout
	}
	return isPersistent && x.upstreamBufLen == t.used, r.KeepAliveTimeout
}
