package proxy

import (
	"errors"
	"io"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// Errors from reading a request body.
var (
	errBodyTooLarge  = errors.New("the request body exceeds traffic.limits.body_bytes or a rule's body_bytes")
	errBodyTimeout   = errors.New("timed out reading the request body")
	errBodyMalformed = errors.New("malformed chunked encoding")
	errTrailers      = errors.New("chunk extensions and trailers too large")
	errBodyNotNeeded = errors.New("the rest of the request body is not needed")
	errClientGone    = errors.New("the client disconnected")
)

// The remainder of an unneeded request body is read and discarded if it is at most maxDiscardBytes
// long and arrives within about discardTimeout. That keeps the connection reusable; otherwise it is
// closed.
const (
	maxDiscardBytes = 64 << 10
	discardTimeout  = 50 * time.Millisecond
)

// requestBody is the state of an incoming request body. Decoded bytes wait in
// request.buf[start:end] until they are sent.
//
// A body that fits the buffer stays there and can be sent again on a retry. Once any byte has been
// consumed (the taken field is set), the buffer can be overwritten, and the body is never sent a
// second time.
type requestBody struct {
	x            *exchange
	start, end   int   // buf[start:end] is decoded but not consumed
	raw          int   // buf[raw:buffered] is not decoded yet
	remaining    int64 // bytes still to be received, if the length is known
	total        int64 // bytes received
	limit        int64 // the maximum body size in bytes; 0 means no limit
	hasRuleLimit bool  // a rule has set limit
	present      bool
	chunked      bool // the length is unknown, so the body is forwarded in chunks
	chunkEncoded bool // the client uses HTTP/1.1 chunked encoding
	complete     bool // the last byte has arrived, including trailers
	taken        bool // bytes were consumed, so the body cannot be resent
	lost         bool // a failed splice(2) lost bytes, so the start of the next request is unknown
	truncated    bool // the worker did not receive the whole body
	chunks       http1.Chunked

	// waited is the time spent waiting for the client. It excludes time in which the worker was not
	// reading, because the client cannot send then.
	waited       time.Duration
	waitStart    time.Time // the start of the current wait
	waitDeadline time.Time // when the current wait times out; zero if unlimited
	polling      bool      // downstream.readBody gives up with errNoBytes after each poll interval
	continueSent bool      // quorate has sent 100 Continue
	slow         bool      // exempt from the minimum rate; see admitSlowUpload
	isCall       bool      // the request stream of a gRPC call to an HTTP/2 worker; see admitSlowUpload
}

// reset clears b, but keeps the memory for trailers.
func (b *requestBody) reset() {
	x := b.x
	fields := b.chunks.Fields[:0]
	trailers := b.chunks.Trailers[:0]
	*b = requestBody{} // see exchange.reset
	b.x = x
	b.chunks.Fields = fields
	b.chunks.Trailers = trailers
}

// isBuffered reports whether the whole body is in the buffer, so that it can be sent more than
// once.
func (b *requestBody) isBuffered() bool { return !b.present || (b.complete && !b.taken) }

// decoded returns the decoded bytes that have not been consumed.
func (b *requestBody) decoded() []byte { return b.x.req.buf[b.start:b.end] }

// init initializes b from the request headers and the bytes that arrived with them. It
// does not read.
func (b *requestBody) init() {
	x := b.x
	start := x.req.headerLen
	b.start = start
	b.end = start
	b.raw = start
	b.limit = x.tuning.Limits.BodyBytes
	if x.req.Length == 0 {
		b.complete = true
		return
	}
	b.present, b.chunked = true, x.req.Length < 0
	b.chunkEncoded = b.chunked && !x.downstream.multiplexed()
	if b.chunked {
		b.chunks.Reset(x.tuning.Limits.HeaderBytes)
		return
	}
	k := int(min(int64(x.req.buffered-x.req.headerLen), x.req.Length))
	b.end = x.req.headerLen + k
	b.raw = b.end
	b.total = int64(k)
	b.remaining = x.req.Length - int64(k)
	b.complete = b.remaining == 0
}

// prefetch reads the part of the body that is needed before a worker is selected. A body that
// fits the buffer is read completely, so that a slow upload does not occupy a worker. Of a chunked
// body, only the bytes that arrived with the headers are decoded.
func (b *requestBody) prefetch() error {
	x := b.x
	if !b.present {
		return nil
	}
	if room := 4 << 10; len(x.req.buf)-x.req.headerLen < room {
		x.req.grow(x.req.headerLen + room)
	}
	if b.chunkEncoded {
		return b.decodeChunks()
	}
	if b.chunked {
		return b.readBufferedStream()
	}
	if x.req.Expect || b.remaining > int64(len(x.req.buf)-b.end) {
		return nil
	}
	return b.readRest(b.end + int(b.remaining))
}

// readBufferedStream reads an HTTP/2 body of unknown length if all of it has arrived and fits the
// buffer. The worker then receives it with a Content-Length, like a chunked body that arrived
// together with the headers.
func (b *requestBody) readBufferedStream() error {
	x := b.x
	size, complete := x.downstream.bufferedBody()
	if x.grpc && size == 0 && !complete {
		_ = x.h2.s.Await(x.timing.start.Add(firstMessageWait)) // a later read repeats any error
		size, complete = x.downstream.bufferedBody()
	}
	if !complete || size > len(x.req.buf)-b.end {
		return nil
	}
	if b.limit > 0 && int64(size) > b.limit {
		return errBodyTooLarge
	}
	return b.readRest(len(x.req.buf))
}

// readRest reads the remainder of a body without chunk encoding into the request's buffer, up to the
// given offset.
func (b *requestBody) readRest(limit int) error {
	for r := &b.x.req; !b.complete; {
		n, err := b.receive(r.buf[b.end:limit])
		b.end += n
		b.raw, r.buffered = b.end, b.end
		if err != nil && !b.complete {
			return err
		}
	}
	return nil
}

// receive reads and counts bytes of a body without chunk encoding.
func (b *requestBody) receive(to []byte) (int, error) {
	n, err := b.readFromClient(to)
	if b.total += int64(n); b.chunked {
		b.complete = err == io.EOF
	} else {
		b.remaining -= int64(n)
		b.complete = b.remaining == 0
	}
	return n, err
}

// decodeChunks decodes the buffered chunks in place.
func (b *requestBody) decodeChunks() error {
	x := b.x
	wrote, took, done, err := b.chunks.Decode(x.req.buf[b.end:b.end], x.req.buf[b.raw:x.req.buffered])
	b.end += wrote
	b.raw += took
	b.complete = done
	b.total += int64(wrote)
	if err != nil {
		if err.Status == 431 {
			return errTrailers
		}
		return errBodyMalformed
	}
	if done {
		b.dropIdentityTrailers()
	}
	if b.limit > 0 && b.total > b.limit {
		return errBodyTooLarge
	}
	return nil
}

// dropIdentityTrailers removes forged identity headers from the complete trailer section.
func (b *requestBody) dropIdentityTrailers() {
	b.chunks.Fields = b.x.dropIdentityHeaders(b.chunks.Fields, b.chunks.Trailers)
}

// read reads the request body, first from the buffer and then from the client, and returns
// io.EOF at its end. Only one goroutine at a time may call it.
func (b *requestBody) read(to []byte) (int, error) {
	x := b.x
	b.taken = true
	for {
		if b.start < b.end {
			n := copy(to, x.req.buf[b.start:b.end])
			b.start += n
			return n, nil
		}
		if b.complete {
			return 0, io.EOF
		}
		if !b.chunkEncoded {
			if !b.chunked && int64(len(to)) > b.remaining {
				to = to[:b.remaining]
			}
			n, err := b.receive(to)
			if b.chunked && b.limit > 0 && b.total > b.limit {
				return 0, errBodyTooLarge
			}
			if n > 0 || (b.complete && !b.chunked) {
				return n, nil
			}
			return 0, err
		}
		// All decoded bytes are consumed, so the space after the headers can be reused.
		if b.raw == x.req.buffered {
			b.raw, x.req.buffered = x.req.headerLen, x.req.headerLen
			n, err := b.readFromClient(x.req.buf[x.req.buffered:])
			if err != nil {
				return 0, err
			}
			x.req.buffered += n
		}
		b.start, b.end = x.req.headerLen, x.req.headerLen
		if err := b.decodeChunks(); err != nil {
			return 0, err
		}
	}
}

// readAndKeep returns the next bytes of the body, after those in the buffer have been sent. They stay in the
// buffer until it is full, and are valid until the next call.
func (b *requestBody) readAndKeep() ([]byte, error) {
	r, from := &b.x.req, b.end
	if b.taken || b.chunkEncoded || from == len(r.buf) {
		if !b.taken {
			b.start = b.end
		}
		n, err := b.read(r.buf[r.headerLen:])
		if err == io.EOF {
			err = nil
		}
		return r.buf[r.headerLen:][:n], err
	}
	room := r.buf[from:]
	if !b.chunked {
		room = room[:min(int64(len(room)), b.remaining)]
	}
	n, err := b.receive(room)
	b.end += n
	if b.raw, r.buffered = b.end, b.end; b.limit > 0 && b.total > b.limit {
		return nil, errBodyTooLarge
	} else if b.complete {
		err = nil
	}
	return room[:n], err
}

// readFromClient waits for body bytes from the client, subject to the body timeout and the minimum
// rate.
func (b *requestBody) readFromClient(to []byte) (int, error) {
	if !b.polling { // when polling, the caller measures the wait, which spans several calls
		b.startWait()
	}
	n, err := b.x.downstream.readBody(to)
	if err == errBodyTimeout && b.admitSlowUpload() {
		n, err = b.x.downstream.readBody(to)
	}
	if !b.polling {
		b.waited += time.Since(b.waitStart)
	}
	return n, err
}

// discard consumes the remainder of an unneeded body if it is short and already available. It
// reports whether the connection can be used for the next request.
func (b *requestBody) discard() bool {
	x := b.x
	switch {
	case !b.present:
		return true
	case b.lost:
		return false
	case x.req.Expect: // a client that expects 100 Continue may never send the body
		return false
	case b.complete:
		return true
	case b.remaining > maxDiscardBytes:
		return false
	}
	if x.downstream.multiplexed() {
		return true // over HTTP/2, an unread body affects only its stream, not the connection
	}
	t := *x.tuning
	t.Timeouts.Body, t.BodyMinRate = discardTimeout, 0
	saved := x.tuning
	x.tuning = &t
	defer func() { x.tuning = saved }()
	began := time.Now()
	into := x.upstreamBuf
	for read := 0; read <= maxDiscardBytes; {
		n, err := b.read(into)
		read += n
		if err == io.EOF {
			return true
		}
		if err != nil || time.Since(began) > 2*discardTimeout {
			return false
		}
	}
	return false
}

// appendBuffered appends the decoded bytes, framed for the worker.
func (b *requestBody) appendBuffered(to []byte) []byte {
	n := b.end - b.start
	if !b.chunked || (b.complete && !hasTrailers(&b.chunks)) {
		return append(to, b.decoded()...)
	}
	if n > 0 {
		to = http1.AppendChunkHead(to, n)
		to = append(append(to, b.decoded()...), "\r\n"...)
	}
	if b.complete {
		to = appendTrailers(to, &b.chunks)
	}
	return to
}

// expectsContinue reports whether the client is waiting for 100 Continue before it sends its body.
func (b *requestBody) expectsContinue() bool { return b.x.req.Expect && b.present && !b.complete }
