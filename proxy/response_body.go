package proxy

import (
	"slices"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/wire"
)

// Every response body passes through the methods in this file. Only they know which filter, if any, is between the
// source of a body and the client.

// writeHeaders, write and end send the response in x.resp from a worker. The arguments are those of
// downstream.WriteHeaders.
func (w *responseWriter) writeHeaders(b []byte, length int64, none bool) error {
	x := w.x
	switch {
	case x.caching != nil && w.beginFill(b, length, none):
		return nil
	case !x.hasRules && x.isGeneratedPage(b): // the usual case needs no plan
		return x.downstream.WriteHeaders(&x.resp, b, length, none)
	}
	return w.writeHeadersWith(x.planForWorker(b, length), b, length, none)
}

func (w *responseWriter) writeHeadersWith(plan compress.Plan, b []byte, length int64, none bool) error {
	x := w.x
	if plan.Streams || plan.Stores() {
		if w.compression == nil {
			w.compression = new(compress.Writer)
		}
		return w.compression.Begin(x.p.compressor, (*filterOutput)(w), &x.req, plan, compress.Headers{Response: &x.resp, Buffer: b}, length, none)
	}
	return x.downstream.WriteHeaders(&x.resp, b, length, none)
}

// writeFileHeaders is like writeHeaders for a response with the given header lines for a file.
func (w *responseWriter) writeFileHeaders(f *files.File, status int, lines string, length int64, none bool) error {
	// A 206 or 304 needs the ETag and Vary of the 200, but its own headers may not show whether that
	// response is compressed.
	if status != 200 {
		plan := w.x.planForFile(f, w.build(200, f.Headers))
		return w.writeHeadersWith(plan, w.build(status, lines), length, none)
	}
	b := w.build(status, lines)
	return w.writeHeadersWith(w.x.planForFile(f, b), b, length, none)
}

// isFiltered reports whether the cache or the compression must see the body.
func (w *responseWriter) isFiltered() bool { return w.fill != nil || w.compression.Active() }

func (w *responseWriter) write(b []byte, more bool) error {
	switch {
	case w.fill != nil:
		return w.fill.write(b, more)
	case w.compression.Active():
		return w.compression.Write(b, more)
	}
	return w.writeUnfiltered(b, more)
}

// writeAfterFill is write for the output of a cacheFill.
func (w *responseWriter) writeAfterFill(b []byte, more bool) error {
	if w.compression.Active() {
		return w.compression.Write(b, more)
	}
	return w.writeUnfiltered(b, more)
}

func (w *responseWriter) writeUnfiltered(b []byte, more bool) error {
	before := w.x.p.seconds.Load()
	err := w.x.downstream.WriteBody(b, more)
	w.x.noteIfStalled(before)
	return err
}

// filterOutput implements compress.Sink.
type filterOutput responseWriter

func (f *filterOutput) WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error {
	return f.x.downstream.WriteHeaders(r, b, length, none)
}

// WriteBody applies max_request_time, because a filter can send a long body after its source has ended.
func (f *filterOutput) WriteBody(b []byte, more bool) error {
	if f.x.timing.expired(time.Now()) {
		return errRequestTimeout
	}
	return (*responseWriter)(f).writeUnfiltered(b, more)
}

func (w *responseWriter) end(trailers *http1.Chunked) error {
	if w.fill != nil {
		isDeferred, err := w.fill.end(trailers)
		if isDeferred || err != nil {
			return err
		}
	}
	if w.compression.Active() {
		err := w.compression.Finish(trailers != nil && hasTrailers(trailers))
		if w.stopCompressing(); err != nil {
			return err
		}
	}
	return w.x.downstream.end(trailers)
}

// complete is like end, but aborts the response after an error. It reports whether there was none.
func (w *responseWriter) complete(trailers *http1.Chunked) bool {
	err := w.end(trailers)
	return err == nil || w.abort("client", err)
}

// stopCompressing ends any compression, and reports whether it was still holding the headers back.
func (w *responseWriter) stopCompressing() (heldBack bool) {
	if w.compression.Active() {
		w.x.result.sent, heldBack = w.compression.Stop()
	}
	return heldBack
}

