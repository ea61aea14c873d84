package proxy

import (
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

// A bodyPump streams a request body that does not fit the buffer to the worker, on its own
// goroutine. Meanwhile the exchange's goroutine waits for the response and relays it.
//
// While the pump runs, it owns exchange.body and the part of req.buf after the headers. The
// exchange must call stop before it releases any buffer or connection.
type bodyPump struct {
	x          *exchange
	conn       uploadTarget  // nil if no pump is running
	goRun      func()        // run, stored to avoid allocating a closure
	done       chan struct{} // receives one value when run returns
	finalWrite atomic.Bool   // the final piece is being written
	ended      atomic.Bool
	progress   atomic.Int64 // the time of the last write, in Unix nanoseconds
	clientErr  error        // the error from reading the client's body; valid once ended is true
	workerErr  error        // the error from writing to the worker; valid once ended is true
}

// An uploadTarget is a *workerConn or an *http2Transport.
type uploadTarget interface {
	Interrupt() // ends the writes to the worker, and the wait for its response
	Resume()
}

// start starts streaming the rest of the body to c.
func (m *bodyPump) start(c uploadTarget) {
	m.conn = c
	m.clientErr = nil
	m.workerErr = nil
	m.finalWrite.Store(false)
	m.ended.Store(false)
	m.progress.Store(time.Now().UnixNano())
	go m.goRun()
}

// stop interrupts the pump if it is still running, and waits for it to exit. It reports whether
// the whole body was sent.
func (m *bodyPump) stop() bool {
	x := m.x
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

// watchesClient reports whether the pump would notice a client disconnect, because it is
// reading from the client or soon will be. A pump that is blocked writing to the worker would not
// notice.
func (m *bodyPump) watchesClient() bool {
	return m.conn != nil && !m.ended.Load() && time.Now().UnixNano()-m.progress.Load() < int64(minPollInterval)
}

// uploading reports whether the body is being streamed or has not fully arrived.
func (m *bodyPump) uploading() bool { return m.conn != nil || (m.x.body.present && !m.x.body.complete) }

// receivedAll reports whether the whole body has been read from the client. The final write to the
// worker may still be in progress.
func (m *bodyPump) receivedAll() bool {
	if m.conn == nil {
		return m.x.body.complete
	}
	return m.finalWrite.Load()
}

// sentAll reports whether the whole body has been sent to the worker.
func (m *bodyPump) sentAll() bool {
	if m.conn == nil {
		return m.x.body.complete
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
	switch to := m.conn.(type) {
	case *workerConn:
		m.clientErr, m.workerErr = m.sendBody(to)
	case *http2Transport:
		m.clientErr, m.workerErr = to.sendBody(m)
	}
	m.ended.Store(true)
	if m.clientErr != nil {
		m.conn.Interrupt() // unblocks the wait for the response
	}
	m.done <- struct{}{}
}

// chunkRoom is the space reserved in front of body data for the chunk-size line.
const chunkRoom = 16

// uploadBuffer is the buffer size for copying a request body. It is smaller than bigBuffer, because an
// upload holds it for as long as a slow client or worker takes.
const uploadBuffer = 24 << 10

var uploadBuffers = sync.Pool{New: func() any { return new([uploadBuffer]byte) }}

func (m *bodyPump) sendBody(c *workerConn) (fault, failed error) {
	b := &m.x.body
	buf := uploadBuffers.Get().(*[uploadBuffer]byte)
	defer uploadBuffers.Put(buf)
	for {
		if !b.chunked && b.start == b.end && b.remaining >= minSplice {
			if handled, fault, failed := m.spliceBody(c); handled {
				if fault != nil || failed != nil {
					return fault, failed
				}
				continue
			}
		}
		n, err := b.read(buf[chunkRoom : len(buf)-2])
		m.finalWrite.Store(b.complete && b.start == b.end)
		if n > 0 {
			piece := buf[chunkRoom : chunkRoom+n]
			if b.chunked {
				piece = frameChunk(buf[:], n)
			}
			if _, err := c.Write(piece); err != nil {
				return nil, err
			}
			m.progress.Store(time.Now().UnixNano())
		}
		if err == io.EOF {
			if b.chunked {
				_, err = c.Write(appendTrailers(buf[:0], &b.chunks))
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

// spliceBody waits for the next part of a long body and moves it with splice(2). The handled result is
// false if the connections do not support splicing. fault is an error on the client's side, and failed
// is an error on the worker's side.
func (m *bodyPump) spliceBody(c *workerConn) (handled bool, fault, failed error) {
	x, b := m.x, &m.x.body
	from := x.downstream.spliceConn()
	if from == nil {
		return false, nil, nil
	}
	pipe := wire.OpenPipe(from, c.Conn)
	if pipe == nil {
		return false, nil, nil
	}
	defer pipe.Close()
	b.startWait()
	from.SetReadDeadline(b.waitDeadline)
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
