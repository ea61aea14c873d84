// Package h2pool keeps the HTTP/2 connections to one worker. A request has a connection to itself unless it
// asks to share one. The package takes the connections from a pool.Pool, and runs one goroutine for each, which
// reads its frames.
package h2pool

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/pool"
)

const (
	// defaultHeaderListSize is the limit that is assumed for a worker that announces none, as Tomcat does.
	defaultHeaderListSize = 8 << 10
	// minWindow is the flow-control window that a used connection needs for another request. Some servers return
	// the window only as the application reads, so unread bodies would delay that request's body.
	minWindow = 16 << 10
	// sharingPause is how long no connection is shared after the worker has ended a shared one with an error. The
	// request that caused it looked ordinary, and its client will probably send it again.
	sharingPause = 5 * time.Minute
	// A pool retains at most idleFactor times MaxIdle connections for all server names together.
	idleFactor = 32
)

// Config holds the settings of a Pool.
type Config struct {
	MaxStreams  int // on one shared connection
	MaxIdle     int // the connections without streams that are kept after a burst, for each server name; negative means all
	HeaderBytes int // of one response
	// The timeouts for the server's preface, for a connection without streams, and for unacknowledged data.
	PrefaceTimeout, IdleTimeout, HostTimeout time.Duration

	Log *slog.Logger
}

// Criteria describe the connection that a request needs.
type Criteria struct {
	ServerName string
	Address    netip.Addr // see pool.Criteria
	// Shared allows other requests on the connection, provided that the worker accepts HeaderListSize.
	Shared         bool
	HeaderListSize int
	// New demands a connection that has not been used.
	New bool
}

// ErrHostLost ends the streams of a connection whose data has not been acknowledged for Config.HostTimeout.
var ErrHostLost = errors.New("the worker's host stopped responding")

// ErrLatePreface means that the worker has accepted a connection, but was silent for Config.PrefaceTimeout.
var ErrLatePreface = errors.New("timed out waiting for the worker's HTTP/2 preface")

// A Pool holds the connections. It is safe for concurrent use.
type Pool struct {
	cfg    Config
	dialer *pool.Pool

	mu     sync.Mutex
	conns  map[*Conn]bool
	idle   []*Conn // without a reservation; the last one is used first, so that the others expire after a burst
	shared []*Conn // with shared reservations, and not known to be full
	closed bool

	// The limits of the latest connection, which new ones are expected to have too.
	maxStreams, maxHeaderListSize int

	noSharingUntil time.Time // zero unless sharing is paused
}

// New returns an empty Pool.
func New(dialer *pool.Pool, c Config) *Pool {
	return &Pool{cfg: c, dialer: dialer, conns: map[*Conn]bool{}, maxStreams: c.MaxStreams, maxHeaderListSize: defaultHeaderListSize}
}

// Reserve returns a connection with room for a stream, and dials one if necessary. It calls gone periodically, and
// gives up if that returns true. dialled reports whether it had to wait.
func (p *Pool) Reserve(want Criteria, gone func() bool) (c *Conn, dialled bool, err error) {
	for {
		c, ready := p.choose(want)
		if c == nil {
			return nil, dialled, pool.ErrClosed
		}
		if ready {
			return c, dialled, nil
		}
		dialled = true
		if err := c.await(gone); err != nil {
			c.Release()
			return nil, true, err
		}
		if p.confirm(c, want) {
			return c, true, nil
		}
	}
}

// choose reserves a connection, which may still be dialling. It returns nil if the pool is closed.
func (p *Pool) choose(want Criteria) (c *Conn, ready bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, false
	}
	shared := p.mayShare(want)
	if shared && !want.New {
		c = p.findShared(&want)
	}
	if c == nil && !want.New {
		c = p.takeIdle(&want)
	}
	if c == nil {
		c = &Conn{pool: p, serverName: strings.Clone(want.ServerName), address: want.Address, ready: make(chan struct{})}
		p.conns[c] = true
		go c.run()
	}
	c.reserved++
	c.shared, c.unused = shared, time.Time{}
	p.setOffered(c, shared && c.reserved < p.maxStreams)
	return c, c.socket != nil
}

