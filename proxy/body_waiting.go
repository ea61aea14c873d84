package proxy

import (
	"time"

	"github.com/quorate/quorate/proxy/http2"
)

// The end of an HTTP/1.1 connection arrives after the body. To notice that the client of a waiting request
// leaves, the replica therefore keeps reading the body into the request's buffer.

const (
	// maxWaitingBody is the size of the largest HTTP/1.1 body that can wait for a worker.
	maxWaitingBody = 64 << 10
	// readAheadTime is how long readAhead waits for more of the body.
	readAheadTime = 10 * time.Millisecond
)

// isPending reports whether the client's HTTP/1.1 connection has yet to deliver a part of the body.
func (b *requestBody) isPending() bool {
	return b.present && !b.complete && !b.x.downstream.multiplexed()
}

// mayHideDisconnect reports whether the body is too large to wait. A client that expects 100 Continue hides
// nothing for as long as it holds its body back.
func (b *requestBody) mayHideDisconnect() bool {
	isHeldBack := b.x.req.Expect && b.total == 0
	return b.isPending() && !isHeldBack && b.total+b.remaining > maxWaitingBody
}

// memoryWhileWaiting returns the approximate number of bytes that the body can occupy while its request waits.
func (b *requestBody) memoryWhileWaiting() int {
	switch {
	case !b.present:
		return 0
	case b.complete:
		return len(b.x.req.buf)
	}
	return len(b.x.req.buf) + max(maxWaitingBody, http2.StreamWindow)
}

// readAhead appends the body bytes that have arrived to the buffer, until the body is too large to wait.
func (b *requestBody) readAhead() error {
	x, r := b.x, &b.x.req
	b.waitDeadline = time.Now().Add(readAheadTime)
	for b.isPending() && !b.mayHideDisconnect() {
		b.raw, r.buffered = b.end, b.end // drops the framing of the decoded chunks
		if b.end == len(r.buf) {
			r.grow(r.headerLen + maxWaitingBody + 1)
		}
		room := r.buf[b.end:]
		if !b.chunkEncoded {
			room = room[:min(int64(len(room)), b.remaining)]
		}
		n, err := x.downstream.readBody(room)
		if err == errBodyTimeout {
			break
		}
		if err != nil {
			return err
		}
		if err := b.addReadAhead(n); err != nil {
			return err
		}
	}
	x.facts.PartialBody = b.present && !b.complete
	return nil
}

// addReadAhead counts and decodes n bytes that have been read to the end of the buffer.
func (b *requestBody) addReadAhead(n int) error {
	b.x.req.buffered += n
	if b.chunkEncoded {
		return b.decodeChunks()
	}
	b.end += n
	b.raw = b.end
	b.total += int64(n)
	b.remaining -= int64(n)
	b.complete = b.remaining == 0
	return nil
}
