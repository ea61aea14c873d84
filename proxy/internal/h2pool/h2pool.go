// Package h2pool shares the HTTP/2 connections to one worker among requests. It takes the connections
// from a pool.Pool, and runs one goroutine for each, which reads its frames.
package h2pool

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/pool"
)

// Config holds the settings of a Pool.
type Config struct {
	MaxStreams  int // on one connection
	HeaderBytes int // of one response
	// The timeouts for the server's preface, for a connection without streams, and for unacknowledged data.
	PrefaceTimeout, IdleTimeout, HostTimeout time.Duration
}

// ErrHostLost ends the streams of a connection whose data has not been acknowledged for Config.HostTimeout.
var ErrHostLost = errors.New("the worker's host stopped responding")

// ErrLatePreface means that the worker has accepted a connection, but was silent for Config.PrefaceTimeout.
var ErrLatePreface = errors.New("timed out waiting for the worker's HTTP/2 preface")

// A Pool holds the connections. It is safe for concurrent use.
type Pool struct {
	cfg    Config
	dialer *pool.Pool

	mu         sync.Mutex
	conns      []*Conn // oldest first, so that the newer ones become idle after a burst
	maxStreams int     // the limit of the latest connection, which new ones are expected to have too
	closed     bool
}

// A Conn is a connection on which the holder of a reservation can open one stream.
type Conn struct {
	*http2.Conn
	pool       *Pool
	serverName string
	ready      chan struct{} // closed once the server's preface has arrived or err is set
	err        error

	// Guarded by pool.mu.
	socket    *pool.Conn // nil until the connection is ready
	reserved  int
	exclusive bool
	unused    time.Time // the first Sweep that has found no reservation
}

// New returns an empty Pool.
func New(dialer *pool.Pool, c Config) *Pool {
	return &Pool{cfg: c, dialer: dialer, maxStreams: c.MaxStreams}
}

// Reserve returns a connection with room for a stream, and dials one if necessary. If exclusive is true, no
// other stream shares the connection. Reserve calls gone periodically, and gives up if that returns true.
// dialled reports whether it had to wait.
func (p *Pool) Reserve(serverName string, exclusive bool, gone func() bool) (c *Conn, dialled bool, err error) {
	for {
		c, ready := p.choose(serverName, exclusive)
		if c == nil {
			return nil, dialled, pool.ErrClosed
		} else if ready {
			return c, dialled, nil
		}
		if dialled, err = true, c.await(gone); err != nil {
			c.Release()
			return nil, true, err
		}
		p.mu.Lock()
		if c.reserved <= p.maxStreams {
			p.mu.Unlock()
			return c, true, nil
		}
		c.reserved-- // the worker permits fewer streams than expected
		p.mu.Unlock()
	}
}

func (p *Pool) choose(serverName string, exclusive bool) (c *Conn, ready bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, false
	}
	i := slices.IndexFunc(p.conns, func(c *Conn) bool {
		return c.serverName == serverName && c.reserved < p.maxStreams && (c.reserved == 0 || !exclusive && !c.exclusive) &&
			(c.socket == nil || c.reserved < c.MaxStreams() && !c.isStale())
	})
	if i < 0 {
		i, p.conns = len(p.conns), append(p.conns, &Conn{pool: p, serverName: strings.Clone(serverName), ready: make(chan struct{})})
		go p.conns[i].run()
	}
	c = p.conns[i]
	c.reserved, c.exclusive, c.unused = c.reserved+1, exclusive, time.Time{}
	return c, c.socket != nil
}

// isStale reports whether the worker has closed an idle connection, which the reader may not have noticed yet.
func (c *Conn) isStale() bool {
	return c.reserved == 0 && c.socket.Gone()
}

func (c *Conn) await(gone func() bool) error {
	for {
		select {
		case <-c.ready:
			return c.err
		case <-time.After(250 * time.Millisecond):
			if gone() {
				return pool.ErrGone
			}
		}
	}
}

// Release ends a reservation. The stream must have been released.
func (c *Conn) Release() {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	c.reserved--
}

// run dials the connection, and reads from it until it ends.
func (c *Conn) run() {
	p := c.pool
	socket, err := p.dialer.OpenMatching(pool.Criteria{ServerName: c.serverName}, nil, nil)
	if err == nil {
		defer p.dialer.Drop(socket, false)
		c.Conn = http2.NewClient(http2.Config{Writer: socket, Over: socket.Interrupt, HeaderBytes: p.cfg.HeaderBytes})
		defer c.End()
		err = c.read(socket)
		c.Fail(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns = slices.DeleteFunc(p.conns, func(other *Conn) bool { return other == c }); c.socket == nil {
		if c.err = err; c.Conn != nil && errors.Is(err, os.ErrDeadlineExceeded) {
			c.err = ErrLatePreface
		} else if c.Conn != nil {
			c.err = fmt.Errorf("no HTTP/2 preface from the worker: %w", err)
		}
		close(c.ready)
	}
}

func (c *Conn) read(socket *pool.Conn) error {
	if t := socket.TLS(); t != nil && t.ConnectionState().NegotiatedProtocol != "h2" {
		return http2.ErrUnsupported
	}
	_ = socket.SetReadDeadline(time.Now().Add(c.pool.cfg.PrefaceTimeout)) // fails only if Read does too
	buffer := make([]byte, 2*http2.MaxFrame)
	for have, ready := 0, false; ; {
		n, err := socket.Read(buffer[have:])
		if have += n; err != nil {
			return err
		} else if !ready && !http2.IsServerPreface(buffer[:have]) {
			return http2.ErrUnsupported
		}
		if n, err = c.Receive(buffer[:have]); err != nil {
			return err
		}
		if have = copy(buffer, buffer[n:have]); !ready && n > 0 {
			ready = true
			c.start(socket)
		}
	}
}

// start makes the connection available.
func (c *Conn) start(socket *pool.Conn) {
	p := c.pool
	_ = socket.SetReadDeadline(time.Time{})
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.socket = socket; p.closed || c.Done() {
		go c.Retire() // also repeats an interrupt that the new deadline has undone
	} else {
		p.maxStreams = max(1, min(p.cfg.MaxStreams, c.MaxStreams()))
	}
	close(c.ready)
}

// Sweep must be called once a second. It closes the connections that are idle or have lost their host.
func (p *Pool) Sweep(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		if c.socket == nil {
			continue
		}
		switch c.socket.Account(); {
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

// Close closes each connection after its last stream.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, c := range p.conns {
		if c.socket != nil {
			go c.Retire()
		}
	}
}
