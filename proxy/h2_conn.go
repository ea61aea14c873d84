package proxy

import (
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/proxy/http2"
)

// h2Conn is a connection of HTTP/2. Its requests have goroutines of their own.
type h2Conn struct {
	*http2.Conn
	c     *client
	in    *[h2BufferSize]byte // nil as long as nothing is there
	n     int                 // how many bytes of it are filled
	since time.Time           // when the frame began that they belong to
	dry   bool                // the last look found nothing, not even inside TLS
}

const h2BufferSize = 2 * http2.MaxFrame

// slowFrame is how long a frame may take. After that the data in it is passed on as it comes, because a limit
// counts how fast it comes.
const slowFrame = time.Second

// lateBytes is how much may come after the end of a connection: what the windows allow, and frames without data.
// Who sends more does not read.
const lateBytes = 2 * http2.ConnWindow

var h2Buffers = sync.Pool{New: func() any { return new([h2BufferSize]byte) }}

// Take and Give are wire.Buffers: a buffer is held only when there is something to read.
func (h *h2Conn) Take() []byte {
	if h.in == nil {
		h.in = h2Buffers.Get().(*[h2BufferSize]byte)
	}
	return h.in[h.n:]
}

// Give puts the buffer back when there was nothing to read.
func (h *h2Conn) Give() {
	if h.in != nil {
		h2Buffers.Put(h.in)
		h.in, h.dry = nil, true
	}
}

// beginH2 begins HTTP/2. first is what has come already. False: the client is told to go elsewhere.
func (c *client) beginH2(first []byte) bool {
	if c.surplus {
		c.refuseH2()
		return false
	}
	p := c.l.p
	h := &h2Conn{c: c}
	h.n = copy(h.Take(), first)
	h.Conn = http2.New(http2.Config{
		Writer:      c.conn,
		Begin:       h.begin,
		Over:        c.conn.Wake,
		Streams:     p.c.MaxStreams,
		HeaderBytes: c.t.Limits.HeaderBytes,
		WebSockets:  slices.ContainsFunc(p.c.Upstream.Upgrade.Protocols, func(s string) bool { return s == "*" || strings.EqualFold(s, "websocket") }),
	})
	c.requests = 0 // the preface was taken for one
	p.h2Clients.Add(1)
	c.h2.Store(h)
	return true
}

// refuseH2 tells a client that is too many to go elsewhere.
func (c *client) refuseH2() {
	if _, err := c.conn.Write(http2.AppendRefusal(nil, http2.EnhanceYourCalm)); err == nil {
		c.l.lingerFor(c.conn, true)
	}
}

// sendAway tells the clients of HTTP/2 to send their next requests on another connection.
func (l *listener) sendAway() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.clients {
		if h := c.h2.Load(); h != nil {
			h.Leave()
		}
	}
}

// serve reads frames until the connection ends, and closes it. It returns earlier if a new goroutine waits for
// the next one: see restAfter.
func (h *h2Conn) serve(rested bool) {
	c := h.c
	for ; ; rested = false {
		if h.n > 0 {
			receive := h.Receive
			if !h.since.IsZero() && time.Since(h.since) > slowFrame {
				receive = h.ReceiveSlow
			}
			taken, err := receive(h.in[:h.n])
			h.n = copy(h.in[:], h.in[taken:h.n])
			if err != nil {
				if err == http2.ErrFlood {
					h.calm()
				}
				h.close(err != http2.ErrFlood)
				return
			}
			if taken > 0 {
				h.since = time.Time{}
			}
		}
		if h.n == 0 {
			h.Give()
		} else if h.since.IsZero() {
			h.since = time.Now()
		}
		ended, rests := h.await(rested)
		switch {
		case rests:
			since, limit, _ := h.due(time.Now())
			h.arm(since, limit)
			c.l.p.serving.Add(1)
			go h.rest()
			return
		case ended:
			return
		}
	}
}

