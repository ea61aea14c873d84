package proxy

import (
	"errors"
	"io"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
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
// exchange.clientBuf[start:end] until they are sent.
//
// A body that fits the buffer stays there and can be sent again on a retry. Once any byte has been
// consumed (the taken field is set), the buffer can be overwritten, and the body is never sent a
// second time.
type requestBody struct {
	present      bool
	chunked      bool  // the length is unknown, so the body is forwarded in chunks
	chunkEncoded bool  // the client uses HTTP/1.1 chunked encoding
	start, end   int   // clientBuf[start:end] is decoded but not consumed
	raw          int   // clientBuf[raw:clientBufLen] is not decoded yet
	remaining    int64 // bytes still to be received, if the length is known
	total        int64 // bytes received
	limit        int64 // the maximum body size in bytes; 0 means no limit
	complete     bool  // the last byte has arrived, including trailers
	taken        bool  // bytes were consumed, so the body cannot be resent
	lost         bool  // a failed splice(2) lost bytes, so the start of the next request is unknown
	truncated    bool  // the worker did not receive the whole body
	chunks       http1.Chunked

	// waited is the time spent waiting for the client. It excludes time in which the worker was not
	// reading, because the client cannot send then.
	waited    time.Duration
	waitStart time.Time // the start of the current wait
	slow      bool      // exempt from the minimum rate; see admitSlowUpload
}

// reset clears b, but keeps the memory for trailers.
func (b *requestBody) reset() {
	*b = requestBody{chunks: http1.Chunked{Fields: b.chunks.Fields[:0], Trailers: b.chunks.Trailers[:0]}}
}

// isBuffered reports whether the whole body is in the buffer, so that it can be sent more than
// once.
func (b *requestBody) isBuffered() bool { return !b.present || b.complete && !b.taken }

// decodedBody returns the decoded bytes that have not been consumed.
func (x *exchange) decodedBody() []byte { return x.clientBuf[x.body.start:x.body.end] }

// initBody initializes x.body from the request headers and the bytes that arrived with them. It
// does not read.
func (x *exchange) initBody() {
	b := &x.body
	b.start, b.end, b.raw = x.headerLen, x.headerLen, x.headerLen
	b.limit = x.matched.BodyBytes(x.tuning.Limits.BodyBytes)
	if x.req.Length == 0 {
		b.complete = true
		return
	}
	b.present, b.chunked = true, x.req.Length < 0
	b.chunkEncoded = b.chunked && x.downstream == &x.h1
	if b.chunked {
		b.chunks.Reset(x.tuning.Limits.HeaderBytes)
		return
	}
	k := int(min(int64(x.clientBufLen-x.headerLen), x.req.Length))
	b.end, b.raw, b.total = x.headerLen+k, x.headerLen+k, int64(k)
	b.remaining = x.req.Length - int64(k)
	b.complete = b.remaining == 0
}

// prefetchBody reads the part of the body that is needed before a worker is selected. A body that
// fits the buffer is read completely, so that a slow upload does not occupy a worker. Of a chunked
// body, only the bytes that arrived with the headers are decoded.
func (x *exchange) prefetchBody() error {
	x.initBody()
	b := &x.body
	if !b.present {
		return nil
	}
	if b.limit > 0 && x.req.Length > b.limit {
		return errBodyTooLarge
	}
	if room := 4 << 10; len(x.clientBuf)-x.headerLen < room {
		x.growClientBuf(x.headerLen + room)
	}
	if b.chunkEncoded {
		return x.decodeChunks()
	}
	if b.chunked {
		return x.readBufferedStream()
	}
	if x.req.Expect || b.remaining > int64(len(x.clientBuf)-b.end) {
		return nil
	}
	for !b.complete {
		k, err := x.readFromClient(x.clientBuf[b.end : b.end+int(b.remaining)])
		b.end += k
		b.remaining -= int64(k)
		b.total += int64(k)
		b.complete = b.remaining == 0
		if err != nil && !b.complete {
			return err
		}
		b.raw, x.clientBufLen = b.end, b.end
	}
	return nil
}

// readBufferedStream reads an HTTP/2 body of unknown length if all of it has arrived and fits the
// buffer. The worker then receives it with a Content-Length, like a chunked body that arrived
// together with the headers.
func (x *exchange) readBufferedStream() error {
	b := &x.body
	size, complete := x.h2.s.Buffered()
	if !complete || size > len(x.clientBuf)-b.end {
		return nil
	}
	if b.limit > 0 && int64(size) > b.limit {
		return errBodyTooLarge
	}
	for !b.complete {
		n, err := x.readFromClient(x.clientBuf[b.end:])
		b.end += n
		b.total += int64(n)
		b.raw, x.clientBufLen = b.end, b.end
		if b.complete = err == io.EOF; err != nil && !b.complete {
			return err
		}
	}
	return nil
}

// growClientBuf enlarges clientBuf to at least size bytes. Strings that alias the old buffer stay
// valid, because that buffer is never reused.
func (x *exchange) growClientBuf(size int) {
	grown := make([]byte, max(size, 2*len(x.clientBuf)))
	copy(grown, x.clientBuf[:x.clientBufLen])
	x.clientBuf = grown
}

// decodeChunks decodes the buffered chunks in place.
func (x *exchange) decodeChunks() error {
	b := &x.body
	wrote, took, done, err := b.chunks.Decode(x.clientBuf[b.end:b.end], x.clientBuf[b.raw:x.clientBufLen])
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
		x.dropIdentityTrailers()
	}
	if b.limit > 0 && b.total > b.limit {
		return errBodyTooLarge
	}
	return nil
}

