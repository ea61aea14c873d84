package proxy

import (
	"context"
	"io"
	"net"
	"os"
	"runtime"
	"time"

	"github.com/quorate/quorate/internal/pace"
)

const (
	// maxHandshakeDelay is how long past its original deadline a handshake may wait for a slot.
	maxHandshakeDelay = time.Minute
	// longHandshakeWait is the wait for a slot after which a client may have given up.
	longHandshakeWait = time.Second
)

// A handshakePacer limits how many TLS handshakes compute at a time, so that a burst of new clients
// delays neither the connected ones nor Raft.
type handshakePacer struct {
	computing *pace.Limiter
	// starting admits new handshakes to the queue for computing. That queue therefore stays short,
	// and a handshake that has begun completes without waiting for all others to begin.
	starting *pace.Limiter
}

func newHandshakePacer() handshakePacer {
	return handshakePacer{computing: pace.NewLimiter(handshakeSlots()), starting: pace.NewLimiter(handshakeSlots())}
}

// handshakeSlots leaves one CPU to other work, if there are several. A request otherwise waits for the
// kernel to schedule a thread at each of its steps.
func handshakeSlots() int { return max(1, runtime.GOMAXPROCS(0)-1) }

// A pacedConn is the connection below TLS. During the handshake, it takes a slot when data has arrived,
// and frees it before the next read or write. A client that stalls therefore holds none. The wait for a
// slot is not the client's fault, so it postpones the deadline.
type pacedConn struct {
	net.Conn
	pacer *handshakePacer // nil after the handshake

	isGone    func() bool     // reports whether the client has disconnected
	deadline  time.Time       // not yet postponed; zero means none
	waited    time.Duration   // for slots, in total
	ctx       context.Context // ends the wait for a slot
	cancel    context.CancelFunc
	responded bool // the server has written something
	holdsSlot bool
}

// pace wraps a connection for its handshake. The caller must set the initial deadline, which can be zero,
// and call endHandshake.
func (p *handshakePacer) pace(ctx context.Context, c net.Conn, isGone func() bool, deadline time.Time) *pacedConn {
	paced := &pacedConn{Conn: c, pacer: p, isGone: isGone, deadline: deadline, ctx: ctx, cancel: func() {}}
	if !deadline.IsZero() {
		paced.ctx, paced.cancel = context.WithDeadline(ctx, deadline.Add(maxHandshakeDelay))
	}
	return paced
}

func (c *pacedConn) Read(b []byte) (int, error) {
	if c.pacer == nil {
		return c.Conn.Read(b)
	}
	c.releaseSlot()
	n, err := c.Conn.Read(b)
	if err != nil {
		return n, err
	}
	queued := time.Now()
	if c.acquireSlot() != nil {
		return 0, os.ErrDeadlineExceeded
	}
	c.waited += time.Since(queued)
	// A signature for a client that has left only delays the others. After the server's response,
	// however, a FIN can follow a complete request.
	if c.waited >= longHandshakeWait && !c.responded && c.isGone() {
		return 0, io.EOF
	}
	if c.deadline.IsZero() {
		return n, nil
	}
	return n, c.SetDeadline(c.deadline.Add(c.waited))
}

func (c *pacedConn) Write(b []byte) (int, error) {
	if c.pacer != nil {
		c.releaseSlot()
		c.responded = true
	}
	return c.Conn.Write(b)
}

func (c *pacedConn) acquireSlot() error {
	if !c.responded {
		if err := c.pacer.starting.Acquire(c.ctx); err != nil {
			return err
		}
		defer c.pacer.starting.Release()
	}
	err := c.pacer.computing.Acquire(c.ctx)
	c.holdsSlot = err == nil
	return err
}

func (c *pacedConn) releaseSlot() {
	if c.holdsSlot {
		c.holdsSlot = false
		c.pacer.computing.Release()
	}
}

// endHandshake frees the slot, and ends the pacing. Further calls do nothing.
func (c *pacedConn) endHandshake() {
	if c.pacer == nil {
		return
	}
	c.releaseSlot()
	c.cancel()
	*c = pacedConn{Conn: c.Conn}
}
