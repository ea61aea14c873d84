package proxy

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/oserr"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

// A roundTrip is the state of one request on one worker connection.
type roundTrip struct {
	x         *exchange
	u         *upstream
	c         *workerConn
	timeout   time.Duration // the longest wait for data from the worker
	began     time.Time
	headerLen int   // the length of the response headers in x.upstreamBuf
	used      int   // the bytes of x.upstreamBuf consumed by the response
	left      int64 // the response body bytes that are still expected, if their number is known
	expecting bool  // the client is waiting for 100 Continue
	ajpState

	since time.Time // the start of the current wait for the worker; zero between two waits for the body
	// quiet is set if the worker has been silent for a poll interval. Reads then do not block, so that
	// the request is parked as soon as it has nothing to do.
	quiet bool
}

// sendRequest sends the request and reads the response headers into x.resp. If it fails, the caller
// must stop the pump and close the connection.
func (w *roundTrip) sendRequest() *attemptError {
	x, c, b := w.x, w.c, &w.x.body
	x.upstreamBufLen = 0
	expecting := x.body.expectsContinue()
	w.began = x.timing.now()
	var n int
	if b.isBuffered() {
		x.out = x.body.appendBuffered(x.out)
		var f *attemptError
		if n, f = w.writeAndAwait(x); f != nil {
			return f
		}
	} else {
		if c.Stale() {
			return w.notSent(wire.ErrStale)
		}
		if !expecting {
			x.out = x.body.appendBuffered(x.out)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 && !b.taken {
				return w.notSent(err)
			}
			return w.closedBeforeResponse(err, expecting)
		}
		if !expecting {
			b.start, b.taken = b.end, true
			x.pump.start(c)
		}
	}
	x.upstreamBufLen = n
	w.since, w.expecting = w.began, expecting
	return w.readResponse()
}

// writeAndAwait sends x.out, and reads the start of the response into a buffer from b. It returns 0
// and no error if the worker is silent for a poll interval.
//
// The request holds no I/O buffers while it waits. All requests therefore use the same few buffers in
// turn, which stay in the CPU's cache.
func (w *roundTrip) writeAndAwait(b wire.Buffers) (n int, f *attemptError) {
	x, size := w.x, len(w.x.out)
	var wrote int
	var err error
	for now := w.began; ; now = time.Now() {
		x.setUpstreamDeadline(w.c, now, w.began.Add(w.timeout))
		wrote, n, err = w.c.WriteReadIdle(x.out, b)
		// Try again if the deadline expired before anything was written, which can happen on a busy
		// host.
		if wrote > 0 || err != os.ErrDeadlineExceeded || x.p.isAborting() || now.Sub(w.began) > w.timeout {
			break
		}
	}
	if n > 0 {
		return n, nil
	}
	b.Take()
	switch sent := wrote == size; {
	case sent && errors.Is(err, os.ErrDeadlineExceeded):
		w.since, w.quiet = w.began, true
		return 0, nil
	case wrote == 0: // nothing was sent, for example because the connection was stale (wire.ErrStale)
		return 0, w.notSent(err)
	case sent && (err == io.EOF || err == io.ErrUnexpectedEOF) && closedBeforeArrival(w.c):
		return 0, w.notSent(errClosedBeforeResponse)
	}
	return 0, w.closedBeforeResponse(err, !x.body.present)
}

// notSent returns the error for a connection that closed before the worker received any of the
// request, which is therefore intact.
func (w *roundTrip) notSent(err error) *attemptError {
	f := w.closedBeforeResponse(err, true)
	if f.kind == failedClosed {
		f.kind, f.dial, f.unsent = failedDial, health.Broken, true
	}
	return f
}

// closedBeforeArrival reports whether the worker closed the connection before its kernel received
// any of this request. A FIN acknowledges everything that arrived before it, and the SYN counts as
// one byte. A RST proves nothing, because it looks the same if the worker has read the request.
func closedBeforeArrival(c *workerConn) bool {
	acked, ok := c.Acked()
	return ok && acked <= 1+c.Before
}

