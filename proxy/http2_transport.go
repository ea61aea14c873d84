package proxy

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/internal/h2pool"
	"github.com/quorate/quorate/proxy/internal/parking"
)

var http2Protocol = protocol{open: openHTTP2}

var errRequestRejected = errors.New("the worker responded to the request with an HTTP/2 connection error")

// An http2Transport implements transport for one stream. Its connection belongs to an h2pool.Pool, so
// roundTrip.c is nil.
type http2Transport struct {
	*roundTrip
	conn     *h2pool.Conn // holds a reservation, once prepareRequest has succeeded
	stream   *http2.Stream
	block    []byte // the encoded request headers
	trailers http1.Chunked
	started  bool // relayBody has passed the response headers on
	call     grpcCall
}

func openHTTP2(w *roundTrip) transport {
	t := w.x.http2
	t.started = false
	t.roundTrip = w
	t.stream = nil
	t.call = grpcCall{}
	return t
}

func (t *http2Transport) input() (parking.Source, bool) { return t.stream, false }
func (t *http2Transport) suspend()                      {}

// Interrupt and Resume implement uploadTarget.
func (t *http2Transport) Interrupt() { t.stream.Interrupt() }
func (t *http2Transport) Resume()    { t.stream.Resume() }

func (t *http2Transport) close() {
	if t.call.active {
		t.closeCall()
	}
	if t.stream != nil {
		t.stream.Release(t.call.shared)
	}
	if t.conn != nil {
		if t.x.req.Login {
			t.conn.Retire() // the worker could attribute later requests to this user; see conn_auth.go
		}
		t.conn.Release()
	}
	t.conn = nil
	t.stream = nil
	t.block = nil
}

// prepareRequest also reserves the connection. Only ordinary gRPC calls share one, because servers respond to
// many unusual requests by closing the whole connection.
func (t *http2Transport) prepareRequest() (f *attemptError) {
	x := t.x
	if x.grpc {
		if f = t.prepareCall(); f != nil {
			return f
		}
	}
	var lines int
	x.out, lines = t.appendRequest(x.out[:0])
	if x.tuning.Limits.exceedsHeaders(lines) {
		return t.fail(attemptError{kind: failedLimit, err: errManyFields})
	}
	want := h2pool.Criteria{New: t.isResent()}
	if x.grpc && !want.New && t.mayShareConn() {
		want.HeaderListSize, want.Shared = grpcwire.InspectRequest(x.out)
		t.call.shared = want.Shared
	}
	if t.conn, f = x.attempt.reserveConn(t.u, want); f != nil {
		return f
	}
	if t.call.deadline > 0 {
		x.out = grpcwire.ShortenTimeout(x.out, time.Since(x.timing.start))
	}
	t.block = http2.AppendRequest(x.upstreamBuf[:0], x.out, t.u.config.Type, !x.grpc || !x.body.chunked)
	x.out, x.body.isCall = x.out[:0], x.grpc
	return nil
}

// isResent reports whether a connection has already failed under the request. It then gets a new one for itself,
// where it can be neither the victim of another request nor harm one.
func (t *http2Transport) isResent() bool { return t.x.attempt.closed > 0 || t.x.attempt.repeated }

func (t *http2Transport) sendRequest() *attemptError {
	x, b := t.x, &t.x.body
	t.begin()
	if t.stream, t.since = t.conn.Open(t.block, !b.present), t.began; t.stream == nil {
		return t.classifyError(http2.ErrRefused)
	}
	if b.isBuffered() && !hasTrailers(&b.chunks) {
		// Any other error also ends the wait for the response, unless that has arrived.
		if t.stream.Send(nil, b.decoded(), b.present, t.timeout) == os.ErrDeadlineExceeded {
			return t.classifyError(errResponseTimeout)
		}
		return t.readResponse()
	}
	if b.expectsContinue() && !b.continueSent {
		if b.continueSent = true; x.downstream.writeContinue() != nil {
			return t.classifyError(errClientGone)
		}
	}
	x.pump.start(t)
	return t.readResponse()
}

