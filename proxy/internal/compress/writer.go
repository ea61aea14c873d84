package compress

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// maxDelay is how long a response waits for more data to compress together. After that, the client
// gets what the worker has sent so far.
const maxDelay = 20 * time.Millisecond

// maxWrite is the size of the pieces in which a block is written, so that the Sink's buffer does not grow.
const maxWrite = 16 << 10

// A Sink receives a response. The length is that of the body, or -1 if it is unknown. If none is
// true, no body follows. If more is true, the next part can be delayed.
type Sink interface {
	WriteHeaders(r *http1.Response, b []byte, length int64, none bool) error
	WriteBody(b []byte, more bool) error
}

// Counts holds the totals of a Compressor.
type Counts struct {
	Responses     [Zstd + 1]atomic.Int64 // by coding
	Skipped       atomic.Int64           // responses that exceeded MaxConcurrent
	Input, Output atomic.Int64           // body bytes
}

// A Writer compresses one response at a time. It holds the headers back until the first block is
// written, so that a short body can be sent with its length.
type Writer struct {
	c        *Compressor
	to       Sink
	stream   *Stream // nil unless a response is being compressed
	headers  Headers
	accepted Accepted
	coding   Coding    // Identity until the headers are written
	flushAt  time.Time // when the held-back output is due; zero if there is none
	sent     int64     // bytes after compression
}

// Begin starts the response h to a request. If Active is true afterwards, the body must be passed to
// Write and ended by Finish. Otherwise the headers have been written, and the body goes to the Sink.
func (w *Writer) Begin(c *Compressor, to Sink, request route.Headers, h Headers, length int64, none bool) error {
	if !c.IsSuitable(&h, length) {
		return to.WriteHeaders(h.Response, h.Buffer, length, none)
	}
	h.CopyTo(w.headers.Buffer)
	h.AddVary()
	w.accepted = AcceptedBy(request)
	switch coding := w.accepted.Choose(length >= 0 && length <= BlockSize); {
	case coding == Identity, h.Status == 206:
	case h.Status == 304:
		// A cache updates only the stored response with the same tag (RFC 9111, section 4.3.4).
		if holdsWeakTag(request, h.ETag()) {
			h.WeakenETag()
		}
		length = -1
	case none:
		h.SetCoding(coding)
		length = -1
	default:
		if w.stream = c.NewStream(); w.stream == nil {
			c.Counts.Skipped.Add(1)
		}
	}
	if w.headers = h; w.stream != nil {
		w.c, w.to = c, to
		return nil
	}
	return to.WriteHeaders(h.Response, h.Buffer, length, none)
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

// Active reports whether a response is being compressed.
func (w *Writer) Active() bool { return w.stream != nil }

// FlushAt returns when the caller must call Flush, or the zero time if no output is held back.
func (w *Writer) FlushAt() time.Time { return w.flushAt }

// Write compresses part of the body.
func (w *Writer) Write(b []byte, more bool) error {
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

// Flush sends the output that is held back, if there is any.
func (w *Writer) Flush() error {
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
	body := w.stream.Pending() // the complete body
	if int64(len(body)) >= max(1, w.c.MinBytes) {
		w.coding = w.accepted.Choose(true)
		body = w.stream.Encode(w.coding, true)
	}
	length := int64(len(body))
	if hasTrailers {
		length = -1
	}
	if err := w.writeHeaders(length); err != nil {
		return err
	}
	return w.writeBlock(body, false)
}

func (w *Writer) writeHeaders(length int64) error {
	if w.coding != Identity {
		w.headers.SetCoding(w.coding)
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
	w.stream.Release()
	*w = Writer{headers: w.headers}
	return sent, heldBack
}
