package proxy

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// ajpIdleTimeout is the longest time that an AJP connection stays idle. AJP has no way to announce
// a keep-alive timeout, and WildFly closes connections after 60 s.
const ajpIdleTimeout = 50 * time.Second

var ajpProtocol = protocol{marksEnd: true, open: openAJP, pingsIdle: true, keepsHost: true, idleTimeout: ajpIdleTimeout}

// An ajpTransport implements transport for AJP/1.3. The worker requests each part of the body, so one
// goroutine both sends and receives, and no bodyPump is needed.
type ajpTransport struct {
	*roundTrip
	request       ajp.Forward
	stream        ajp.Stream
	lastLocalAddr localAddrCache

	requested    int  // the most body bytes that the worker will accept in the next packet
	dropped      int  // response body bytes that were discarded
	begun        bool // part of the response has arrived; GET_BODY_CHUNK does not count
	bodyWithheld bool // the worker requests a body that the client will not send
	hasLength    bool // the response has a Content-Length
	noBody       bool // the client receives no body

	// A parked request holds none of the following.
	gap     [ajp.MaxGap]byte // the bytes between the data of two spliced packets
	in      []byte           // bytes received from the worker
	at, n   int              // in[at:n] holds the received bytes that have not been parsed yet
	connErr error            // a connection error, reported once the buffered bytes are consumed
	big     *[bigBuffer]byte // the pooled buffer that replaces in for a large response, or nil
	packet  []byte           // the buffer for one request body packet; allocated on first use
}

var ajpTransports = sync.Pool{New: func() any { return new(ajpTransport) }}

// headerRoom is the space reserved in front of the first response bytes. The client's response
// headers can be copied there, so that headers and body are sent in one write.
const headerRoom = 512

// maxPingTimeout caps the time that a worker has to reply to CPING.
const maxPingTimeout = 3 * time.Second

var (
	errPing    = errors.New("CPING: the response is not AJP")
	errNoPong  = errors.New("CPING: timed out waiting for CPONG")
	errNoBytes = errors.New("no request body data received yet")
)

func openAJP(w *roundTrip) transport {
	k := ajpTransports.Get().(*ajpTransport)
	k.roundTrip = w
	k.Take()
	return k
}

// Take and Give implement wire.Buffers for the start of the response.
func (k *ajpTransport) Take() []byte {
	k.x.prefetch()
	k.x.acquireBuffers()
	b := k.x.buffers
	if b.ajp == nil {
		b.ajp = make([]byte, headerRoom+bufferSize)
	}
	k.in = b.ajp
	return k.in[headerRoom:]
}

func (k *ajpTransport) Give() {
	k.x.releaseBuffers()
	k.in = nil
}

func (k *ajpTransport) suspend() {
	if x := k.x; x.body.polling { // a pending read of the request body could still write to k.packet
		x.downstream.interrupt()
		x.downstream.resume()
		x.body.polling = false
	}
	if k.big != nil {
		bigBuffers.Put(k.big)
	}
	k.in = nil
	k.at, k.n = 0, 0
	k.connErr = nil
	k.big = nil
	k.packet = nil
}

func (k *ajpTransport) close() {
	kept := ajpTransport{lastLocalAddr: k.lastLocalAddr, packet: k.packet}
	k.suspend()
	*k = kept
	ajpTransports.Put(k)
}

func (k *ajpTransport) finish(complete bool) (reusable bool, keepAlive int) {
	k.u.node.Denies(k.x.resp.Status == 403 && k.stream.Refuses())
	if k.x.resp.Status == 400 {
		// Undertow offers to reuse the connection of a request that it cannot parse, and then closes it under the next one.
		return false, -1
	}
	if !complete || k.bodyWithheld {
		return false, -1
	}
	return k.stream.Reusable() && k.at == k.n, -1
}

func (k *ajpTransport) prepareRequest() *attemptError {
	x, c := k.x, k.c
	d := &x.attempt.decision
	var err error
	if x.out, err = k.appendForward(x.out[:0], d); err != nil {
		x.p.log.Info("request too large for ajp", "request", x.req.id, "worker", d.Node.Route, "error", err.Error())
		return k.fail(attemptError{kind: failedLimit, err: err})
	}
	if after := x.tuning.upstream.AJP.CPingAfterIdle; c.Exchanges == 0 || c.Rested > after || after <= 0 {
		return k.ping(d)
	}
	if c.Doubtful && !x.dispatch.isReplayable(d) {
		return k.ping(d)
	}
	return nil
}