// sendBody runs on the goroutine of the bodyPump. The body stays in the request's buffer for as long as it
// fits, so that a refused request can be retried. It needs no timeout, because the wait for the response has one.
func (t *http2Transport) sendBody(m *bodyPump) (fault, failed error) {
	b, isCall := &t.x.body, t.x.grpc
	for data := b.decoded(); fault == nil; data, fault = b.readAndKeep() {
		end := b.complete && (!b.taken || b.start == b.end)
		m.finalWrite.Store(end)
		if isCall {
			t.call.scanRequest(data, end)
		}
		trailers := end && hasTrailers(&b.chunks)
		if failed = t.stream.Send(nil, data, end && !trailers, 0); failed == nil && trailers {
			failed = t.stream.Send(appendH2Trailers(nil, t.stream, &b.chunks, http1.TrailerAllowed), nil, true, 0)
		}
		if m.progress.Store(time.Now().UnixNano()); failed != nil || end {
			return nil, failed
		}
	}
	return fault, nil
}

func (t *http2Transport) readResponse() *attemptError {
	x := t.x
	for {
		heads, err := t.stream.TakeHeaders(x.upstreamBuf[:0])
		if x.upstreamBuf = heads[:cap(heads)]; err == nil && len(heads) == 0 {
			err = t.await()
		}
		if err != nil {
			return t.classifyError(err)
		}
		for len(heads) > 0 {
			x.resp.Reset()
			x.resp.Head = x.req.method == "HEAD"
			n, bad := x.resp.Parse(heads, http1.Limits{})
			if x.timing.firstByte < 0 {
				x.timing.firstByte = time.Since(t.began)
			}
			switch {
			case bad != nil || n == 0:
				return t.classifyError(http2.ErrMalformed)
			case x.resp.Status >= 200:
				if t.mayHaveUnreadBody() {
					t.conn.Retire()
				}
				if x.grpc && isGRPCResponse(&x.resp, heads) {
					t.startCall()
				}
				return nil
			case x.resp.Status != 100 && x.downstream.writeInformational(&x.resp, heads) != nil:
				return t.classifyError(errClientGone)
			}
			heads = heads[:copy(heads, heads[n:])]
			t.since = time.Now()
			if err := t.checkProgress(); err != nil { // 1xx responses can follow without a pause
				return t.classifyError(err)
			}
		}
	}
}

// mayHaveUnreadBody reports whether the worker may have responded before it received the request body. It can then
// hold the rest against the connection, and Tomcat sometimes closes the connection when the rest arrives, which
// would fail the next user's request. A body that has been sent can still be on its way. That is likely if it was
// too long to be sent with the headers, or if the worker has rejected the request.
func (t *http2Transport) mayHaveUnreadBody() bool {
	x := t.x
	switch {
	case !x.body.present:
		return false
	case !x.pump.sentAll():
		return true
	}
	streamed := x.pump.conn != nil && !x.grpc // for a gRPC call, a streamed body is normal
	return streamed || x.resp.Status >= 400
}

// classifyError converts an error before the response headers into an attemptError.
func (t *http2Transport) classifyError(err error) *attemptError {
	x := t.x
	f := attemptError{kind: failedResponse, err: err}
	_, isReset := err.(http2.ResetError)
	goAwayCode := t.conn.ServerState().GoAwayCode
	streamNeedsHTTP1 := err == http2.ResetError(http2.HTTP11Required)
	connNeedsHTTP1 := err == http2.ErrRefused && goAwayCode == http2.HTTP11Required
	needsHTTP1 := !x.grpc && (streamNeedsHTTP1 || connNeedsHTTP1)
	connFailed := err == http2.ErrRefused && goAwayCode != http2.NoError
	switch {
	case connFailed && !needsHTTP1 && t.isResent():
		f.err = errRequestRejected // it was alone on the connection, so other workers would reject it too
	case (err == http2.ErrRefused || needsHTTP1) && x.timing.firstByte < 0:
		x.attempt.needsHTTP1 = needsHTTP1
		x.pump.stop()
		if !x.body.present || !x.body.taken {
			f.kind = failedDial
			f.bodyIntact = true
			f.unsent = true
		}
	case err == errStreamClosed:
		f.kind = failedDial
	case (err == errClientGone || err == http2.ResetError(http2.Cancel)) && t.missedDeadline():
		f.kind, f.err = failedTimeout, errResponseTimeout
	case t.forwardCancellation(err):
		f.kind = failedClientGone
	case !isReset && err != http2.ErrMalformed:
		return t.classifyWaitError(err)
	}
	return t.fail(f)
}

