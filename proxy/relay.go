package proxy

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// Long bodies are moved by the kernel if both connections are plain TCP. That happens in pieces,
// because deadlines follow the progress. Everything else is copied.
const (
	spliceLeast = 32 << 10
	spliceMost  = 1 << 20
	bigBuffer   = 64 << 10
)

var bigBuffers = sync.Pool{New: func() any { return new([bigBuffer]byte) }}

// relay sends the answer in x.resp to the client. What one read brings is written at once. It
// returns whether the worker's connection can be used again. If the answer breaks off, the client's
// connection is closed, too, or withdrawn tells the caller that nothing of it had been sent. k is
// nil for a worker that speaks HTTP.
func (p *Proxy) relay(x *exchange, w *waiting, k *ajpExchange) (reusable bool) {
	r := &x.resp
	kind, length := r.Body()
	said, none := int64(-1), false
	if k != nil && r.Status == 205 {
		kind = http1.NoBody // and what comes all the same is dropped
	}
	switch {
	case kind == http1.ByLength:
		said = length
	case kind != http1.NoBody:
	case r.Status == 204: // never with a length, not even for HEAD (RFC 9110, section 8.6)
		none = true
	case x.method == "HEAD", r.Status == 304:
		none = true
		if r.HasLength {
			said = r.Length
		}
	default: // Content-Length: 0
		said = 0
	}
	if x.body.present && !x.bodySent() {
		x.closing, x.lingering = true, true // the answer came before the whole request was read
	}
	if p.draining.Load() {
		x.closing = true
	}
	if kind != http1.NoBody && kind != http1.ByLength && isEventStream(r, x.up) {
		x.beginStream()
	}
	x.status = r.Status
	w.used = w.head
	if err := x.down.begin(r, x.changed(r, x.up, w.u), said, none); err != nil {
		return p.broken(x, "client", err)
	}
	if k != nil {
		return p.relayPackets(x, k, said, none || r.Status == 205)
	}
	switch kind {
	case http1.ByLength:
		return p.relayLength(x, w, length)
	case http1.ByChunks:
		return p.relayChunks(x, w)
	case http1.UntilClose:
		return p.relayRest(x, w)
	}
	if err := x.down.end(nil); err != nil {
		return p.broken(x, "client", err)
	}
	return true
}

// broken ends an answer that cannot be completed. by is who broke it off, for the access log. If the
// client has got nothing yet, this is a failure, and the client can be told.
func (p *Proxy) broken(x *exchange, by string, err error) bool {
	if err == errStreamClosed {
		x.closedBy, x.closing = "quorate", true
		if err = x.down.end(nil); err == nil {
			return false
		}
		by = "client"
	}
	if by == "worker" && x.down.withdraw() {
		x.status, x.sent = 0, 0
		x.fails(failure{kind: failedAnswer, err: err})
		return false
	}
	p.log.Debug("response aborted", "request", x.id, "by", by, "error", err)
	x.closedBy, x.cause = by, err
	x.restricted(x.restrictionOfCause(0), "")
	x.closing, x.broken = true, true
	x.stopPump()
	x.down.abort()
	return false
}

// withdrawn is the failure of an answer that broke off before the client got any of it; nil: there is none.
func (x *exchange) withdrawn() *failure {
	if x.status != 0 {
		return nil
	}
	return &x.failed
}

// tooLong says in the log that a worker has sent more than Content-Length says. The client gets only
// what was stated, so somebody has to find the application.
func (p *Proxy) tooLong(x *exchange, u *upstream) {
	if onceAMinute(&u.long) {
		p.log.Warn("response exceeded its Content-Length and was truncated", "worker", x.worker, "context", x.context, "request", x.id)
	}
}

// relayLength relays a body of left bytes.
func (p *Proxy) relayLength(x *exchange, w *waiting, left int64) bool {
	first := int(min(left, int64(x.upN-w.head)))
	w.used += first
	left -= int64(first)
	x.sent += int64(first)
	if err := x.down.write(x.up[w.head:w.used], left > 0); err != nil {
		return p.broken(x, "client", err)
	}
	if left == 0 {
		if x.upN > w.used {
			p.tooLong(x, w.u)
		}
		if err := x.down.end(nil); err != nil {
			return p.broken(x, "client", err)
		}
		return true
	}
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for left > 0 {
		if left >= spliceLeast {
			n, ok, err := p.spliceAnswer(x, w, min(left, spliceMost))
			if ok {
				left -= n
				if err != nil {
					return false
				}
				continue
			}
		}
		n, err := p.more(x, w, buf[:min(left, bigBuffer)])
		if err != nil {
			return p.broken(x, closerOf(err), err)
		}
		left -= int64(n)
		x.sent += int64(n)
		if err := x.down.write(buf[:n], true); err != nil {
			return p.broken(x, "client", err)
		}
	}
	if err := x.down.end(nil); err != nil {
		return p.broken(x, "client", err)
	}
	return true
}

