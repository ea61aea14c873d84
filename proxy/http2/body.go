package http2

import (
	"sync"
	"time"
)

// bodyBuffer holds the request body data that has been received but not yet read, and the stream's
// receive window.
type bodyBuffer struct {
	b    []byte
	from int
	// later holds the data after b, once more than StreamWindow is unread. Its elements are large
	// pooled buffers, of which all but the last are full.
	later [][]byte

	window              int // full size of the receive window
	available           int // bytes of the window that the client has not used
	pendingWindowUpdate int // bytes read but not yet returned in a WINDOW_UPDATE

	credited time.Time // when the last WINDOW_UPDATE was queued
	ranEmpty bool      // the reader has caught up since the window last grew

	probeSent   time.Time // when the WINDOW_UPDATE that measures a round trip was queued, or zero
	beforeProbe int       // the bytes that the client can still send without that update
}

// smallBody is the size of the smaller pooled buffer, which fits most request bodies.
const smallBody = StreamWindow / 4

var (
	smallBodies = sync.Pool{New: func() any { return new([smallBody]byte) }}
	largeBodies = sync.Pool{New: func() any { return new([StreamWindow]byte) }}
)

func (b *bodyBuffer) unread() int {
	n := len(b.b) - b.from
	if last := len(b.later) - 1; last >= 0 {
		n += last*StreamWindow + len(b.later[last])
	}
	return n
}

// write appends received data, switching to a larger buffer or adding one if necessary.
func (b *bodyBuffer) write(data []byte) {
	if len(data) == 0 {
		return
	}
	need := b.unread() + len(data)
	if len(b.later) > 0 || need > StreamWindow {
		b.writeLater(data)
		return
	}
	if len(b.b)+len(data) > cap(b.b) {
		rest := b.b[b.from:]
		to := b.b[:0]
		if need > cap(b.b) {
			if need <= smallBody {
				to = smallBodies.Get().(*[smallBody]byte)[:0]
			} else {
				to = largeBodies.Get().(*[StreamWindow]byte)[:0]
			}
			defer putBodyBuffer(b.b)
		}
		b.b, b.from = append(to, rest...), 0
	}
	b.b = append(b.b, data...)
}

func (b *bodyBuffer) writeLater(data []byte) {
	for len(data) > 0 {
		if len(b.later) == 0 || len(b.later[len(b.later)-1]) == StreamWindow {
			b.later = append(b.later, largeBodies.Get().(*[StreamWindow]byte)[:0])
		}
		last := &b.later[len(b.later)-1]
		n := min(len(data), StreamWindow-len(*last))
		*last, data = append(*last, data[:n]...), data[n:]
	}
}

func (b *bodyBuffer) read(to []byte) (n int) {
	for {
		copied := copy(to[n:], b.b[b.from:])
		n, b.from = n+copied, b.from+copied
		if b.from < len(b.b) {
			return n
		}
		putBodyBuffer(b.b)
		b.b, b.from = nil, 0
		if len(b.later) == 0 {
			return n
		}
		b.b, b.later[0] = b.later[0], nil
		b.later = b.later[1:]
	}
}

// free discards any unread data and releases the buffers.
func (b *bodyBuffer) free() {
	putBodyBuffer(b.b)
	for _, buffer := range b.later {
		putBodyBuffer(buffer)
	}
	b.b = nil
	b.from = 0
	b.later = nil
}

func putBodyBuffer(b []byte) {
	switch cap(b) {
	case smallBody:
		smallBodies.Put((*[smallBody]byte)(b[:cap(b)]))
	case StreamWindow:
		largeBodies.Put((*[StreamWindow]byte)(b[:cap(b)]))
	}
}

// A notifier wakes a single waiting goroutine. If none is waiting, the next wait returns
// immediately.
type notifier struct {
	ch       chan struct{}
	timer    *time.Timer
	callback func() // see Stream.Notify; guarded by Conn.mu
	used     bool   // notify has been called since reset; guarded by Conn.mu
}

func newNotifier() notifier {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return notifier{ch: make(chan struct{}, 1), timer: t}
}

func (b *notifier) notify() {
	if b.used = true; b.callback != nil {
		b.callback()
	}
	select {
	case b.ch <- struct{}{}:
	default:
	}
}

func (b *notifier) reset() {
	if !b.used { // spares most requests a cache miss
		return
	}
	b.used = false
	select {
	case <-b.ch:
	default:
	}
}

// wait blocks until notify is called or the deadline passes, and reports whether it was notified. A
// zero deadline means no limit.
func (b *notifier) wait(until time.Time) bool {
	if until.IsZero() {
		<-b.ch
		return true
	}
	b.timer.Reset(time.Until(until))
	defer b.timer.Stop()
	select {
	case <-b.ch:
		return true
	case <-b.timer.C:
		return false
	}
}