// writeOwn sends the headers in x.resp, which were parsed from b, and a short body that quorate has generated. No
// filter applies. The arguments length and none are those of downstream.WriteHeaders.
func (w *responseWriter) writeOwn(b []byte, body string, length int64, none bool) error {
	x := w.x
	if err := x.downstream.WriteHeaders(&x.resp, b, length, none); err != nil || none {
		return err
	}
	x.result.sent = int64(len(body))
	return x.downstream.WriteBody([]byte(body), false)
}

// writeLarge is like write for a body with a known length, but does not copy a large part into x.out.
func (w *responseWriter) writeLarge(b []byte) error {
	if len(b) > bufferSize && !w.compression.Active() {
		if err := w.flushOutput(w.directConn() != nil); err != nil {
			return err
		}
	}
	return w.write(b, false)
}

// maxStoredWrite is the size of the parts of a stored body, between which max_request_time applies.
const maxStoredWrite = 512 << 10

// writeStored sends a body from memory, after headers that have its length.
func (w *responseWriter) writeStored(body []byte) error {
	x := w.x
	if len(body) > bufferSize && !x.downstream.multiplexed() {
		if err := w.flushOutput(w.directConn() != nil); err != nil {
			return err
		}
	}
	for part := range slices.Chunk(body, maxStoredWrite) {
		if x.result.sent > 0 && x.timing.expired(time.Now()) {
			return errRequestTimeout
		}
		if err := x.downstream.WriteBody(part, false); err != nil {
			return err
		}
		x.result.sent += int64(len(part))
	}
	return nil
}

// directWriteSize is the size above which writePacket sends data immediately instead of buffering it.
const directWriteSize = 8 << 10

// writePacket sends in[from:to], and can overwrite the bytes before it. Small packets that arrived together are
// coalesced in x.out. Large packets are split or bypass x.out, so that x.out never grows.
func (w *responseWriter) writePacket(in []byte, from, to int, hasLength bool) error {
	x, piece := w.x, in[from:to]
	if w.isFiltered() {
		return w.write(piece, false)
	}
	if hasLength && len(piece) > directWriteSize {
		if waits := len(x.out); !x.downstream.multiplexed() && waits <= from {
			piece = in[from-waits : to]
			copy(piece, x.out)
			x.out = x.out[:0]
		} else if err := x.downstream.WriteBody(nil, true); err != nil {
			return err
		}
		return x.downstream.WriteBody(piece, false)
	}
	for len(piece) > directWriteSize {
		x.client.moreFollows = true
		if err := x.downstream.WriteBody(piece[:directWriteSize], true); err != nil {
			return err
		}
		piece = piece[directWriteSize:]
	}
	return x.downstream.WriteBody(piece, len(x.out) > directWriteSize)
}

// directConn returns the connection to which the kernel can move the rest of the body, with splice(2) or sendfile(2).
// It returns nil if the body must go to write. Call flushOutput before using the connection.
func (w *responseWriter) directConn() *wire.Conn {
	if w.isFiltered() {
		return nil
	}
	return w.x.downstream.spliceConn()
}

// flushOutput sends what waits in x.out. If moreFollows is true, the next write can share its packet.
func (w *responseWriter) flushOutput(moreFollows bool) error {
	x := w.x
	x.client.moreFollows = moreFollows && len(x.out) > 0
	return x.downstream.WriteBody(nil, true)
}

// holdsBackUntil returns when the caller must call stopHoldingBack, or the zero time if no filter holds output back.
func (w *responseWriter) holdsBackUntil() time.Time {
	switch f := w.fill; {
	case f != nil && f.isHolding:
		return f.dueAt
	case w.compression.Active() && (f == nil || f.clientErr == nil):
		return w.compression.FlushAt()
	}
	return time.Time{}
}

// stopHoldingBack sends the output that the filters hold back, if there is any.
func (w *responseWriter) stopHoldingBack() error {
	f := w.fill
	if f == nil {
		return w.flushCompression()
	}
	f.release()
	if f.clientErr == nil {
		f.clientErr = w.flushCompression()
	}
	return f.errorUnlessNeeded()
}

func (w *responseWriter) flushCompression() error {
	if !w.compression.Active() {
		return nil
	}
	return w.compression.Flush()
}

// hasSentHeaders reports whether the response has begun, and can no longer be withdrawn.
func (w *responseWriter) hasSentHeaders() bool {
	return w.x.result.status != 0 && len(w.x.out) == 0 && !w.isFiltered()
}