// ping sends CPING and waits for CPONG. A timeout means that the worker is overloaded rather than
// down, so the worker is not marked unreachable.
//
// If the connection is new and leads to the worker that holds the request's session, ping waits for
// the full response timeout. Otherwise, after a timeout, the request tries one more connection to this
// worker. Only a request without a session on it then moves to another worker.
func (k *ajpTransport) ping(d *route.Decision) *attemptError {
	x, c := k.x, k.c
	limit := shorterTimeout(milliseconds(k.u.config.Ping), maxPingTimeout)
	hasSession := x.result.sessionRoute != "" && x.result.sessionRoute == d.Node.Route
	own := hasSession && c.Exchanges == 0
	if own {
		limit = k.timeout
	}
	k.began = time.Now()
	k.since = k.began
	k.setDeadline(k.began, k.began.Add(limit))
	_, n, err := c.WriteRead([]byte(ajp.Ping), k.in)
	for {
		k.n += n
		if got := string(k.in[:min(k.n, len(ajp.Pong))]); k.n > len(ajp.Pong) || got != ajp.Pong[:len(got)] {
			return k.notSent(errPing)
		}
		now := time.Now()
		switch {
		case k.n == len(ajp.Pong):
			k.n, k.since = 0, time.Time{}
			return nil
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			return k.notSent(err)
		}
		switch err := k.checkAbort(now, k.began, limit); {
		case err == errResponseTimeout && own:
			return k.fail(attemptError{kind: failedTimeout, bodyIntact: true, err: errNoPong})
		case err == errResponseTimeout:
			first := x.attempt.pingTimedOut != k.u
			x.attempt.pingTimedOut = k.u
			if hasSession {
				k.u.pool.Orphaned() // so that the next connection is new
			}
			return k.fail(attemptError{kind: failedDial, dial: health.Broken, bodyIntact: true, unsent: first || hasSession, err: errNoPong})
		case err == errHostUnreachable:
			return k.notSent(err)
		case err != nil:
			return k.classifyWaitError(err)
		}
		k.setDeadline(now, k.began.Add(limit))
		n, err = c.Read(k.in[k.n:])
	}
}

func (k *ajpTransport) sendRequest() *attemptError {
	x, c := k.x, k.c
	b := &x.body
	x.upstreamBufLen = 0
	k.begin()
	first := 0
	if k.stream.Due() {
		first = min(b.end-b.start, x.tuning.upstream.AJP.packetSize()-ajp.BodyHead)
		if first > 0 {
			x.out = ajp.AppendBody(x.out, x.req.buf[b.start:b.start+first])
		}
	}
	// The worker expects a first body packet, but the client has sent no body data yet. Send only
	// the headers.
	if k.stream.Due() && first == 0 {
		if c.Stale() {
			return k.notSent(wire.ErrStale)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 {
				return k.notSent(err)
			}
			return k.closedBeforeResponse(err, false)
		}
	} else {
		n, f := k.writeAndAwait(k)
		if f != nil {
			return f
		}
		k.at, k.n = headerRoom, headerRoom+n
		if first > 0 {
			b.start, b.taken = b.start+first, true
			k.stream.Sent(first)
		}
	}
	return k.readResponse()
}

func (k *ajpTransport) readResponse() *attemptError {
	x := k.x
	for {
		event, head, status, err := k.nextEvent()
		if err != nil {
			return k.classifyError(err)
		}
		if x.timing.firstByte < 0 {
			x.timing.firstByte = time.Since(k.began)
		}
		if event != ajp.Headers {
			continue
		}
		if err := k.parseHeaders(head, status); err != nil {
			return k.fail(attemptError{kind: failedResponse, err: err})
		}
		if status >= 200 {
			k.headerLen = x.upstreamBufLen
			return k.awaitFirstBodyBytes()
		}
		// Endless 1xx responses never let a read time out, so also check the client and the time
		// limits here.
		if now := time.Now(); now.Sub(k.began) >= minPollInterval {
			if err := k.checkAbort(now, now, k.timeout); err != nil {
				return k.classifyError(err)
			}
		}
		if status != 100 { // quorate sends its own 100 Continue, so the worker's is dropped
			if err := x.downstream.writeInformational(&x.resp, x.upstreamBuf); err != nil {
				return k.fail(attemptError{kind: failedClientGone, err: err})
			}
		}
	}
}

// awaitFirstBodyBytes is the AJP version of http1Transport.awaitFirstBodyBytes: it briefly holds back
// the response headers until more data arrives. It also waits if the response has no body, because
// an END_RESPONSE packet always follows.
func (k *ajpTransport) awaitFirstBodyBytes() *attemptError {
	if k.at < k.n || k.connErr != nil { // more data or an error has already arrived
		return nil
	}
	if k.stream.Owes() || k.x.pump.uploading() { // the worker may be waiting for the request body
		return nil
	}
	k.makeRoom()
	n, err := k.readBriefly(k.in[k.n:])
	k.n += n
	if err != nil {
		return k.closedBeforeResponse(err, !k.x.body.present)
	}
	return nil
}