// await waits for the next event of the stream. It returns errParking if a poll interval passes without one.
func (t *http2Transport) await() error {
	x, now := t.x, time.Now()
	if t.since.IsZero() {
		t.since = now
	}
	if err := t.checkInterrupts(now); err != nil {
		return err
	}
	flushAt := x.response.holdsBackUntil()
	until := parking.Earliest(parking.Earliest(now.Add(minPollInterval), t.since.Add(t.timeout)), parking.Earliest(x.timing.deadline, flushAt))
	switch {
	case (!t.quiet || !flushAt.IsZero()) && t.stream.Wait(until):
		return nil
	case !flushAt.IsZero() && x.response.stopHoldingBack() != nil:
		return errClientGone
	case !flushAt.IsZero():
		return nil
	}
	t.quiet = false
	if x.grpc {
		t.detectStream(true)
	} else {
		t.establishStream() // a call's spans wait for its status
	}
	if err := t.checkProgress(); err != nil {
		return err
	}
	return t.tryParking()
}

// checkInterrupts returns the reason to stop waiting that applies even if the worker keeps sending.
func (t *http2Transport) checkInterrupts(now time.Time) error {
	switch m := &t.x.pump; {
	case m.conn != nil && m.ended.Load() && m.clientErr != nil:
		return m.clientErr
	case t.x.timing.expired(now):
		return errRequestTimeout
	case t.eventStreamMustClose(), t.callMustClose():
		return errStreamClosed
	}
	return nil
}

func (t *http2Transport) checkProgress() error {
	now := time.Now()
	if at := time.Unix(0, t.x.pump.progress.Load()); t.x.pump.conn != nil && at.After(t.since) {
		t.since = at
	}
	if err := t.checkInterrupts(now); err != nil {
		return err
	}
	return t.checkAbort(now, t.since, t.timeout)
}

// framing omits the length of a response with trailers, because HTTP/1.1 cannot carry both.
func (t *http2Transport) framing() (http1.Body, int64) {
	r := &t.x.resp
	kind, length := r.Body()
	announcesTrailers := kind == http1.ByLength && len(http1.AppendTrailerNames(nil, r.Fields, t.x.upstreamBuf)) > 0
	if kind == http1.UntilClose || announcesTrailers || t.isCall() {
		return http1.ByChunks, -1
	}
	return kind, length
}

func (t *http2Transport) expectBody(length int64, none bool) {
	if t.left, t.since = length, (time.Time{}); none {
		t.left = 0
	}
}

func (t *http2Transport) relayBody() bool {
	x := t.x
	for {
		n, err := t.stream.TakeBody(x.upstreamBuf)
		data, end := x.upstreamBuf[:n], err == io.EOF
		if t.left >= 0 {
			if int64(n) > t.left {
				return t.truncateBody(data[:t.left])
			}
			t.left -= int64(n)
			if end && t.left > 0 {
				return t.abortBody(errShortBody)
			}
		}
		if err != nil && !end {
			return t.abortBody(err)
		}
		if n > 0 {
			t.quiet = t.quiet && time.Since(t.since) >= minPollInterval
			t.since = time.Time{}
			t.started = true
		}
		if t.writeBody(data, end) != nil {
			return x.response.abort("client", errClientGone)
		}
		if n > 0 && !end && !x.grpc {
			t.establishStream() // a busy stream never waits long enough for await to do it
		}
		switch {
		case end:
			return t.complete(t.stream.Trailers)
		case n > 0 && t.call.active:
			t.detectStream(false)
			t.quiet = t.quiet && t.call.serverStreams // otherwise wait for the trailers, or a late result looks like a stream
			fallthrough
		case n > 0:
			err = t.checkInterrupts(x.timing.now())
		case t.started:
			err = t.await()
		default:
			err = t.sendHeaders()
		}
		if err != nil {
			return t.abortBody(err)
		}
	}
}