// closedWithUnreadData reports whether the worker closed the connection without reading all that
// was sent, in which case its kernel sends RST. With TLS, a close_notify alert can precede the RST.
func closedWithUnreadData(c *workerConn, err error) bool {
	if err == io.EOF && c.TLS() != nil {
		c.SetReadDeadline(time.Now().Add(minPollInterval))
		_, err = c.NetConn().Read(make([]byte, 1))
	}
	return oserr.Is(err, syscall.ECONNRESET)
}

// closedBeforeResponse returns the error for a connection that failed before any response byte.
func (w *roundTrip) closedBeforeResponse(err error, untouched bool) *attemptError {
	if w.x.clientGone() {
		return w.x.recordFailure(attemptError{kind: failedClientGone, err: err})
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return w.x.recordFailure(attemptError{kind: failedTimeout, err: errResponseTimeout})
	}
	unread := closedWithUnreadData(w.c, err)
	if err == io.EOF || err == errTruncated {
		err = errClosedBeforeResponse
	}
	return w.x.recordFailure(attemptError{kind: failedClosed, bodyIntact: untouched, unread: unread, err: err})
}

// setUpstreamDeadline sets the read deadline of c to the earliest of three times: the next poll,
// the deadline argument, and the expiry of max_request_time.
func (x *exchange) setUpstreamDeadline(c *workerConn, now, deadline time.Time) {
	if !x.timing.deadline.IsZero() && x.timing.deadline.Before(deadline) {
		deadline = x.timing.deadline
	}
	if left := deadline.Sub(now); left > maxPollInterval {
		c.Arm(now, minPollInterval, maxPollInterval)
	} else {
		left = max(left, time.Millisecond)
		c.Arm(now, left, left)
	}
}

// readInterval reads from the worker for at most one poll interval; see also roundTrip.quiet.
func (w *roundTrip) readInterval(to []byte, now, deadline time.Time) (int, error) {
	if w.quiet {
		return w.c.TryRead(to)
	}
	w.x.setUpstreamDeadline(w.c, now, deadline)
	return w.c.Read(to)
}

// readResponse reads until the headers of the final response have arrived, and forwards any 1xx
// responses.
func (w *roundTrip) readResponse() *attemptError {
	x, c := w.x, w.c
	for {
		x.resp.Reset()
		x.resp.Head = x.req.method == "HEAD"
		head, err := w.readHeaders()
		if err != nil {
			return w.classifyWaitError(err)
		}
		if x.timing.firstByte < 0 {
			x.timing.firstByte = time.Since(w.began)
		}
		r := &x.resp
		if r.Status >= 200 || r.Status == 101 {
			if r.Status == 101 {
				if err := x.validateUpgrade(); err != nil {
					return x.recordFailure(attemptError{kind: failedResponse, err: err})
				}
			}
			w.headerLen = head
			if kind, _ := r.Body(); kind == http1.ByLength || kind == http1.ByChunks {
				return w.awaitFirstBodyBytes()
			}
			return nil
		}
		switch {
		case r.Status != 100:
			if err := x.downstream.writeInformational(r, x.upstreamBuf); err != nil {
				return x.recordFailure(attemptError{kind: failedClientGone, err: err})
			}
		case w.expecting:
			if err := x.downstream.writeInformational(r, x.upstreamBuf); err != nil {
				return x.recordFailure(attemptError{kind: failedClientGone, err: err})
			}
			w.expecting = false
			x.pump.start(c)
		}
		x.upstreamBufLen = copy(x.upstreamBuf, x.upstreamBuf[head:x.upstreamBufLen])
		// Any number of 1xx responses can follow (RFC 9110, section 15.2). If a worker sends them
		// continuously, no read ever times out, so the client and the time limits are also checked
		// here.
		if time.Since(w.began) >= minPollInterval {
			w.since = time.Now()
			if err := w.checkProgress(); err != nil {
				return w.classifyWaitError(err)
			}
		}
	}
}

