package proxy

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/route"
)

// An h2Conn is an HTTP/2 client connection. One goroutine reads its frames, and each request runs
// on its own goroutine.
type h2Conn struct {
	*http2.Conn
	c      *clientConn
	in     *[h2BufferSize]byte // the input buffer; nil while no data is buffered
	n      int                 // the number of valid bytes in the buffer
	since  time.Time           // when the first bytes of the incomplete frame in the buffer arrived
	noData bool                // the last read found no data in the socket or in the TLS buffer

	used            atomic.Bool // a request has arrived
	goAwayScheduled atomic.Bool
}

const h2BufferSize = 2 * http2.MaxFrame

// slowFrameAfter is how long an incomplete frame is buffered. After that, its data is delivered as
// it arrives, so that the minimum upload rate is measured correctly.
const slowFrameAfter = time.Second

var h2Buffers = sync.Pool{New: func() any { return new([h2BufferSize]byte) }}

// Take implements wire.Buffers. It acquires a buffer only when there is data to read.
func (h *h2Conn) Take() []byte {
	if h.in == nil {
		h.in = h2Buffers.Get().(*[h2BufferSize]byte)
	}
	return h.in[h.n:]
}

// Give implements wire.Buffers. It releases the buffer, which must hold no unprocessed data.
func (h *h2Conn) Give() {
	if h.in != nil {
		h2Buffers.Put(h.in)
		h.in, h.noData = nil, true
	}
}

// startH2 switches the connection to HTTP/2. The first argument holds the bytes already read. It
// returns false if the connection was refused for exceeding the connection limit.
func (c *clientConn) startH2(first []byte) bool {
	if c.overLimit {
		c.refuseH2()
		return false
	}
	p := c.l.p
	h := &h2Conn{c: c}
	h.n = copy(h.Take(), first)
	h.Conn = http2.New(http2.Config{
		Writer:      c.conn,
		Begin:       h.startRequest,
		Over:        c.conn.Wake,
		Streams:     p.cfg.MaxStreams,
		Windows:     p.clients.windows,
		HeaderBytes: c.tuning.Limits.HeaderBytes,
		WebSockets:  route.AllowsUpgrade(p.currentUpstream().Upgrade.Protocols, "websocket") || p.Table().RulesAllowWebSockets(),
	})
	c.requests = 0 // serveRequest counted the HTTP/2 preface as a request
	c.h2.Store(h)
	p.clients.h2.Add(1)
	return true
}

// refuseH2 sends GOAWAY on a connection that exceeds the connection limit.
func (c *clientConn) refuseH2() {
	if _, err := c.conn.Write(http2.AppendRefusal(nil, http2.EnhanceYourCalm)); err == nil {
		c.l.lingerIf(c.conn, true)
	}
}

// sendGoAway tells all HTTP/2 clients to use another connection for new requests.
func (l *listener) sendGoAway() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.clients {
		if h := c.h2.Load(); h != nil {
			h.sendGoAway()
		}
	}
}

// firstRequestGrace is how long GOAWAY waits for the first request of a connection.
const firstRequestGrace = 500 * time.Millisecond

// sendGoAway starts a graceful shutdown during a drain. On an unused connection, it leaves that to
// the first request or a timer, because grpcio's calls can hang if GOAWAY directly follows SETTINGS.
func (h *h2Conn) sendGoAway() {
	if h.used.Load() {
		h.Leave()
	} else if !h.goAwayScheduled.Swap(true) {
		time.AfterFunc(firstRequestGrace, h.Leave)
	}
}

