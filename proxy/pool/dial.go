package pool

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// DialError says that no connection was made, so nothing of a request was sent. Err comes from
// package net or crypto/tls. The caller decides what it says about the worker, or about this
// machine (EMFILE, EADDRNOTAVAIL, ENOBUFS).
type DialError struct {
	Address   string // of the worker, as configured
	Handshake bool   // TCP was connected, but the TLS handshake failed
	Err       error
}

func (e *DialError) Error() string {
	if e.Handshake {
		return "TLS handshake with " + e.Address + ": " + e.Err.Error()
	}
	return e.Err.Error()
}

func (e *DialError) Unwrap() error { return e.Err }

// dial makes one connection, for the first caller that is then waiting for this server name. It is counted
// in queue.dials.
//
// If the worker rejects the server name, or presents a certificate for it that fails verification, dial
// retries with the default name. The worker then decides whether it serves the host on that connection.
func (p *Pool) dial(serverName string) {
	began := p.elapsed()
	ctx, cancel := context.WithTimeout(p.life, p.c.ConnectTimeout)
	defer cancel()
	c, err := p.connect(ctx, serverName)
	if failed, ok := errors.AsType[*DialError](err); ok && failed.Handshake && serverName != "" && ctx.Err() == nil {
		c, err = p.connect(ctx, "")
	}
	if err != nil {
		p.dialFailed(serverName, began, err)
		return
	}
	c.dialled, c.ServerName = began, serverName
	p.mu.Lock()
	p.queue.count(serverName, 0, -1)
	kept := p.keep(c, p.elapsed())
	p.dialForWaiters()
	p.mu.Unlock()
	if !kept {
		p.discard(c, false)
	}
}

// dialFailed gives the error to the oldest call for the server name, but only if fewer dials are left
// than calls, and this dial began after the call. Otherwise another dial may still serve it.
func (p *Pool) dialFailed(serverName string, began time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue.count(serverName, 0, -1)
	p.open--
	w := p.queue.first
	for w != nil && w.want.ServerName != serverName {
		w = w.next
	}
	if w != nil && p.queue.needsDial(w) && began >= w.began {
		p.queue.answer(w, nil, err)
	}
	p.dialForWaiters()
}

// connect dials and, for https, does the TLS handshake. Errors are *DialError.
func (p *Pool) connect(ctx context.Context, serverName string) (*Conn, error) {
	to, err := p.addresses(ctx)
	if err != nil {
		return nil, p.dialError(err)
	}
	w, err := p.connectTCP(ctx, to)
	if err != nil {
		return nil, p.dialError(err)
	}
	w.SetWriteTimeout(p.c.WriteTimeout)
	if conf := p.c.TLS; conf != nil {
		if serverName != "" {
			conf = conf.Clone()
			conf.ServerName = serverName
		}
		t := tls.Client(w.NetConn(), conf)
		// Before the handshake: the worker's tickets may come right behind it, and
		// wire must see the records from the first on.
		w.Secure(t)
		if err := t.HandshakeContext(ctx); err != nil {
			w.Close()
			return nil, &DialError{Address: p.c.Address, Handshake: true, Err: err}
		}
	}
	return &Conn{Conn: w, pool: p, moves: to.moves, age: p.age(-1)}, nil
}

func (p *Pool) dialError(err error) error { return &DialError{Address: p.c.Address, Err: err} }

// connectTCP tries the worker's addresses in turn, from the one that answered last. Each gets its
// share of the time that is left.
func (p *Pool) connectTCP(ctx context.Context, to destination) (*wire.Conn, error) {
	var failed error
	for i := range to.list {
		n := (to.current + i) % len(to.list)
		c, err := p.connectOne(ctx, netip.AddrPortFrom(to.list[n], to.port), len(to.list)-i)
		if err == nil {
			p.answered(to, n)
			return c, nil
		}
		// The first error is the one to tell, but for a protocol this machine does
		// not have (`localhost` is often ::1 too): the worker has no part in that.
		if failed == nil || errors.Is(failed, syscall.EADDRNOTAVAIL) {
			failed = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	p.Doubt()
	return nil, failed
}

// connectOne dials one address, for the n-th part of the time that ctx leaves.
func (p *Pool) connectOne(ctx context.Context, to netip.AddrPort, n int) (*wire.Conn, error) {
	if deadline, ok := ctx.Deadline(); ok && n > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/time.Duration(n))
		defer cancel()
	}
	nc, err := p.dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	tcp := nc.(*net.TCPConn)
	c, err := wire.New(tcp)
	if err != nil {
		tcp.Close()
		return nil, err
	}
	if new(wire.Files).Scarce(c) {
		c.Close()
		return nil, fmt.Errorf("dial %s: %w: the remaining file descriptors are reserved for internal use", to, syscall.EMFILE)
	}
	return c, nil
}