// readBody reads the request body, first from the buffer and then from the client, and returns
// io.EOF at its end. Only one goroutine at a time may call it.
func (x *exchange) readBody(to []byte) (int, error) {
	b := &x.body
	b.taken = true
	for {
		if b.start < b.end {
			n := copy(to, x.clientBuf[b.start:b.end])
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
			n, err := x.readFromClient(to)
			b.total += int64(n)
			if !b.chunked {
				b.remaining -= int64(n)
				b.complete = b.remaining == 0
			} else if b.limit > 0 && b.total > b.limit {
				return 0, errBodyTooLarge
			}
			if err == io.EOF && b.chunked {
				b.complete = true
			}
			if n > 0 || b.complete && !b.chunked {
				return n, nil
			}
			return 0, err
		}
		// All decoded bytes are consumed, so the space after the headers can be reused.
		if b.raw == x.clientBufLen {
			b.raw, x.clientBufLen = x.headerLen, x.headerLen
			n, err := x.readFromClient(x.clientBuf[x.clientBufLen:])
			if err != nil {
				return 0, err
			}
			x.clientBufLen += n
		}
		b.start, b.end = x.headerLen, x.headerLen
		if err := x.decodeChunks(); err != nil {
			return 0, err
		}
	}
}

// readFromClient waits for body bytes from the client, subject to the body timeout and the minimum
// rate.
func (x *exchange) readFromClient(to []byte) (int, error) {
	if !x.polling { // when polling, the caller measures the wait, which spans several calls
		x.startBodyWait()
	}
	n, err := x.downstream.readBody(to)
	if err == errBodyTimeout && x.admitSlowUpload() {
		n, err = x.downstream.readBody(to)
	}
	if !x.polling {
		x.body.waited += time.Since(x.body.waitStart)
	}
	return n, err
}

