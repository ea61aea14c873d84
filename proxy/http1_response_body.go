package proxy

import (
	"errors"
	"os"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

func (t *http1Transport) framing() (http1.Body, int64) { return t.x.resp.Body() }

func (t *http1Transport) expectBody(length int64, _ bool) {
	if t.left = length; length < 0 {
		t.chunks.Reset(t.u.maxHeaderBytes)
	}
}

func (t *http1Transport) relayBody() bool {
	switch kind, _ := t.framing(); kind {
	case http1.ByLength:
		return t.relayFixedLength()
	case http1.ByChunks:
		return t.relayChunks()
	case http1.UntilClose:
		return t.relayUntilClose()
	}
	return t.x.response.complete(nil)
}

// discardBody consumes only the part of the body that has already arrived. Closing the connection is
// cheaper than waiting for the rest.
func (t *http1Transport) discardBody() bool {
	x := t.x
	if !x.response.complete(nil) {
		return false
	}
	buffered := x.upstreamBuf[t.used:x.upstreamBufLen]
	switch kind, length := x.resp.Body(); kind {
	case http1.NoBody:
		return true
	case http1.ByLength:
		t.used += int(min(length, int64(len(buffered))))
		return length <= int64(len(buffered))
	case http1.ByChunks:
		t.chunks.Reset(t.u.maxHeaderBytes)
		_, took, done, err := t.chunks.Decode(buffered[:0], buffered)
		t.used += took
		return done && err == nil
	}
	return false
}

func (t *http1Transport) skipBody() bool {
	x := t.x
	kind, length := t.framing()
	if kind == http1.NoBody || kind == http1.UntilClose {
		return kind == http1.NoBody
	}
	t.left = length
	t.chunks.Reset(t.u.maxHeaderBytes)
	for skip := beginSkip(); ; {
		buffered := x.upstreamBuf[t.used:x.upstreamBufLen]
		if kind == http1.ByLength {
			took := min(t.left, int64(len(buffered)))
			t.used += int(took)
			t.left -= took
			if t.left == 0 {
				return true
			}
		} else {
			_, took, done, err := t.chunks.Decode(buffered[:0], buffered)
			t.used += took
			if done || err != nil {
				return err == nil
			}
		}
		skip.bytes += len(buffered)
		if t.used < x.upstreamBufLen || !skip.mayContinue() {
			return false
		}
		n, err := t.readBriefly(x.upstreamBuf)
		if n == 0 || err != nil {
			return false
		}
		t.used = 0
		x.upstreamBufLen = n
	}
}

// readAhead adds what else has arrived after a read that has filled a small buffer, so that one write to the
// client can carry both. After an error, the next read fails too.
func (t *http1Transport) readAhead() {
	if x := t.x; x.upstreamBufLen == len(x.upstreamBuf) && x.upstreamBufLen < bigPiece {
		x.enlargeUpstreamBuf()
		n, _ := t.c.TryRead(x.upstreamBuf[x.upstreamBufLen:])
		x.upstreamBufLen += n
	}
}

// relayFixedLength relays the remaining t.left bytes of a response body.
func (t *http1Transport) relayFixedLength() bool {
	x := t.x
	if t.left > int64(x.upstreamBufLen-t.headerLen) && (t.left < minSplice+bufferSize || !t.canSplice()) {
		t.readAhead()
	}
	first := int(min(t.left, int64(x.upstreamBufLen-t.headerLen)))
	t.used += first
	t.left -= int64(first)
	x.result.sent += int64(first)
	if x.upstreamBufLen > t.used {
		t.logExcessBody()
	}
	if err := t.writeAndSplice(x.upstreamBuf[t.headerLen:t.used]); err != nil {
		return x.response.abort("client", err)
	}
	if t.left == 0 {
		return x.response.complete(nil)
	}
	x.enlargeUpstreamBuf()
	buf := x.upstreamBuf
	for t.left > 0 {
		if t.left >= minSplice && !t.quiet && t.canSplice() {
			if ok, by, err := t.spliceResponse(min(t.left, maxSplice)); err != nil {
				return x.response.abort(by, err)
			} else if ok {
				continue
			}
		}
		n, err := t.read(buf[:min(t.left, bigPiece)], true)
		if err != nil {
			return x.response.abort(closerOf(err), err)
		}
		t.left -= int64(n)
		x.result.sent += int64(n)
		if err := x.response.write(buf[:n], true); err != nil {
			return x.response.abort("client", err)
		}
	}
	return x.response.complete(nil)
}

// relayChunks relays a chunked body. The data of each read is forwarded as one chunk.
func (t *http1Transport) relayChunks() bool {
	x := t.x
	chunks := &t.chunks
	for {
		t.readAhead()
		wrote, took, done, err := chunks.Decode(x.upstreamBuf[t.used:t.used], x.upstreamBuf[t.used:x.upstreamBufLen])
		if err != nil {
			return x.response.abort("worker", err)
		}
		x.result.sent += int64(wrote)
		piece := x.upstreamBuf[t.used : t.used+wrote]
		t.used += took
		if err := x.response.write(piece, !done); err != nil {
			return x.response.abort("client", err)
		}
		if done {
			return x.response.complete(chunks)
		}
		if t.used != x.upstreamBufLen {
			continue
		}
		x.upstreamBufLen, t.used = 0, 0
		n, failed := t.read(x.upstreamBuf, true)
		if failed != nil {
			return x.response.abort(closerOf(failed), failed)
		}
		x.upstreamBufLen = n
	}
}

// relayUntilClose relays a body that is delimited by closing the connection.
func (t *http1Transport) relayUntilClose() bool {
	x := t.x
	x.result.sent += int64(x.upstreamBufLen - t.headerLen)
	if err := x.response.write(x.upstreamBuf[t.headerLen:x.upstreamBufLen], true); err != nil {
		return x.response.abort("client", err)
	}
	for {
		n, err := t.read(x.upstreamBuf, true)
		if err == errTruncated { // EOF is the normal end of this kind of body (with TLS, after close_notify)
			x.response.complete(nil)
			return false
		}
		if err != nil {
			return x.response.abort(closerOf(err), err)
		}
		x.result.sent += int64(n)
		if err := x.response.write(x.upstreamBuf[:n], true); err != nil {
			return x.response.abort("client", err)
		}
	}
}

// writeAndSplice sends the start of a body with a known length. If at least minSplice bytes remain, it
// also splices the data that has already arrived.
func (t *http1Transport) writeAndSplice(start []byte) error {
	x, pipe := t.x, t.openPipe(t.left)
	if pipe == nil {
		return x.response.write(start, t.left > 0)
	}
	defer pipe.Close()
	x.client.moreFollows = t.fillPipe(pipe, t.left) > 0
	if err := x.response.write(start, false); err != nil {
		return err
	}
	return t.drainPipe(pipe)
}

// spliceResponse moves up to n body bytes with splice(2). ok is false if the connections do not
// support that. An error comes with the party that is responsible for it.
func (t *http1Transport) spliceResponse(n int64) (ok bool, by string, err error) {
	x, since := t.x, time.Now()
	for moved := int64(0); moved < n; {
		t.setDeadline(time.Now(), since.Add(t.timeout))
		before := x.p.seconds.Load()
		k, ok, fromClient, err := t.c.Splice(x.response.directConn(), n-moved)
		x.noteIfStalled(before) // Splice waits for the worker for at most a poll interval
		if !ok {
			return moved > 0, "", nil
		}
		moved += k
		t.left -= k
		x.result.sent += k
		if k > 0 {
			since = time.Now()
		}
		switch {
		case err == nil && k == 0:
			return true, "worker", errTruncated
		case err == nil && x.timing.expired(time.Now()):
			return true, "quorate", errRequestTimeout
		case err == nil:
		case fromClient:
			return true, "client", err
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return true, "worker", err
		default:
			if err := t.checkBodyProgress(since); err != nil {
				return true, closerOf(err), err
			}
			if time.Since(since) >= minPollInterval { // let read park the request
				t.since, t.quiet = since, true
				return true, "", nil
			}
		}
	}
	return true, "", nil
}