// writeBody passes the next part of the response body on.
func (t *http2Transport) writeBody(data []byte, end bool) error {
	write := func(b []byte) error {
		t.x.result.sent += int64(len(b))
		return t.x.response.write(b, !end)
	}
	switch {
	case t.call.active && (len(data) > 0 || end):
		return t.forwardMessages(data, end, write)
	case len(data) > 0:
		return write(data)
	}
	return nil
}

// truncateBody ends a response whose body is longer than announced, as with HTTP/1.1. last is the part that fits.
func (t *http2Transport) truncateBody(last []byte) bool {
	t.logExcessBody()
	if t.writeBody(last, true) != nil {
		return t.x.response.abort("client", errClientGone)
	}
	t.complete(nil)
	return false
}

// sendHeaders passes the response headers on, unless the body follows shortly; see awaitFirstBodyBytes.
func (t *http2Transport) sendHeaders() error {
	if t.since.IsZero() {
		t.since = time.Now()
	}
	if !t.x.grpc && t.stream.Wait(t.since.Add(firstBodyBytesWait)) {
		return t.checkInterrupts(time.Now())
	}
	if t.started = true; t.x.response.write(nil, true) != nil {
		return errClientGone
	}
	return nil
}

// complete ends the response with a last chunk and trailers in HTTP/1.1 format, which can be empty.
func (t *http2Transport) complete(section []byte) bool {
	t.trailers.Reset(0)
	if len(section) > 0 {
		if _, _, done, bad := t.trailers.Decode(nil, section); bad != nil || !done {
			return t.abortBody(http2.ErrMalformed)
		}
		if t.isCall() {
			t.noteStatus(t.trailers.Fields, t.trailers.Trailers)
		}
	}
	return t.x.response.complete(&t.trailers)
}

// abortBody ends a response that has failed with err, or returns because the request is parking.
func (t *http2Transport) abortBody(err error) bool {
	x := t.x
	switch by := closerOf(err); {
	case t.forwardCancellation(err):
		return x.response.abort("quorate", err)
	case err != errParking && by == "worker" && t.looksComplete():
		return t.complete(nil) // a reset could only fail the client's next request
	case err == errParking || !t.isCall():
		return x.response.abort(by, err)
	case by == "client" && err != errBodyTooLarge:
		return x.response.abort(by, err)
	case t.call.response.SentPartly(): // trailers cannot follow a part of a message
		return x.response.abort(by, err)
	}
	t.complete(t.failCall(err))
	return false
}

// looksComplete reports whether an HTTP/1 client has been sent all of the announced length.
func (t *http2Transport) looksComplete() bool {
	return t.started && t.left == 0 && !t.x.downstream.multiplexed()
}

func (t *http2Transport) discardBody() bool { return t.x.response.complete(nil) }

// skipBody avoids resetting the stream, which would retire its connection.
func (t *http2Transport) skipBody() bool {
	for skip := beginSkip(); ; {
		n, err := t.stream.TakeBody(t.x.upstreamBuf)
		skip.bytes += n
		if err != nil || !skip.mayContinue() {
			return err == io.EOF
		}
		hasMore := n > 0 || t.stream.Wait(time.Now().Add(firstBodyBytesWait))
		if !hasMore {
			return false
		}
	}
}

func (t *http2Transport) finish(bool) (reusable bool, keepAlive int) {
	if t.x.pump.stop(); t.isCall() {
		t.finishCall()
	}
	return false, -1
}