// serve reads frames until the connection ends, and then closes it. It returns early if it parks
// the connection (see parkAfter).
func (h *h2Conn) serve() {
	for {
		if h.n > 0 {
			receive := h.Receive
			if !h.since.IsZero() && time.Since(h.since) > slowFrameAfter {
				receive = h.ReceiveSlow
			}
			taken, err := receive(h.in[:h.n])
			h.n = copy(h.in[:], h.in[taken:h.n])
			if err != nil {
				if err == http2.ErrFlood {
					h.throttleFlood()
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
		ended, rests := h.awaitData()
		switch {
		case rests:
			since, limit, _ := h.currentTimeout(time.Now())
			h.c.park(since, limit)
			return
		case ended:
			return
		}
	}
}

// awaitData reads more input. It returns ended = true if it closed the connection instead, or rests
// = true if the connection is idle and should be parked.
func (h *h2Conn) awaitData() (ended, rests bool) {
	c := h.c
	p := c.l.p
	for {
		now := time.Now()
		since, limit, idle := h.currentTimeout(now)
		left := limit - now.Sub(since)
		switch {
		case p.isAborting():
			h.close(false)
			return true, false
		case limit > 0 && left <= 0, idle && (h.Done() || p.isPastDrainGrace()):
			h.Stop()
			h.close(true)
			return true, false
		}
		rests = h.n == 0 && (limit <= 0 || left > 2*p.clients.parkAfter)
		if rests {
			c.conn.Arm(now, p.clients.parkAfter, 2*p.clients.parkAfter)
		} else {
			h.setDeadline(since, limit)
		}
		h.noData = false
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
		c.l.clearInterrupt(c)
		if rests && h.noData && !h.Done() {
			return false, true
		}
	}
}

// isPastDrainGrace reports whether a shutdown has ended the grace period of idle connections.
func (p *Proxy) isPastDrainGrace() bool {
	return p.shutdown.draining.Load() && p.shutdown.graceOver.Load()
}

// currentTimeout returns the timeout that applies to the client's next input: its start time
// (since) and its length (limit, where 0 means none). The idle result is true if no request is
// open.
func (h *h2Conn) currentTimeout(now time.Time) (since time.Time, limit time.Duration, idle bool) {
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

// setDeadline sets the read deadline to shortly after since+limit, or clears it if limit is 0.
func (h *h2Conn) setDeadline(since time.Time, limit time.Duration) {
	if limit > 0 {
		h.c.conn.Arm(since, limit, limit+limit/16)
	} else {
		h.c.conn.SetReadDeadline(time.Time{})
	}
}

// floodCloseDelay is how long the connection of a flooding client stays open without being read.
const floodCloseDelay = time.Second

// throttleFlood holds a flooding client's connection open without reading it. Such clients often
// reconnect as soon as they are disconnected, so the delay limits the work that they cause.
func (h *h2Conn) throttleFlood() {
	if h.End() {
		h.Give()
		p := h.c.l.p
		p.withLingerSlot(func() { _ = syncutil.Sleep(p.shutdown.lifetime, floodCloseDelay) }) // returns early on abort
	}
}

// close closes the connection after its last request. If the orderly argument is true, it performs
// a lingering close so that the client can finish reading.
func (h *h2Conn) close(orderly bool) {
	c, p := h.c, h.c.l.p
	reached := h.End()
	h.Give()
	c.l.clearInterrupt(c) // cancel any wake-up that the http2.Config.Over callback left pending
	if orderly && reached && c.conn.CloseWrite() == nil {
		// Discard what the flow-control window allows, plus control frames. A client that sends more
		// is ignoring the close.
		p.withLingerSlot(func() { c.conn.Finish(p.clients.linger, int64(h.ReceiveWindow()+http2.ConnWindow)) })
	}
	c.close()
	p.clients.h2.Add(-1)
}

// startRequest runs the request of stream s on its own goroutine.
func (h *h2Conn) startRequest(s *http2.Stream) {
	c := h.c
	p := c.l.p
	if t := p.tuning.Load(); c.tuning != t {
		c.tuning = t
		c.peer.Trusted = t.trusts(c.peer.Addr)
	}
	c.requests++
	if c.requests == 1 {
		h.used.Store(true)
	}
	limit := c.tuning.Limits.RequestsPerConnection
	reachedLimit := limit > 0 && c.requests >= int64(limit)
	if reachedLimit || p.keepAliveDisabled(c.local) || c.reclaimed.Load() {
		h.Leave()
	}
	x := p.getExchange()
	x.tuning, x.l = c.tuning, c.l
	x.h2 = h2{x: x, c: c, s: s, peer: c.peer}
	x.downstream, x.peer = &x.h2, &x.h2.peer
	p.goroutines.Serve(x)
}
