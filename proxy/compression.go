package proxy

import (
	"errors"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/compress"
)

// Compression holds the settings for rules with `compress: true`.
type Compression = compress.Settings

// maxCompressionDelay is how long a response waits for more data to compress together. After that,
// the client gets what the worker has sent so far.
const maxCompressionDelay = 20 * time.Millisecond

// A compressedResponse is the state of a response that is being compressed. Its headers are held
// back until the first block is written, so that a short body can be sent with its length.
type compressedResponse struct {
	stream   *compress.Stream // nil unless the response is being compressed
	headers  compress.Headers
	accepted compress.Accepted
	coding   compress.Coding // Identity until the headers are written
	flushAt  time.Time       // when the held-back output is due; zero if there is none
	sent     int64           // bytes after compression
}

// writeHeaders, writeBody and endBody send the response in x.resp from a worker or a file. They are
// like the corresponding methods of downstream, but compress the response if a rule enables it.
func (x *exchange) writeHeaders(b []byte, length int64, none bool) error {
	if !x.matched.Compresses() {
		return x.downstream.writeHeaders(&x.resp, b, length, none)
	}
	c, h := &x.compression, compress.Headers{Response: &x.resp, Buffer: b}
	if !x.p.compressor.IsSuitable(&h, length) {
		return x.downstream.writeHeaders(&x.resp, b, length, none)
	}
	h.CopyTo(c.headers.Buffer)
	h.AddVary()
	c.accepted = x.acceptedCodings()
	switch coding := c.accepted.Choose(length >= 0 && length <= compress.BlockSize); {
	case coding == compress.Identity, x.resp.Status == 206:
	case x.resp.Status == 304:
		// A cache updates only the stored response with the same tag (RFC 9111, section 4.3.4).
		if x.holdsWeakTag(h.ETag()) {
			h.WeakenETag()
		}
		length = -1
	case none:
		h.SetCoding(coding)
		length = -1
	default:
		if c.stream = x.p.compressor.NewStream(); c.stream == nil {
			x.p.stats.counts.Add(x.shard, countCompressionSkipped, 1)
		}
	}
	if c.headers = h; c.stream != nil {
		return nil
	}
	return x.downstream.writeHeaders(&x.resp, h.Buffer, length, none)
}

func (x *exchange) acceptedCodings() (a compress.Accepted) {
	for value := range x.req.headerValues("Cache-Control") {
		if compress.ListContains(value, "no-transform") {
			return a
		}
	}
	for value := range x.req.headerValues("Accept-Encoding") {
		a.Add(value)
	}
	return a
}

// holdsWeakTag reports whether the client may have cached the response with the weak form of tag.
// That is so unless If-None-Match names only the strong form.
func (x *exchange) holdsWeakTag(tag string) bool {
	f, _ := x.req.nextHeader("If-None-Match", 0)
	if f == nil {
		return true
	}
	tags := x.req.text(f.Value)
	return !strings.Contains(tags, tag) || strings.Contains(tags, "W/"+tag)
}

func (x *exchange) writeBody(b []byte, more bool) error {
	c := &x.compression
	if c.stream == nil {
		return x.downstream.write(b, more)
	}
	x.p.stats.counts.Add(x.shard, countCompressionInput, int64(len(b)))
	for b = c.stream.Add(b); len(b) > 0; b = c.stream.Add(b) {
		if err := x.flushCompressed(); err != nil {
			return err
		}
	}
	if more && c.flushAt.IsZero() && (len(c.stream.Pending()) > 0 || c.coding == compress.Identity) {
		c.flushAt = time.Now().Add(maxCompressionDelay)
	}
	return nil
}

func (x *exchange) endBody(trailers *http1.Chunked) error {
	if x.compression.stream != nil {
		err := x.writeLastBlock(trailers != nil && hasTrailers(trailers))
		if x.stopCompressing(); err != nil {
			return err
		}
	}
	return x.downstream.end(trailers)
}

// flushCompressed sends the output that compression holds back, if there is any.
func (x *exchange) flushCompressed() error {
	c := &x.compression
	if c.stream == nil {
		return nil
	}
	c.flushAt = time.Time{}
	if c.coding == compress.Identity {
		c.coding = c.accepted.Choose(false)
		if err := x.writeCompressedHeaders(-1); err != nil {
			return err
		}
	}
	if len(c.stream.Pending()) == 0 {
		return x.downstream.write(nil, true)
	}
	return x.writeBlock(c.stream.Encode(c.coding, false), true)
}

func (x *exchange) writeLastBlock(hasTrailers bool) error {
	c := &x.compression
	if c.coding != compress.Identity {
		return x.writeBlock(c.stream.Encode(c.coding, true), false)
	}
	body := c.stream.Pending() // the complete body
	if int64(len(body)) >= max(1, x.p.compressor.MinBytes) {
		c.coding = c.accepted.Choose(true)
		body = c.stream.Encode(c.coding, true)
	}
	length := int64(len(body))
	if hasTrailers {
		length = -1
	}
	if err := x.writeCompressedHeaders(length); err != nil {
		return err
	}
	return x.writeBlock(body, false)
}

func (x *exchange) writeCompressedHeaders(length int64) error {
	c := &x.compression
	if c.coding != compress.Identity {
		c.headers.SetCoding(c.coding)
		x.p.stats.counts.Add(x.shard, countGzip+int(c.coding-compress.Gzip), 1)
	}
	return x.downstream.writeHeaders(&x.resp, c.headers.Buffer, length, false)
}

// writeBlock writes in pieces that fit exchange.out, so that this buffer does not grow.
func (x *exchange) writeBlock(b []byte, more bool) error {
	x.compression.sent += int64(len(b))
	for ; len(b) > bufferSize; b = b[bufferSize:] {
		if err := x.downstream.write(b[:bufferSize], true); err != nil {
			return err
		}
	}
	return x.downstream.write(b, more)
}

// stopCompressing releases the stream, if there is one. It reports whether the response headers were
// still held back.
func (x *exchange) stopCompressing() (unsent bool) {
	c := &x.compression
	if c.stream == nil {
		return false
	}
	unsent, x.result.sent = c.coding == compress.Identity && c.sent == 0, c.sent
	x.p.stats.counts.Add(x.shard, countCompressionOutput, c.sent)
	c.stream.Release()
	*c = compressedResponse{headers: c.headers}
	return unsent
}

// readFromWorker is readInterval for the response body. If the worker
// pauses, it first sends the output that compression holds back.
func (w *roundTrip) readFromWorker(to []byte, now time.Time) (int, error) {
	x, c := w.x, w.c
	if due := x.compression.flushAt; !due.IsZero() {
		if now.Before(due) {
			x.setUpstreamDeadline(c, now, due)
			if n, err := c.Read(to); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
				return n, err
			}
		}
		if x.flushCompressed() != nil {
			return 0, errClientGone
		}
		now = time.Now()
	}
	return w.readInterval(to, now, w.since.Add(w.timeout))
}