// discardBody consumes the remainder of an unneeded body if it is short and already available. It
// reports whether the connection can be used for the next request.
func (x *exchange) discardBody() bool {
	b := &x.body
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
	if x.downstream != &x.h1 {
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
		n, err := x.readBody(into)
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

// A bodyPump streams a request body that does not fit the buffer to the worker, on its own
// goroutine. Meanwhile the exchange's goroutine waits for the response and relays it.
//
// While the pump runs, it owns exchange.body and the part of clientBuf after the headers. The
// exchange must call stopPump before it releases any buffer or connection.
type bodyPump struct {
	x          *exchange
	conn       *workerConn   // nil if no pump is running
	done       chan struct{} // receives one value when run returns
	finalWrite atomic.Bool   // the final piece is being written
	ended      atomic.Bool
	progress   atomic.Int64 // the time of the last write, in Unix nanoseconds
	clientErr  error        // the error from reading the client's body; valid once ended is true
	workerErr  error        // the error from writing to the worker; valid once ended is true
}

// startPump starts streaming the rest of the body to c.
func (x *exchange) startPump(c *workerConn) {
	m := &x.pump
	m.conn, m.clientErr, m.workerErr = c, nil, nil
	m.finalWrite.Store(false)
	m.ended.Store(false)
	m.progress.Store(time.Now().UnixNano())
	go x.runPump()
}

// stopPump interrupts the pump if it is still running, and waits for it to exit. It reports whether
// the whole body was sent.
func (x *exchange) stopPump() bool {
	m := &x.pump
	if m.conn == nil {
		return x.body.complete
	}
	if !m.hasEnded() {
		x.downstream.interrupt()
		m.conn.Interrupt()
	}
	<-m.done
	m.conn.Resume() // undo the interrupt: if the body was sent completely, the connection is still usable
	m.conn = nil
	x.downstream.resume()
	x.body.truncated = m.clientErr != nil || m.workerErr != nil
	return !x.body.truncated
}

// pumpWatchesClient reports whether the pump would notice a client disconnect, because it is
// reading from the client or soon will be. A pump that is blocked writing to the worker would not
// notice.
func (x *exchange) pumpWatchesClient() bool {
	m := &x.pump
	return m.conn != nil && !m.ended.Load() && time.Now().UnixNano()-m.progress.Load() < int64(minPollInterval)
}

// uploading reports whether the body is being streamed or has not fully arrived.
func (x *exchange) uploading() bool { return x.pump.conn != nil || x.body.present && !x.body.complete }

// bodySent reports whether the whole body has been sent to the worker.
func (x *exchange) bodySent() bool {
	m := &x.pump
	if m.conn == nil {
		return x.body.complete
	}
	return m.hasEnded() && m.clientErr == nil && m.workerErr == nil
}

// maxFinalWriteWait is how long hasEnded waits for a pump that is writing its final piece.
const maxFinalWriteWait = 100 * time.Millisecond

// hasEnded reports whether the pump has finished. A worker can respond to the last byte before the
// pump's goroutine is scheduled again, so hasEnded waits briefly if the final write has started.
func (m *bodyPump) hasEnded() bool {
	var began time.Time
	for n := 0; !m.ended.Load(); n++ {
		switch {
		case !m.finalWrite.Load():
			return false
		case n < 50:
			runtime.Gosched()
			continue
		case n == 50:
			began = time.Now()
		case time.Since(began) > maxFinalWriteWait:
			return false
		}
		time.Sleep(50 * time.Microsecond)
	}
	return true
}

// run is the pump's goroutine.
func (m *bodyPump) run() {
	m.clientErr, m.workerErr = m.sendBody()
	m.ended.Store(true)
	if m.clientErr != nil {
		m.conn.Interrupt() // unblocks the wait for the response
	}
	m.done <- struct{}{}
}

// chunkRoom is the space reserved in front of body data for the chunk-size line.
const chunkRoom = 16

func (m *bodyPump) sendBody() (fault, failed error) {
	x, b := m.x, &m.x.body
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for {
		if !b.chunked && b.start == b.end && b.remaining >= minSplice {
			if handled, fault, failed := m.spliceBody(); handled {
				if fault != nil || failed != nil {
					return fault, failed
				}
				continue
			}
		}
		n, err := x.readBody(buf[chunkRoom : len(buf)-2])
		m.finalWrite.Store(b.complete && b.start == b.end)
		if n > 0 {
			piece := buf[chunkRoom : chunkRoom+n]
			if b.chunked {
				piece = frameChunk(buf[:], n)
			}
			if _, err := m.conn.Write(piece); err != nil {
				return nil, err
			}
			m.progress.Store(time.Now().UnixNano())
		}
		if err == io.EOF {
			if b.chunked {
				_, err = m.conn.Write(x.appendLastChunk(buf[:0]))
			} else {
				err = nil
			}
			return nil, err
		}
		if err != nil {
			return err, nil
		}
		if !b.chunked && b.complete && b.start == b.end {
			return nil, nil
		}
	}
}

// frameChunk turns the n bytes at buf[chunkRoom:] into a chunk, in place, and returns the chunk.
func frameChunk(buf []byte, n int) []byte {
	var head [chunkRoom]byte
	h := http1.AppendChunkHead(head[:0], n)
	from := chunkRoom - len(h)
	copy(buf[from:], h)
	buf[chunkRoom+n], buf[chunkRoom+n+1] = '\r', '\n'
	return buf[from : chunkRoom+n+2]
}

// hasTrailers reports whether c has trailers that may be forwarded. Forwarding them requires
// chunked encoding.
func hasTrailers(c *http1.Chunked) bool {
	for i := range c.Fields {
		if http1.TrailerAllowed(&c.Fields[i], c.Trailers) {
			return true
		}
	}
	return false
}

// appendTrailerHeader appends the Trailer header of a message that is forwarded in chunks. It also
// returns the number of lines appended.
func appendTrailerHeader(to []byte, fields []http1.Field, b []byte) ([]byte, int) {
	var buf [128]byte
	names := http1.AppendTrailerNames(buf[:0], fields, b)
	if len(names) == 0 {
		return to, 0
	}
	return http1.AppendField(to, "Trailer", names), 1
}

// appendLastChunk appends the last chunk of the request body and its forwardable trailers.
func (x *exchange) appendLastChunk(to []byte) []byte {
	return appendTrailers(to, &x.body.chunks)
}

// appendTrailers appends the last chunk and the forwardable trailers of c, which can be nil.
func appendTrailers(to []byte, c *http1.Chunked) []byte {
	to = append(to, "0\r\n"...)
	if c != nil {
		for i := range c.Fields {
			if f := &c.Fields[i]; http1.TrailerAllowed(f, c.Trailers) {
				to = http1.AppendField(to, bytesconv.UnsafeString(f.Name.Of(c.Trailers)), f.Value.Of(c.Trailers))
			}
		}
	}
	return append(to, "\r\n"...)
}

// spliceBody waits for the next part of a long body and moves it with splice(2). The handled result is
// false if the connections do not support splicing. fault is an error on the client's side, and failed
// is an error on the worker's side.
func (m *bodyPump) spliceBody() (handled bool, fault, failed error) {
	x, b := m.x, &m.x.body
	from := x.downstream.spliceConn()
	if from == nil {
		return false, nil, nil
	}
	pipe := wire.OpenPipe(from, m.conn.Conn)
	if pipe == nil {
		return false, nil, nil
	}
	defer pipe.Close()
	x.startBodyWait()
	from.SetReadDeadline(x.bodyWaitDeadline)
	// Do not splice the end of the body. The copying code sends it, because that code sets
	// m.finalWrite before it writes the last byte.
	if err := pipe.Fill(b.remaining - minSplice/2); err != nil {
		fault = x.h1.classifyReadError(err)
	}
	b.waited += time.Since(b.waitStart)
	b.taken = true
	b.remaining -= int64(pipe.Len())
	b.total += int64(pipe.Len())
	failed = pipe.Drain()
	b.lost = fault != nil || failed != nil
	m.progress.Store(time.Now().UnixNano())
	return true, fault, failed
}

// appendBufferedBody appends the decoded bytes, framed for the worker.
func (x *exchange) appendBufferedBody(to []byte) []byte {
	b := &x.body
	n := b.end - b.start
	if !b.chunked || b.complete && !hasTrailers(&b.chunks) {
		return append(to, x.decodedBody()...)
	}
	if n > 0 {
		to = http1.AppendChunkHead(to, n)
		to = append(append(to, x.decodedBody()...), "\r\n"...)
	}
	if b.complete {
		to = x.appendLastChunk(to)
	}
	return to
}