// await waits for more. ended: the connection is closed. rests: there is nothing, and a new goroutine is to wait.
func (h *h2Conn) await(rested bool) (ended, rests bool) {
	c := h.c
	p := c.l.p
	for {
		now := time.Now()
		since, limit, idle := h.due(now)
		left := limit - now.Sub(since)
		switch {
		case p.isCut():
			h.close(false)
			return true, false
		case limit > 0 && left <= 0, idle && (h.Done() || p.draining.Load() && p.graceOver.Load()):
			h.Stop()
			h.close(true)
			return true, false
		}
		rests = h.n == 0 && !rested && (limit <= 0 || left > 2*p.rest)
		if rests {
			c.conn.Arm(now, p.rest, 2*p.rest)
		} else {
			h.arm(since, limit)
		}
		h.dry = false
		var n int
		var err error
		if h.n == 0 {
			n, err = c.conn.ReadIdle(h)
		} else {
			n, err = c.conn.Read(h.in[h.n:])
		}
		if n > 0 {
			h.n += n
			return false, false
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			h.close(false)
			return true, false
		}
		c.l.interrupted(c)
		if rests && h.dry && !h.Done() {
			return false, true
		}
		rested = false
	}
}

// due says since when the client has had time for what it sends next, and how much; 0: any. idle: it has no request
// open.
func (h *h2Conn) due(now time.Time) (since time.Time, limit time.Duration, idle bool) {
	t := &h.c.l.p.tuning.Load().Timeouts
	since, idle = h.Idle()
	if slow := h.Slow(); !slow.IsZero() {
		return slow, t.Header, idle
	}
	switch {
	case !idle:
		return now, t.Idle, idle
	case h.n > 0:
		return h.since, t.Header, idle
	}
	return since, t.Idle, idle
}

// arm ends the next read soon after limit has passed since then; 0: never.
func (h *h2Conn) arm(since time.Time, limit time.Duration) {
	if limit > 0 {
		h.c.conn.Arm(since, limit, limit+limit/16)
	} else {
		h.c.conn.SetReadDeadline(time.Time{})
	}
}

// rest waits for the next frame, then serves it. Its stack is the smallest, so it does nothing else before.
func (h *h2Conn) rest() {
	defer h.c.l.p.serving.Done()
	_ = h.c.conn.Wait() // serve finds out why it has returned
	h.serve(true)
}

// calmTime is how long a client that floods has to wait for the end of its connection.
const calmTime = time.Second

// calm keeps the connection of a client that floods, but no longer reads it. Such a client often comes again as soon as
// its connection is closed, and makes the same work once more.
func (h *h2Conn) calm() {
	if h.End() {
		h.Give()
		p := h.c.l.p
		p.whileFewLinger(func() { _ = syncutil.Sleep(p.life, calmTime) }) // it is cut short when everything ends
	}
}

// close ends the connection after the last request. orderly: the client may still be reading.
func (h *h2Conn) close(orderly bool) {
	c, p := h.c, h.c.l.p
	reached := h.End()
	h.Give()
	c.l.interrupted(c) // Over may have woken it
	if orderly && reached && c.conn.CloseWrite() == nil {
		p.whileFewLinger(func() { c.conn.Finish(p.linger, lateBytes) })
	}
	c.close()
	p.h2Clients.Add(-1)
}

// begin hands a request to a goroutine of its own.
func (h *h2Conn) begin(s *http2.Stream) {
	c := h.c
	p := c.l.p
	if t := p.tuning.Load(); c.t != t {
		c.t = t
		c.peer.Trusted = t.trusts(c.peer.Addr)
	}
	c.requests++
	if limit := c.t.Limits.RequestsPerConnection; limit > 0 && c.requests >= limit || p.draining.Load() {
		h.Leave()
	}
	x := p.take()
	x.t, x.l = c.t, c.l
	x.h2 = h2{x: x, c: c, s: s, peer: c.peer}
	x.down, x.peer = &x.h2, &x.h2.peer
	p.goroutines.Serve(x)
}