// confirm checks a reservation that was made before the worker announced its limits, and ends it if they are
// lower than expected.
func (p *Pool) confirm(c *Conn, want Criteria) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !c.shared || (c.reserved <= p.maxStreams && p.mayShare(want)) {
		return true
	}
	p.release(c)
	return false
}

// The following methods require p.mu.

func (p *Pool) mayShare(want Criteria) bool {
	return want.Shared && want.HeaderListSize <= p.maxHeaderListSize && p.noSharingUntil.IsZero()
}

// findShared returns a shared connection with room for a stream, or nil. It withdraws those without room until
// one of their streams ends, so that long-lived streams do not make the search longer.
func (p *Pool) findShared(want *Criteria) *Conn {
	for i := 0; i < len(p.shared); {
		switch c := p.shared[i]; {
		case !c.fits(want):
			i++
		case c.hasRoom():
			return c
		default:
			p.setOffered(c, false)
		}
	}
	return nil
}

// takeIdle removes a usable connection from p.idle and returns it, or nil. It closes unusable ones.
func (p *Pool) takeIdle(want *Criteria) *Conn {
	for i, c := range slices.Backward(p.idle) {
		if !c.fits(want) {
			continue
		}
		p.idle = slices.Delete(p.idle, i, i+1)
		// The reader may not have noticed yet that the worker has closed the connection.
		if c.socket == nil || (c.hasRoom() && !c.socket.Gone()) {
			return c
		}
		go c.Retire()
	}
	return nil
}

// setOffered adds c to p.shared or removes it.
func (p *Pool) setOffered(c *Conn, offered bool) {
	switch {
	case offered && !c.offered:
		p.shared = append(p.shared, c)
	case !offered && c.offered:
		p.shared = without(p.shared, c)
	}
	c.offered = offered
}

func (p *Pool) release(c *Conn) {
	c.reserved--
	if !p.conns[c] {
		return
	}
	p.setOffered(c, c.reserved > 0)
	if c.reserved == 0 {
		p.idle = append(p.idle, c)
	}
}

func (p *Pool) remove(c *Conn) {
	delete(p.conns, c)
	p.setOffered(c, false)
	p.idle = without(p.idle, c)
}

// closeSurplus closes the idle connections beyond MaxIdle that have not been used since the previous Sweep.
// As in package pool, the limit applies to each server name.
func (p *Pool) closeSurplus() {
	if p.cfg.MaxIdle < 0 || len(p.idle) <= p.cfg.MaxIdle {
		return
	}
	var kept []*Conn
	keptByName := map[string]int{}
	for _, c := range slices.Backward(p.idle) {
		if !c.unused.IsZero() && (keptByName[c.serverName] >= p.cfg.MaxIdle || len(kept)/idleFactor >= p.cfg.MaxIdle) {
			go c.Retire()
			continue
		}
		kept = append(kept, c)
		keptByName[c.serverName]++
	}
	slices.Reverse(kept)
	p.idle = kept
}

func without(list []*Conn, c *Conn) []*Conn {
	if i := slices.Index(list, c); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

// Sweep must be called once a second. It closes the connections that are idle or have lost their host.
func (p *Pool) Sweep(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.After(p.noSharingUntil) {
		p.noSharingUntil = time.Time{}
	}
	p.closeSurplus()
	for c := range p.conns {
		if c.socket == nil {
			continue
		}
		c.socket.Account()
		switch {
		case c.socket.Lost(p.cfg.HostTimeout):
			c.Fail(ErrHostLost)
			c.socket.Interrupt()
		case c.reserved > 0:
		case c.unused.IsZero():
			c.unused = now
		case now.Sub(c.unused) >= p.cfg.IdleTimeout:
			go c.Retire()
		}
	}
}

// Ping calls http2.Conn.Ping for each connection.
func (p *Pool) Ping(timeout time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		if c.socket != nil {
			c.Ping(timeout)
		}
	}
}

// Close closes each connection after its last stream.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for c := range p.conns {
		if c.socket != nil {
			go c.Retire()
		}
	}
}
