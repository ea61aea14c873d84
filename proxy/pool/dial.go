package pool

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/proxy/wire"
)

// DialError reports that no connection was established, so no part of the request was sent. Err
// comes from package net or crypto/tls. The caller decides whether it indicates a fault of the
// worker or of this host (EMFILE, EADDRNOTAVAIL, ENOBUFS).
type DialError struct {
	Address   string // the worker's configured address
	Handshake bool   // the TCP connection succeeded, but the TLS handshake failed
	Err       error
}

func (e *DialError) Error() string {
	if e.Handshake {
		return "TLS handshake with " + e.Address + ": " + e.Err.Error()
	}
	return e.Err.Error()
}

func (e *DialError) Unwrap() error { return e.Err }

// dial opens one connection and, once it is established, gives it to the first caller that is
// waiting for that kind. The dial has already been counted in queue.dials.
func (p *Pool) dial(kind connKind) {
	began := p.elapsed()
	ctx, cancel := context.WithTimeout(p.ctx, p.cfg.ConnectTimeout)
	defer cancel()
	c, err := p.connect(ctx, kind)
	if err != nil {
		p.dialFailed(kind, began, err)
		return
	}
	c.dialled, c.ServerName = began, kind.serverName
	p.mu.Lock()
	p.queue.adjustCounts(kind, 0, -1)
	c.standsFor = kind.address // another address has accepted the connection if this one is down
	kept := p.recycle(c, p.elapsed())
	c.standsFor = netip.Addr{}
	p.dialForWaiters()
	p.mu.Unlock()
	if !kept {
		p.discard(c, false)
	}
}

// dialFailed reports a failed dial to the oldest waiter for that kind. The waiter gets the error
// only if it arrived before the dial started, and if the remaining dials are too few to serve all
// waiters. Otherwise it keeps waiting, because another dial may still succeed.
func (p *Pool) dialFailed(kind connKind, began time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue.adjustCounts(kind, 0, -1)
	p.open--
	w := p.queue.first
	for w != nil && w.want.kind() != kind {
		w = w.next
	}
	if w != nil && p.queue.needsDial(w) && began >= w.began {
		p.queue.deliver(w, nil, err)
	}
	p.dialForWaiters()
}

// connect dials the worker and performs the TLS handshake, if any. All errors are of type
// *DialError.
//
// If the worker rejects the server name, or presents a certificate for it that fails verification,
// connect retries with the default name from Config.TLS. The worker then decides whether it serves
// the requested host on that connection. With Config.Spread, an address whose handshake still fails
// is skipped like one that is down.
func (p *Pool) connect(ctx context.Context, kind connKind) (*Conn, error) {
	to, err := p.resolveDestination(ctx, kind.address)
	if err != nil {
		return nil, p.dialError(err)
	}
	return p.connectTo(ctx, to, kind.serverName, p.dialShared)
}

// connectTo is connect for addresses that are known.
func (p *Pool) connectTo(ctx context.Context, to destination, serverName string, dial dialFunc) (*Conn, error) {
	for name := serverName; ; {
		w, n, err := p.connectTCP(ctx, to, dial)
		if p.resolver.name != "" && p.ctx.Err() == nil {
			dnscache.System.RecordDial(p.resolver.name, strconv.Itoa(int(to.port)), err)
		}
		if err != nil {
			return nil, p.dialError(err)
		}
		if err = p.handshake(ctx, w, name); err == nil {
			return &Conn{Conn: w, pool: p, remote: to.list[n], generation: to.generation, maxIdleTime: p.idleLimit(-1)}, nil
		}
		switch {
		case name != "" && ctx.Err() == nil:
			name, to.current = "", n
		case p.skip(to.list[n]) && len(to.list) > 1 && ctx.Err() == nil:
			name = serverName
			to.list = slices.Concat(to.list[n+1:], to.list[:n])
			to.current = 0
		default:
			return nil, &DialError{Address: p.cfg.Address, Handshake: true, Err: err}
		}
	}
}

// handshake prepares a new connection and performs the TLS handshake, if any. It closes w on failure.
func (p *Pool) handshake(ctx context.Context, w *wire.Conn, serverName string) error {
	w.SetWriteTimeout(p.cfg.WriteTimeout)
	if conf := p.cfg.TLS; conf != nil {
		if serverName != "" {
			conf = conf.Clone()
			conf.ServerName = serverName
		}
		t := tls.Client(w.NetConn(), conf)
		// Call Secure before the handshake: session tickets can follow it immediately, and package
		// wire must track the record boundaries from the start.
		w.Secure(t)
		if err := t.HandshakeContext(ctx); err != nil {
			w.Close()
			return err
		}
	}
	return nil
}

func (p *Pool) dialError(err error) error { return &DialError{Address: p.cfg.Address, Err: err} }

// connectTCP tries the worker's addresses in turn, starting with the one that last accepted a
// connection. Each address gets an equal share of the remaining time. It also returns the index of
// the address that it has connected to.
func (p *Pool) connectTCP(ctx context.Context, to destination, dial dialFunc) (*wire.Conn, int, error) {
	var failed error
	for i := range to.list {
		n := (to.current + i) % len(to.list)
		c, err := p.connectOne(ctx, netip.AddrPortFrom(to.list[n], to.port), len(to.list)-i, dial)
		if err == nil {
			p.preferAddress(to, n)
			return c, n, nil
		}
		p.skip(to.list[n])
		// Report the first error, unless it only means that this host lacks the address family
		// (localhost often also resolves to ::1), which is not the worker's fault.
		if failed == nil || oserr.Is(failed, syscall.EADDRNOTAVAIL) {
			failed = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	p.Doubt()
	return nil, 0, failed
}

// connectOne dials one address, using at most 1/n of the time remaining in ctx.
func (p *Pool) connectOne(ctx context.Context, to netip.AddrPort, n int, dial dialFunc) (*wire.Conn, error) {
	if deadline, ok := ctx.Deadline(); ok && n > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/time.Duration(n))
		defer cancel()
	}
	tcp, err := dial(ctx, to)
	if err != nil {
		return nil, err
	}
	c, err := wire.Over(tcp)
	if err != nil {
		tcp.Close()
		return nil, err
	}
	if p.isScarce(c) {
		c.Close()
		return nil, fmt.Errorf("dial %s: %w: the remaining file descriptors are reserved for internal use", to, syscall.EMFILE)
	}
	return c, nil
}

func (p *Pool) isScarce(c *wire.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.files.Scarce(c)
}

// A dialFunc opens a socket.
type dialFunc func(context.Context, netip.AddrPort) (wire.Socket, error)

// dialShared is the dialFunc for connections that the pool keeps. Unlike wire.Dial, it ends when the pool is closed.
func (p *Pool) dialShared(ctx context.Context, to netip.AddrPort) (wire.Socket, error) {
	c, err := p.dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}
