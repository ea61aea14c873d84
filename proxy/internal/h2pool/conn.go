package h2pool

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/http2"
	"github.com/quorate/quorate/proxy/pool"
)

// A Conn is a connection on which the holder of a reservation can open one stream.
type Conn struct {
	*http2.Conn
	pool       *Pool
	serverName string
	ready      chan struct{} // closed once the server's preface has arrived or err is set
	err        error

	// Guarded by pool.mu.
	address  netip.Addr // the worker's address that was asked for, and later the one that has been dialled
	socket   *pool.Conn // nil until the connection is ready
	reserved int
	shared   bool      // the current reservations, or else the last one, allow others
	offered  bool      // the connection is in pool.shared
	unused   time.Time // the first Sweep that has found no reservation
}

// fits reports whether c has the server name and the address that a request wants. pool.mu must be held.
func (c *Conn) fits(want *Criteria) bool {
	hasAddress := !want.Address.IsValid() || want.Address == c.address
	return hasAddress && c.serverName == want.ServerName
}

// hasRoom reports whether another stream can start without waiting. pool.mu must be held.
func (c *Conn) hasRoom() bool {
	if c.reserved >= c.pool.maxStreams {
		return false
	}
	if c.socket == nil {
		return true
	}
	server := c.ServerState()
	return c.reserved < server.MaxStreams && server.Window >= minWindow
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
	c.pool.release(c)
}

// run dials the connection, and reads from it until it ends.
func (c *Conn) run() {
	p := c.pool
	socket, err := p.dialer.Open(pool.Criteria{ServerName: c.serverName, Address: c.address}, nil, nil)
	if err != nil {
		c.finish(err)
		return
	}
	p.mu.Lock()
	c.address = socket.Address()
	p.mu.Unlock()
	c.Conn = http2.NewClient(http2.Config{Writer: socket, Over: socket.Interrupt, HeaderBytes: p.cfg.HeaderBytes})
	err = c.read(socket)
	c.finish(err) // first, so that it applies to the requests that Fail causes to be resent
	c.Fail(err)
	c.End()
	p.dialer.Drop(socket, false)
}

// finish removes a connection that has ended with err from the pool.
func (c *Conn) finish(err error) {
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.remove(c)
	switch {
	case c.socket != nil:
		c.pauseSharingAfterError()
		return
	case c.Conn == nil:
		c.err = err
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.err = ErrLatePreface
	default:
		c.err = fmt.Errorf("no HTTP/2 preface from the worker: %w", err)
	}
	close(c.ready)
}

// pauseSharingAfterError implements sharingPause. pool.mu must be held.
func (c *Conn) pauseSharingAfterError() {
	p, code := c.pool, c.ServerState().GoAwayCode
	if !c.shared || code == http2.NoError || !p.noSharingUntil.IsZero() {
		return
	}
	p.noSharingUntil = time.Now().Add(sharingPause)
	p.cfg.Log.Warn("worker ended a shared HTTP/2 connection; gRPC calls use separate connections", "error_code", uint32(code), "for", sharingPause)
}

func (c *Conn) read(socket *pool.Conn) error {
	if t := socket.TLS(); t != nil && t.ConnectionState().NegotiatedProtocol != "h2" {
		return http2.ErrUnsupported
	}
	_ = socket.SetReadDeadline(time.Now().Add(c.pool.cfg.PrefaceTimeout)) // fails only if Read does too
	var in input
	defer in.Give()
	for ready := false; ; {
		data, err := in.fill(socket)
		if err != nil {
			return err
		}
		if !ready && !http2.IsServerPreface(data) {
			return http2.ErrUnsupported
		}
		n, err := c.Receive(data)
		if err != nil {
			return err
		}
		in.length = copy(data, data[n:])
		if !ready && n > 0 {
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
	c.socket = socket
	if p.closed || c.Done() {
		go c.Retire() // also repeats an interrupt that the new deadline has undone
	} else {
		server := c.ServerState()
		p.maxStreams = max(1, min(p.cfg.MaxStreams, server.MaxStreams))
		p.maxHeaderListSize = cmp.Or(server.MaxHeaderListSize, defaultHeaderListSize)
	}
	close(c.ready)
}

type inputBuffer = [2 * http2.MaxFrame]byte

var inputBuffers = sync.Pool{New: func() any { return new(inputBuffer) }}

// input holds the bytes that have not been processed. A silent connection has no buffer, because there is a
// connection for each request, including event streams.
type input struct {
	buffer *inputBuffer
	length int
}

// fill waits for more bytes, and returns all of them.
func (in *input) fill(socket *pool.Conn) (data []byte, err error) {
	var n int
	if in.length == 0 {
		in.Give()
		n, err = socket.ReadIdle(in)
	} else {
		n, err = socket.Read(in.buffer[in.length:])
	}
	if n == 0 {
		return nil, err
	}
	in.length += n
	return in.buffer[:in.length], nil // the next read repeats an error
}

// Take and Give implement wire.Buffers.
func (in *input) Take() []byte {
	if in.buffer == nil {
		in.buffer = inputBuffers.Get().(*inputBuffer)
	}
	return in.buffer[:]
}

func (in *input) Give() {
	if in.buffer != nil {
		inputBuffers.Put(in.buffer)
		in.buffer = nil
	}
}