// classifyError converts an error that occurred before the response headers into an attemptError.
func (k *ajpTransport) classifyError(err error) *attemptError {
	switch err {
	case errBodyTooLarge, errBodyTimeout, errBodyMalformed, errTrailers:
		return k.fail(attemptError{kind: failedBody, err: err})
	case errClientGone, errResponseTimeout, errRequestTimeout, errParking:
		return k.classifyWaitError(err)
	}
	if k.responseStarted() || err == errAborted {
		return k.fail(attemptError{kind: failedResponse, err: err})
	}
	return k.closedBeforeResponse(err, !k.x.body.present)
}

// responseStarted reports whether any part of the response has arrived, even an incomplete packet.
func (k *ajpTransport) responseStarted() bool { return k.begun || k.at < k.n }

// parseHeaders converts a SEND_HEADERS payload to HTTP/1.1 and parses it into x.resp, so that the
// same validation applies to both protocols.
func (k *ajpTransport) parseHeaders(payload []byte, status int) error {
	x := k.x
	head := append(x.upstreamBuf[:0], "HTTP/1.1 "...)
	head = http1.AppendUint(head, uint64(status))
	head = append(append(append(head, ' '), http1.StatusText(status)...), "\r\n"...)
	head, err := ajp.AppendFields(head, payload)
	if err != nil {
		return err
	}
	head = append(head, "\r\n"...)
	x.upstreamBuf, x.upstreamBufLen = head[:cap(head)], len(head)
	x.resp.Reset()
	x.resp.Head = x.req.method == "HEAD"
	n, bad := x.resp.Parse(head, http1.Limits{Header: k.u.maxHeaderBytes})
	switch {
	case bad != nil:
		return bad
	case n != len(head):
		return errResponseHeadersTooLarge
	}
	return nil
}

// nextEvent returns the next event of the response. While it waits, it sends the parts of the
// request body that the worker requests.
func (k *ajpTransport) nextEvent() (ajp.Event, []byte, int, error) {
	if k.in == nil { // the request was parked
		k.Take()
	}
	for {
		event, piece, n, took, err := k.stream.Next(k.in[k.at:k.n])
		k.at += took
		switch {
		case err != nil:
			k.begun = true
			return event, nil, 0, err
		case event == ajp.Ask:
			k.requested = n
			continue
		case event != ajp.More:
			k.begun = true
			return event, piece, n, nil
		case k.connErr != nil:
			return event, nil, 0, k.connErr
		}
		if k.x.result.status != 0 { // flush to the client before blocking
			err := k.x.response.write(nil, true)
			if err == nil && k.stream.Owes() { // the wait is for the client, so readFromWorker cannot flush
				err = k.x.response.stopHoldingBack()
			}
			if err != nil {
				return event, nil, 0, clientError{err}
			}
		}
		if k.stream.Owes() {
			err = k.sendBodyPacket()
		} else {
			err = k.read()
		}
		if err != nil {
			return event, nil, 0, err
		}
	}
}

// read waits for data from the worker, and checks for timeouts and client disconnects meanwhile.
func (k *ajpTransport) read() error {
	k.makeRoom()
	n, err := k.roundTrip.read(k.in[k.n:], k.at == k.n)
	k.n += n
	if err == errTruncated && !k.responseStarted() {
		return io.EOF
	}
	return err
}

// makeRoom ensures that k.in has space for at least one more byte, and for all of a partly received
// packet. A worker may send packets larger than the configured size. If the last read filled the
// buffer, makeRoom switches to a larger one, so that the rest of the response needs fewer reads.
func (k *ajpTransport) makeRoom() {
	rest := k.in[k.at:k.n]
	need := k.stream.Need(rest)
	if k.n == len(k.in) && k.n < bigBuffer && need <= bigBuffer {
		k.big = bigBuffers.Get().(*[bigBuffer]byte)
		k.in = k.big[:]
	} else if len(rest) > 0 && k.at+max(need, len(rest)+1) <= len(k.in) {
		return
	}
	if need > len(k.in) {
		grown := make([]byte, need)
		k.at, k.n = 0, copy(grown, rest)
		k.in = grown
		return
	}
	k.at, k.n = 0, copy(k.in, rest)
}

// pollWorker reads any data that the worker has already sent, without blocking.
func (k *ajpTransport) pollWorker() {
	if k.connErr != nil || !k.c.Stale() {
		return
	}
	k.makeRoom()
	if k.n == len(k.in) {
		return
	}
	k.c.SetReadDeadline(time.Now().Add(minPollInterval)) // Stale found data or EOF, so the read returns immediately
	n, err := k.c.Read(k.in[k.n:])
	k.n += n
	switch {
	case n > 0 || errors.Is(err, os.ErrDeadlineExceeded):
	case err == io.EOF:
		k.connErr = errTruncated
	default:
		k.connErr = err
	}
}