// spliceAnswer lets the kernel move up to n bytes. ok is false if it cannot.
func (p *Proxy) spliceAnswer(x *exchange, w *waiting, n int64) (moved int64, ok bool, err error) {
	to := x.down.carrier()
	if to == nil || w.c.TLS() != nil {
		return 0, false, nil
	}
	since := time.Now()
	for moved < n {
		x.arm(w.c, time.Now(), since.Add(w.timeout))
		k, ok, fromClient, err := w.c.Splice(to, n-moved)
		if !ok {
			return moved, moved > 0, nil
		}
		moved += k
		x.sent += k
		if k > 0 {
			since = time.Now()
		}
		switch {
		case err == nil && k == 0:
			p.broken(x, "worker", errShort)
			return moved, true, errShort
		case err == nil && !x.limit.IsZero() && !time.Now().Before(x.limit):
			p.broken(x, closerOf(errLate), errLate)
			return moved, true, errLate
		case err == nil:
		case fromClient:
			p.broken(x, "client", err)
			return moved, true, err
		case !errors.Is(err, os.ErrDeadlineExceeded):
			p.broken(x, "worker", err)
			return moved, true, err
		default:
			if err := p.idle(x, w, since); err != nil {
				p.broken(x, closerOf(err), err)
				return moved, true, err
			}
		}
	}
	return moved, true, nil
}

// more reads from the worker. While nothing comes it looks whether the client has left. An end of
// the connection is errShort.
func (p *Proxy) more(x *exchange, w *waiting, buf []byte) (int, error) {
	since := time.Now()
	for now := since; ; now = time.Now() {
		if !x.limit.IsZero() && !now.Before(x.limit) {
			return 0, errLate
		}
		if x.eventStreamMustClose() {
			return 0, errStreamClosed
		}
		x.arm(w.c, now, since.Add(w.timeout))
		n, err := w.c.Read(buf)
		switch {
		case n > 0:
			return n, nil
		case err == io.EOF:
			return 0, errShort
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		}
		if err := p.idle(x, w, since); err != nil {
			return 0, err
		}
	}
}

// idle is called after each slice in which no part of the answer came. An error ends the wait.
func (p *Proxy) idle(x *exchange, w *waiting, since time.Time) error {
	now, m := time.Now(), &x.pump
	if m.conn != nil && m.ended.Load() && m.fault != nil {
		if m.fault == errGone {
			return errGone
		}
		w.c.Resume() // the pump has interrupted this read, but the answer goes on
	}
	return w.outOfTime(now, since, w.timeout)
}

// outOfTime says why quorate stops waiting for a silent worker. nil: it goes on waiting.
func (w *waiting) outOfTime(now, since time.Time, timeout time.Duration) error {
	x := w.x
	switch {
	case x.p.isCut():
		return errCut
	case !x.pumping() && x.down.gone():
		return errGone
	case !x.limit.IsZero() && !now.Before(x.limit):
		return errLate
	case now.Sub(since) >= timeout:
		return errSilent
	case w.c.Lost(w.u.lost):
		return errLost
	}
	return nil
}

// closerOf says who broke an answer off, for the access log.
func closerOf(err error) string {
	switch err {
	case errGone:
		return "client"
	case errCut, errLate:
		return "quorate"
	}
	return "worker"
}

// relayChunks relays a chunked body. Each read is passed on as one chunk.
func (p *Proxy) relayChunks(x *exchange, w *waiting) bool {
	chunks := &x.chunks
	chunks.Reset(w.u.headBytes)
	for {
		wrote, took, done, err := chunks.Decode(x.up[w.used:w.used], x.up[w.used:x.upN])
		if err != nil {
			return p.broken(x, "worker", err)
		}
		x.sent += int64(wrote)
		piece := x.up[w.used : w.used+wrote]
		w.used += took
		if err := x.down.write(piece, !done); err != nil {
			return p.broken(x, "client", err)
		}
		if done {
			if err := x.down.end(chunks); err != nil {
				return p.broken(x, "client", err)
			}
			return true
		}
		if w.used != x.upN {
			continue
		}
		x.upN, w.used = 0, 0
		n, failed := p.more(x, w, x.up)
		if failed != nil {
			return p.broken(x, closerOf(failed), failed)
		}
		x.upN = n
	}
}

// relayRest relays a body that ends with the connection.
func (p *Proxy) relayRest(x *exchange, w *waiting) bool {
	x.sent += int64(x.upN - w.head)
	if err := x.down.write(x.up[w.head:x.upN], true); err != nil {
		return p.broken(x, "client", err)
	}
	for {
		n, err := p.more(x, w, x.up)
		if err == errShort { // an orderly end: FIN, and with TLS close_notify before it
			if err := x.down.end(nil); err != nil {
				p.broken(x, "client", err)
			}
			return false
		}
		if err != nil {
			return p.broken(x, closerOf(err), err)
		}
		x.sent += int64(n)
		if err := x.down.write(x.up[:n], true); err != nil {
			return p.broken(x, "client", err)
		}
	}
}