// awaitFirstBodyBytes briefly holds back the response headers until body bytes arrive, so that both
// are sent together. If the worker dies in between, the client has received nothing, and the
// request can still be retried. There is no wait during an upload, because a worker that rejects it
// may send only headers.
func (w *roundTrip) awaitFirstBodyBytes() *attemptError {
	x := w.x
	if x.upstreamBufLen > w.headerLen || x.upstreamBufLen == len(x.upstreamBuf) || x.pump.uploading() {
		return nil
	}
	n, err := w.readBriefly(x.upstreamBuf[x.upstreamBufLen:])
	x.upstreamBufLen += n
	if err != nil {
		return w.closedBeforeResponse(err, !x.body.present)
	}
	return nil
}

// readBriefly reads what the worker sends within firstBodyBytesWait. A timeout is not an error.
func (w *roundTrip) readBriefly(to []byte) (int, error) {
	now := time.Now()
	w.x.setUpstreamDeadline(w.c, now, now.Add(firstBodyBytesWait))
	n, err := w.c.Read(to)
	if n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		return n, nil
	}
	return 0, err
}

// readHeaders reads and parses one response header section, and returns its length.
func (w *roundTrip) readHeaders() (int, error) {
	x := w.x
	limits := http1.Limits{Line: w.u.maxHeaderBytes, Header: w.u.maxHeaderBytes}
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
				if x.upstreamBufLen >= w.u.maxHeaderBytes+bufferSize {
					return 0, errResponseHeadersTooLarge
				}
				x.growUpstreamBuf()
			}
		}
		deadline := w.since.Add(w.timeout)
		if w.expecting {
			deadline = w.began.Add(continueTimeout)
		}
		n, err := w.readInterval(x.upstreamBuf[x.upstreamBufLen:], time.Now(), deadline)
		w.quiet = false
		x.upstreamBufLen += n
		switch {
		case n > 0:
			w.since = time.Now()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		default:
			if err = w.checkProgress(); err == nil && x.upstreamBufLen == 0 && !w.expecting {
				err = w.tryParking()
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
func (w *roundTrip) checkProgress() error {
	x, now := w.x, time.Now()
	if m := &x.pump; m.conn != nil {
		if m.ended.Load() && m.clientErr != nil {
			return m.clientErr
		}
		if at := time.Unix(0, m.progress.Load()); at.After(w.since) {
			w.since = at
		}
	}
	err := w.checkAbort(now, w.since, w.timeout)
	if !w.expecting || now.Sub(w.began) < continueTimeout || err != nil && err != errResponseTimeout {
		return err
	}
	w.expecting, w.since = false, now
	if x.downstream.writeContinue() != nil {
		return errClientGone
	}
	x.pump.start(w.c)
	return nil
}

// classifyWaitError converts an error from waiting for the response headers into an attemptError.
// It returns nil if the request is parking.
func (w *roundTrip) classifyWaitError(err error) *attemptError {
	x := w.x
	f := attemptError{kind: failedResponse, err: err}
	switch {
	case err == errParking:
		return nil
	case x.pump.conn != nil && x.pump.ended.Load() && x.pump.clientErr != nil:
		f.kind, f.err = failedBody, x.pump.clientErr
		if f.err == errClientGone {
			f.kind = failedClientGone
		}
	case err == errClientGone:
		f.kind = failedClientGone
	case err == errResponseTimeout, err == errRequestTimeout:
		f.kind = failedTimeout
	case err == errAborted || x.upstreamBufLen > 0 || x.timing.firstByte >= 0: // no retry after an abort or once the worker has sent anything, even a 1xx response
	default:
		var bad *http1.Error
		if !errors.As(err, &bad) {
			return w.closedBeforeResponse(err, !x.body.present)
		}
	}
	return x.recordFailure(f)
}

// growUpstreamBuf doubles upstreamBuf to fit larger response headers.
func (x *exchange) growUpstreamBuf() {
	grown := make([]byte, 2*len(x.upstreamBuf))
	copy(grown, x.upstreamBuf[:x.upstreamBufLen])
	x.upstreamBuf = grown
}

// validateUpgrade returns an error unless the 101 response switches to the requested protocol.
func (x *exchange) validateUpgrade() error {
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
