package proxy

import (
	"errors"
	"io"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// Errors of a client's body.
var (
	errBodyLarge = errors.New("the request body exceeds traffic.limits.body_bytes or a rule's body_bytes")
	errBodyLate  = errors.New("timed out reading the request body")
	errBodyBad   = errors.New("malformed chunked encoding")
	errTrailers  = errors.New("chunk extensions and trailers too large")
	errBodyOver  = errors.New("the rest of the request body is not needed")
	errGone      = errors.New("the client disconnected")
)

// The rest of a body that nobody wants is read if it is short and already there. Then the
// connection can be used for the next request. Otherwise it is closed.
const (
	restMost = 64 << 10
	restTime = 50 * time.Millisecond
)

// body is a client's request body as it comes in. The decoded bytes are in exchange.in, from start
// to end, until they are sent. What was taken is never sent twice.
type body struct {
	present    bool
	chunked    bool  // the length is not known, so it is sent in chunks
	coded      bool  // it comes in chunks
	start, end int   // of in: decoded and not taken yet
	raw        int   // of in: the bytes from here to n are not decoded
	left       int64 // bytes that the client has not sent yet, if the length is known
	total      int64 // bytes that have come
	limit      int64 // most of them; 0: no limit
	whole      bool  // the last byte has come, trailers included
	taken      bool  // some of it was read, so it cannot be sent again
	lost       bool  // bytes were lost in a pipe, so the beginning of the next request is not known
	cut        bool  // the worker did not get all of it
	chunks     http1.Chunked

	// waited is how long the client was waited for. While the worker does not read, the client cannot send.
	waited    time.Duration
	waitStart time.Time // of the current wait
	slow      bool      // it is exempt from the minimum rate: see admitSlowUpload
}

func (b *body) reset() {
	b.lost = false
	b.present, b.chunked, b.coded, b.whole, b.taken, b.cut = false, false, false, false, false, false
	b.start, b.end, b.raw, b.left, b.total = 0, 0, 0, 0, 0
	b.waited = 0
	b.chunks.Fields, b.chunks.Trailers = b.chunks.Fields[:0], b.chunks.Trailers[:0]
}

// inBuffer says whether all of the body is in the buffer. Then it can be sent more than once.
func (b *body) inBuffer() bool { return !b.present || b.whole && !b.taken }

// ready are the bytes that are decoded.
func (x *exchange) ready() []byte { return x.in[x.body.start:x.body.end] }

// noteBody finds out which part of a body came together with the head.
func (x *exchange) noteBody() {
	b := &x.body
	b.start, b.end, b.raw = x.head, x.head, x.head
	b.limit = x.matched.BodyBytes(x.t.Limits.BodyBytes)
	if x.req.Length == 0 {
		b.whole = true
		return
	}
	b.present, b.chunked = true, x.req.Length < 0
	b.coded = b.chunked && x.down == &x.h1
	if b.chunked {
		b.chunks.Reset(x.t.Limits.HeaderBytes)
		return
	}
	k := int(min(int64(x.n-x.head), x.req.Length))
	b.end, b.raw, b.total = x.head+k, x.head+k, int64(k)
	b.left = x.req.Length - int64(k)
	b.whole = b.left == 0
}

// openBody reads what must be there before a worker is chosen. A short body is read whole, so that
// a slow upload holds no worker. Of a chunked one only the bytes are taken that came with the head.
func (x *exchange) openBody() error {
	x.noteBody()
	b := &x.body
	if !b.present {
		return nil
	}
	if b.limit > 0 && x.req.Length > b.limit {
		return errBodyLarge
	}
	if room := 4 << 10; len(x.in)-x.head < room {
		x.growIn(x.head + room)
	}
	if b.coded {
		return x.decode()
	}
	if b.chunked {
		return x.readBufferedStream()
	}
	if x.req.Expect || b.left > int64(len(x.in)-b.end) {
		return nil
	}
	for !b.whole {
		k, err := x.fill(x.in[b.end : b.end+int(b.left)])
		b.end += k
		b.left -= int64(k)
		b.total += int64(k)
		b.whole = b.left == 0
		if err != nil && !b.whole {
			return err
		}
		b.raw, x.n = b.end, b.end
	}
	return nil
}

// readBufferedStream reads an HTTP/2 body of unknown length if all of it has arrived and fits the buffer. The worker
// then receives it with a Content-Length, like a chunked body that arrived together with the headers.
func (x *exchange) readBufferedStream() error {
	b := &x.body
	size, complete := x.h2.s.Buffered()
	if !complete || size > len(x.in)-b.end {
		return nil
	}
	if b.limit > 0 && int64(size) > b.limit {
		return errBodyLarge
	}
	for !b.whole {
		n, err := x.fill(x.in[b.end:])
		b.end += n
		b.total += int64(n)
		b.raw, x.n = b.end, b.end
		if b.whole = err == io.EOF; err != nil && !b.whole {
			return err
		}
	}
	return nil
}

// growIn makes room for size bytes. Strings that were cut from the old buffer stay valid.
func (x *exchange) growIn(size int) {
	grown := make([]byte, max(size, 2*len(x.in)))
	copy(grown, x.in[:x.n])
	x.in = grown
}

// decode decodes the chunks that are there, in place.
func (x *exchange) decode() error {
	b := &x.body
	wrote, took, done, err := b.chunks.Decode(x.in[b.end:b.end], x.in[b.raw:x.n])
	b.end += wrote
	b.raw += took
	b.whole = done
	b.total += int64(wrote)
	if err != nil {
		if err.Status == 431 {
			return errTrailers
		}
		return errBodyBad
	}
	if b.limit > 0 && b.total > b.limit {
		return errBodyLarge
	}
	return nil
}

// readBody returns bytes of the body: first those that are decoded, then those that the client
// sends. io.EOF follows the last. Only one goroutine reads.
func (x *exchange) readBody(to []byte) (int, error) {
	b := &x.body
	b.taken = true
	for {
		if b.start < b.end {
			n := copy(to, x.in[b.start:b.end])
			b.start += n
			return n, nil
		}
		if b.whole {
			return 0, io.EOF
		}
		if !b.coded {
			if !b.chunked && int64(len(to)) > b.left {
				to = to[:b.left]
			}
			n, err := x.fill(to)
			b.total += int64(n)
			if !b.chunked {
				b.left -= int64(n)
				b.whole = b.left == 0
			} else if b.limit > 0 && b.total > b.limit {
				return 0, errBodyLarge
			}
			if err == io.EOF && b.chunked {
				b.whole = true
			}
			if n > 0 || b.whole && !b.chunked {
				return n, nil
			}
			return 0, err
		}
		// All that was decoded is taken: the room behind the head is free.
		if b.raw == x.n {
			b.raw, x.n = x.head, x.head
			n, err := x.fill(x.in[x.n:])
			if err != nil {
				return 0, err
			}
			x.n += n
		}
		b.start, b.end = x.head, x.head
		if err := x.decode(); err != nil {
			return 0, err
		}
	}
}

// fill waits for bytes of the client.
func (x *exchange) fill(to []byte) (int, error) {
	if !x.sliced { // otherwise the caller measures the wait, which spans several calls
		x.startBodyWait()
	}
	n, err := x.down.fill(to)
	if err == errBodyLate && x.admitSlowUpload() {
		n, err = x.down.fill(to)
	}
	if !x.sliced {
		x.body.waited += time.Since(x.body.waitStart)
	}
	return n, err
}

// settle deals with a body that nobody wants: if the rest is short and already there, it is read.
// True: the connection can be used for the next request.
func (x *exchange) settle() bool {
	b := &x.body
	switch {
	case !b.present:
		return true
	case b.lost:
		return false
	case x.req.Expect: // it is for the client to decide whether it sends the body
		return false
	case b.whole:
		return true
	case b.left > restMost:
		return false
	}
	if x.down != &x.h1 {
		return true // HTTP/2 ends only the stream
	}
	t := *x.t
	t.Timeouts.Body, t.BodyMinRate = restTime, 0
	saved := x.t
	x.t = &t
	defer func() { x.t = saved }()
	began := time.Now()
	into := x.up
	for read := 0; read <= restMost; {
		n, err := x.readBody(into)
		read += n
		if err == io.EOF {
			return true
		}
		if err != nil || time.Since(began) > 2*restTime {
			return false
		}
	}
	return false
}

// pump sends a body to the worker that does not fit the buffer. Meanwhile the goroutine of the
// exchange waits for the answer and relays it. That goroutine waits for the end of the pump before
// it gives back any buffer or connection.
type pump struct {
	x        *exchange
	conn     *upConn       // nil: no pump runs
	done     chan struct{} // one send at the end of run
	last     atomic.Bool   // the last piece is being sent
	ended    atomic.Bool
	progress atomic.Int64 // when bytes were last sent, Unix ns
	fault    error        // an error of the client; read after ended
	failed   error        // an error of the worker; read after ended
}

// startPump sends the rest of the body to c.
func (x *exchange) startPump(c *upConn) {
	m := &x.pump
	m.conn, m.fault, m.failed = c, nil, nil
	m.last.Store(false)
	m.ended.Store(false)
	m.progress.Store(time.Now().UnixNano())
	go x.pumped()
}

// stopPump ends the pump if it still runs, and waits for it. It returns whether the whole body was
// sent.
func (x *exchange) stopPump() bool {
	m := &x.pump
	if m.conn == nil {
		return x.body.whole
	}
	if !m.hasEnded() {
		x.down.interrupt()
		m.conn.Interrupt()
	}
	<-m.done
	m.conn.Resume() // the body may have been sent to its end all the same
	m.conn = nil
	x.down.resume()
	x.body.cut = m.fault != nil || m.failed != nil
	return !x.body.cut
}

// pumping says whether the pump will notice that the client leaves. It does if it reads from the
// client, or will soon. If the worker takes nothing, the pump is stuck in a write.
func (x *exchange) pumping() bool {
	m := &x.pump
	return m.conn != nil && !m.ended.Load() && time.Now().UnixNano()-m.progress.Load() < int64(sliceLeast)
}

// uploading says whether the body is sent in pieces, or has not come yet.
func (x *exchange) uploading() bool { return x.pump.conn != nil || x.body.present && !x.body.whole }

// bodySent says whether the worker has got the whole body.
func (x *exchange) bodySent() bool {
	m := &x.pump
	if m.conn == nil {
		return x.body.whole
	}
	return m.hasEnded() && m.fault == nil && m.failed == nil
}

// lastMost is how long to wait for the end of a pump that sends its last piece.
const lastMost = 100 * time.Millisecond

// hasEnded says whether the pump has ended. A worker may answer the last byte before the goroutine
// of the pump, which sent it, has run again. So it waits for a moment.
func (m *pump) hasEnded() bool {
	var began time.Time
	for n := 0; !m.ended.Load(); n++ {
		switch {
		case !m.last.Load():
			return false
		case n < 50:
			runtime.Gosched()
			continue
		case n == 50:
			began = time.Now()
		case time.Since(began) > lastMost:
			return false
		}
		time.Sleep(50 * time.Microsecond)
	}
	return true
}

// run is the pump's goroutine.
func (m *pump) run() {
	m.fault, m.failed = m.send()
	m.ended.Store(true)
	if m.fault != nil {
		m.conn.Interrupt() // ends the wait for the answer
	}
	m.done <- struct{}{}
}

// chunkRoom is the room in front of a piece of the body for the head of its chunk.
const chunkRoom = 16

func (m *pump) send() (fault, failed error) {
	x, b := m.x, &m.x.body
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for {
		if !b.chunked && b.start == b.end && b.left >= spliceLeast {
			if handled, fault, failed := m.splice(); handled {
				if fault != nil || failed != nil || b.whole {
					return fault, failed
				}
				continue
			}
		}
		n, err := x.readBody(buf[chunkRoom : len(buf)-2])
		m.last.Store(b.whole && b.start == b.end)
		if n > 0 {
			piece := buf[chunkRoom : chunkRoom+n]
			if b.chunked {
				piece = frame(buf[:], n)
			}
			if _, err := m.conn.Write(piece); err != nil {
				return nil, err
			}
			m.progress.Store(time.Now().UnixNano())
		}
		if err == io.EOF {
			if b.chunked {
				_, err = m.conn.Write(x.lastChunk(buf[:0]))
			} else {
				err = nil
			}
			return nil, err
		}
		if err != nil {
			return err, nil
		}
		if !b.chunked && b.whole && b.start == b.end {
			return nil, nil
		}
	}
}

// frame makes a chunk of the n bytes behind chunkRoom, in place.
func frame(buf []byte, n int) []byte {
	var head [chunkRoom]byte
	h := http1.AppendChunkHead(head[:0], n)
	from := chunkRoom - len(h)
	copy(buf[from:], h)
	buf[chunkRoom+n], buf[chunkRoom+n+1] = '\r', '\n'
	return buf[from : chunkRoom+n+2]
}

// hasTrailers says whether a body has trailers that may pass. They need a chunked body.
func hasTrailers(c *http1.Chunked) bool {
	for i := range c.Fields {
		if http1.TrailerAllowed(&c.Fields[i], c.Trailers) {
			return true
		}
	}
	return false
}

// appendTrailerHeader announces the trailers of a message that is forwarded in chunks. It returns the number of lines.
func appendTrailerHeader(to []byte, fields []http1.Field, b []byte) ([]byte, int) {
	var buf [128]byte
	names := http1.AppendTrailerNames(buf[:0], fields, b)
	if len(names) == 0 {
		return to, 0
	}
	return http1.AppendField(to, "Trailer", names), 1
}

// lastChunk appends the end of a chunked body, with the trailers that may pass.
func (x *exchange) lastChunk(to []byte) []byte {
	return appendTrailers(to, &x.body.chunks)
}

// appendTrailers appends the last chunk and the trailers of c that may pass.
func appendTrailers(to []byte, c *http1.Chunked) []byte {
	to = append(to, "0\r\n"...)
	if c != nil {
		for i := range c.Fields {
			if f := &c.Fields[i]; http1.TrailerAllowed(f, c.Trailers) {
				to = http1.AppendField(to, view(f.Name.Of(c.Trailers)), f.Value.Of(c.Trailers))
			}
		}
	}
	return append(to, "\r\n"...)
}

// splice lets the kernel move a long body. handled is false if it cannot.
func (m *pump) splice() (handled bool, fault, failed error) {
	x, b := m.x, &m.x.body
	from := x.down.carrier()
	if from == nil {
		return false, nil, nil
	}
	now := time.Now()
	from.SetReadDeadline(x.bodyDeadline(now))
	// The end is copied, because splice does not tell when the last byte was sent.
	n, ok, workers, err := from.Splice(m.conn.Conn, min(b.left-spliceLeast/2, spliceMost))
	if !ok {
		return false, nil, nil
	}
	if !from.Stale() { // otherwise the client has sent more than the worker takes
		b.waited += time.Since(now)
	}
	b.taken = true
	b.left -= n
	b.total += n
	b.whole = b.left == 0
	b.lost = err != nil
	m.progress.Store(time.Now().UnixNano())
	switch {
	case err == nil && n > 0:
		return true, nil, nil
	case workers:
		return true, nil, err
	case n > 0 && errors.Is(err, os.ErrDeadlineExceeded) && !x.h1.stopped.Load():
		b.lost = false // slow, but not late: the pipe is empty, and the next piece has its own time
		return true, nil, nil
	}
	return true, x.h1.fault(err), nil
}

// appendReady appends the decoded bytes, with the framing for the worker.
func (x *exchange) appendReady(to []byte) []byte {
	b := &x.body
	n := b.end - b.start
	if !b.chunked || b.whole && !hasTrailers(&b.chunks) {
		return append(to, x.ready()...)
	}
	if n > 0 {
		to = http1.AppendChunkHead(to, n)
		to = append(append(to, x.ready()...), "\r\n"...)
	}
	if b.whole {
		to = x.lastChunk(to)
	}
	return to
}
