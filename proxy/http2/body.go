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

	window              int // full size of the receive window
	available           int // bytes of the window that the client has not used
	pendingWindowUpdate int // bytes read but not yet returned in a WINDOW_UPDATE
}

// smallBody is the size of the smaller pooled buffer, which fits most request bodies.
const smallBody = StreamWindow / 4

var (
	smallBodies = sync.Pool{New: func() any { return new([smallBody]byte) }}
	largeBodies = sync.Pool{New: func() any { return new([StreamWindow]byte) }}
)

func (b *bodyBuffer) unread() int { return len(b.b) - b.from }

// write appends received data, switching to a larger buffer if necessary.
func (b *bodyBuffer) write(data []byte) {
	if len(data) == 0 {
		return
	}
	if len(b.b)+len(data) > cap(b.b) {
		rest := b.b[b.from:]
		to := b.b[:0]
		if need := len(rest) + len(data); need > cap(b.b) {
			switch {
			case need <= smallBody:
				to = smallBodies.Get().(*[smallBody]byte)[:0]
			case need <= StreamWindow:
				to = largeBodies.Get().(*[StreamWindow]byte)[:0]
			// The unread data exceeds the pooled buffer sizes. This happens if the window grew
			// during a fast upload and the reader then stalled.
			default:
				to = make([]byte, 0, b.window)
			}
			defer putBodyBuffer(b.b)
		}
		b.b, b.from = append(to, rest...), 0
	}
	b.b = append(b.b, data...)
}

func (b *bodyBuffer) read(to []byte) int {
	n := copy(to, b.b[b.from:])
	b.from += n
	if b.from == len(b.b) {
		putBodyBuffer(b.b)
		b.b, b.from = nil, 0
	}
	return n
}

// free discards any unread data and releases the buffer.
func (b *bodyBuffer) free() {
	putBodyBuffer(b.b)
	b.b, b.from = nil, 0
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
