package compress

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
)

// maxDelay is how long a response waits for more data to compress together. After that, the client
// gets what the worker has sent so far.
const maxDelay = 20 * time.Millisecond

const (
	// maxWrite is the size of the pieces in which a block is written, so that the Sink's buffer does not grow.
	maxWrite = 16 << 10
	// maxDirectWrite replaces it once the headers of a body with a known length are sent, because the Sink then copies nothing.
	maxDirectWrite = 60 << 10
)

// A Sink receives a response. The length is that of the body, or -1 if it is unknown. If none is
// true, no body follows. If more is true, the next part can be delayed.
type Sink interface {
	WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error
	WriteBody(b []byte, more bool) error
}

// Counts holds the totals of a Compressor.
type Counts struct {
	Responses     [Brotli + 1]atomic.Int64 // by coding
	Reused        atomic.Int64             // responses whose body was in the store
	Skipped       atomic.Int64             // responses that a limit has left uncompressed
	Input, Output atomic.Int64             // body bytes
}

// A Plan says in which ways a response may be compressed. With the zero value, it stays unchanged.
type Plan struct {
	Key     memstore.Key // under which its body may be stored, or the zero value
	Streams bool         // it may be compressed as a Stream, if the store does not take it
}

// Stores reports whether the plan has a key.
func (p *Plan) Stores() bool { return p.Key.Kind != 0 }

// A Writer compresses one response at a time. It holds the headers back until the first block is
// written, so that a short body can be sent with its length.
type Writer struct {
	c        *Compressor
	to       Sink
	stream   *Stream   // nil unless the body is being compressed in blocks
	held     *heldBody // nil unless the body is being held back
	headers  Headers
	accepted Accepted
	coding   Coding    // Identity until the headers are written
	streams  bool      // see Plan
	flushAt  time.Time // when the held-back output is due; zero if there is none
	sent     int64     // bytes after compression
}

// Begin starts the response h to a request. While Active is true afterwards, the body must be passed to
// Write and ended by Finish. Otherwise the headers have been written, and the rest of the body goes to the Sink.
func (w *Writer) Begin(c *Compressor, to Sink, request route.Headers, plan Plan, h Headers, length int64, none bool) error {
	if !c.IsSuitable(&h, length) {
		return to.WriteHeaders(h.Response, h.Buffer, length, none)
	}
	h.CopyTo(w.headers.Buffer)
	h.AddVary()
	*w = Writer{c: c, to: to, headers: h, accepted: AcceptedBy(request), streams: plan.Streams}
	mayStore := plan.Stores() && length <= MaxStored && (w.accepted.takes(Gzip) || w.accepted.takes(Brotli))
	coding := w.accepted.Choose(length >= 0 && length <= BlockSize)
	switch {
	case h.Status == 206, !mayStore && !w.mayStream():
	case h.Status == 304:
		// A cache updates only the stored response with the same tag (RFC 9111, section 4.3.4).
		if holdsWeakTag(request, h.ETag()) {
			w.headers.WeakenETag()
		}
		length = -1
	case none && w.mayStream():
		w.headers.SetCoding(coding)
		length = -1
	case !none:
		if mayStore {
			w.held = c.hold(plan.Key, length)
		}
		if w.held != nil || w.startStream() {
			return nil
		}
	}
	return to.WriteHeaders(h.Response, w.headers.Buffer, length, none)
}

func (w *Writer) mayStream() bool { return w.streams && w.accepted.Choose(false) != Identity }

// startStream reports whether the body is compressed in blocks. If not, it counts the response as skipped.
func (w *Writer) startStream() bool {
	if w.mayStream() {
		w.stream = w.c.NewStream()
	}
	if w.stream == nil {
		w.c.Counts.Skipped.Add(1)
	}
	return w.stream != nil
}

// AcceptedBy returns the preferences of a request.
func AcceptedBy(request route.Headers) (a Accepted) {
	for value, at := request.HeaderValue("Cache-Control", 0); at > 0; value, at = request.HeaderValue("Cache-Control", at) {
		if ListContains(value, "no-transform") {
			return a
		}
	}
	for value, at := request.HeaderValue("Accept-Encoding", 0); at > 0; value, at = request.HeaderValue("Accept-Encoding", at) {
		a.Add(value)
	}
	return a
}

// holdsWeakTag reports whether the client may have cached the response with the weak form of tag.
// That is so unless If-None-Match names only the strong form.
func holdsWeakTag(request route.Headers, tag string) bool {
	tags, at := request.HeaderValue("If-None-Match", 0)
	return at == 0 || !strings.Contains(tags, tag) || strings.Contains(tags, "W/"+tag)
}

