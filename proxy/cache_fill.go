package proxy

import (
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/internal/compress"
)

// A cacheFill is the filter of the responseWriter that passes a worker's body to the cache. It first holds the response
// back, so that a slow client delays neither the worker nor the requests that wait for the entry. If the worker is slow
// instead, the client gets each part as it arrives.
type cacheFill struct {
	w *responseWriter

	isHolding bool
	headers   []byte // the buffer of x.resp while it is held back
	length    int64
	none      bool
	began     time.Time
	dueAt     time.Time

	clientErr error // the client has left, but the body is still read for the cache
}

// beginFill is writeHeaders for a response that the cache may store. It reports whether it has taken the headers.
func (w *responseWriter) beginFill(b []byte, length int64, none bool) bool {
	x, c := w.x, w.x.caching
	if c.IsFilling() {
		c.RefuseIfPrivate(cache.Headers{Fields: x.resp.Fields, Buffer: b})
	}
	if !c.IsFilling() {
		c.DiscardBody()
		return false
	}
	h := compress.Headers{Response: &x.resp, Buffer: b}
	h.CopyTo(c.fill.headers)
	now := time.Now()
	c.fill = cacheFill{w: w, isHolding: true, headers: h.Buffer, length: length, none: none, began: now, dueAt: compress.HoldUntil(now, now)}
	w.fill = &c.fill
	return true
}

func (f *cacheFill) write(b []byte, more bool) error {
	c := f.w.x.caching
	if !c.IsFilling() || !c.Add(b) {
		if err := f.stop(); err != nil {
			return err
		}
		return f.w.write(b, more)
	}
	switch {
	case f.isHolding && len(b) > 0:
		f.dueAt = compress.HoldUntil(f.began, time.Now())
	case !f.isHolding && f.clientErr == nil:
		f.clientErr = f.w.writeAfterFill(b, more)
	}
	return f.errorUnlessNeeded()
}

// errorUnlessNeeded returns the error of the client's connection, unless the response must be read nevertheless.
func (f *cacheFill) errorUnlessNeeded() error {
	if f.clientErr == nil || f.w.x.outlivesClient() {
		return nil
	}
	return f.clientErr
}

// release sends what is held back, if there is anything.
func (f *cacheFill) release() {
	if !f.isHolding {
		return
	}
	f.isHolding = false
	w := f.w
	f.clientErr = w.writeHeadersWith(w.x.planForWorker(f.headers, f.length), f.headers, f.length, f.none)
	for rest := w.x.caching.Received(); f.clientErr == nil; {
		part := rest[:min(len(rest), bufferSize)]
		rest = rest[len(part):]
		f.clientErr = w.writeAfterFill(part, true)
		if len(rest) == 0 {
			break
		}
	}
}

// stop removes the filter from a response that is not stored, and lets the client have that response.
func (f *cacheFill) stop() error {
	f.release()
	f.w.x.caching.DiscardBody()
	f.w.fill = nil
	return f.clientErr
}

// end stores the complete body. If the result is true, the client gets the stored response after the attempt.
func (f *cacheFill) end(trailers *http1.Chunked) (isDeferred bool, err error) {
	c := f.w.x.caching
	isStored := c.IsFilling() && c.Store(trailers != nil && hasTrailers(trailers))
	if isStored && f.isHolding {
		c.UseStored()
		f.w.fill = nil
		return true, nil
	}
	return false, f.stop()
}

// abandonFill ends any fill of a response that is aborted, and reports whether the response was still held back.
func (w *responseWriter) abandonFill() (heldBack bool) {
	f := w.fill
	if f == nil {
		return false
	}
	w.fill = nil
	w.x.caching.Abandon()
	w.x.caching.DiscardBody()
	return f.isHolding
}