// Active reports whether a response is being compressed. It returns false for nil.
func (w *Writer) Active() bool { return w != nil && (w.stream != nil || w.held != nil) }

// FlushAt returns when the caller must call Flush, or the zero time if no output is held back.
func (w *Writer) FlushAt() time.Time { return w.flushAt }

// Write compresses part of the body.
func (w *Writer) Write(b []byte, more bool) error {
	if w.held != nil {
		if w.held.add(b) {
			if more {
				w.flushAt = w.held.dueAt()
			}
			return nil
		}
		if err := w.stopHolding(); err != nil {
			return err
		}
		if w.stream == nil {
			return w.writeBlock(b, more)
		}
	}
	w.c.Counts.Input.Add(int64(len(b)))
	for b = w.stream.Add(b); len(b) > 0; b = w.stream.Add(b) {
		if err := w.Flush(); err != nil {
			return err
		}
	}
	if !more || !w.flushAt.IsZero() {
		return nil
	}
	if len(w.stream.Pending()) > 0 || w.coding == Identity {
		w.flushAt = time.Now().Add(maxDelay)
	}
	return nil
}

// stopHolding passes on what has arrived of a held body: to a Stream, or else unchanged, which ends Active.
func (w *Writer) stopHolding() error {
	held := w.held
	defer held.close()
	held.giveUp()
	w.held = nil
	w.flushAt = time.Time{}
	if w.startStream() {
		return w.Write(held.content, false)
	}
	if err := w.writeHeaders(held.length); err != nil {
		return err
	}
	return w.writeBlock(held.content, true)
}

// Flush sends the output that is held back, if there is any.
func (w *Writer) Flush() error {
	if w.held != nil {
		if err := w.stopHolding(); err != nil {
			return err
		}
	}
	if w.stream == nil {
		return nil
	}
	w.flushAt = time.Time{}
	if w.coding == Identity {
		w.coding = w.accepted.Choose(false)
		if err := w.writeHeaders(-1); err != nil {
			return err
		}
	}
	if len(w.stream.Pending()) == 0 {
		return w.to.WriteBody(nil, true)
	}
	return w.writeBlock(w.stream.Encode(w.coding, false), true)
}

// Finish writes the last block.
func (w *Writer) Finish(hasTrailers bool) error {
	if w.coding != Identity {
		return w.writeBlock(w.stream.Encode(w.coding, true), false)
	}
	body := w.encodeWhole()
	if hasTrailers {
		if err := w.writeHeaders(-1); err != nil {
			return err
		}
		return w.writeBlock(body, false)
	}
	if err := w.writeHeaders(int64(len(body))); err != nil {
		return err
	}
	w.sent = int64(len(body))
	for size := maxWrite; len(body) > size; size = maxDirectWrite {
		if err := w.to.WriteBody(body[:size], true); err != nil {
			return err
		}
		body = body[size:]
	}
	return w.to.WriteBody(body, false)
}

// encodeWhole selects the coding of a complete body of which nothing has been sent, and returns the body in that coding.
func (w *Writer) encodeWhole() (body []byte) {
	if w.held != nil {
		body = w.held.content
	} else {
		body = w.stream.Pending()
	}
	size := int64(len(body))
	switch {
	case size < max(1, w.c.MinBytes):
	case w.held != nil:
		w.c.Counts.Input.Add(size)
		w.coding, body = w.held.finish(&w.accepted)
	default:
		w.coding = w.accepted.Choose(true)
		body = w.stream.Encode(w.coding, true)
	}
	return body
}

func (w *Writer) writeHeaders(length int64) error {
	if w.coding != Identity {
		w.headers.SetCoding(w.coding)
		if w.held != nil {
			w.headers.add("Accept-Ranges", "none") // a browser would otherwise resume it with a range of the uncompressed body
		}
		w.c.Counts.Responses[w.coding].Add(1)
	}
	return w.to.WriteHeaders(w.headers.Response, w.headers.Buffer, length, false)
}

func (w *Writer) writeBlock(b []byte, more bool) error {
	w.sent += int64(len(b))
	for ; len(b) > maxWrite; b = b[maxWrite:] {
		if err := w.to.WriteBody(b[:maxWrite], true); err != nil {
			return err
		}
	}
	return w.to.WriteBody(b, more)
}

// Stop releases an active Writer. It returns the body bytes that were written, and whether the
// headers were still held back.
func (w *Writer) Stop() (sent int64, heldBack bool) {
	sent, heldBack = w.sent, w.coding == Identity && w.sent == 0
	w.c.Counts.Output.Add(sent)
	if w.held != nil {
		w.held.close()
	} else {
		w.stream.Release()
	}
	*w = Writer{headers: w.headers}
	return sent, heldBack
}
