package memnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"github.com/quorate/quorate/internal/syncutil"
)

// Process is one process's view of the network. All its addresses are on one host.
type Process struct {
	n    *Network
	host netip.Addr
	dead bool // set by Kill
}

// Process returns a new process on host, which is an IP address. Processes can share a host.
func (n *Network) Process(host string) *Process {
	return &Process{n: n, host: netip.MustParseAddr(host)}
}

// Kill closes all sockets of the process and resets the peers of its streams, as the kernel does
// after SIGKILL. All further network calls by the process fail.
func (p *Process) Kill() {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	p.dead = true
	for _, l := range p.n.listeners {
		if l.p == p {
			l.close()
		}
	}
	for _, m := range p.n.packetConns {
		if m.p == p {
			m.close()
		}
	}
	for s := range p.n.streams {
		if s.p == p {
			s.peer.reset()
			s.close()
		}
	}
}

// Listen listens for streams on host:port. Port 0 selects a free port.
func (p *Process) Listen(addr string) (net.Listener, error) {
	at, err := p.bind(addr)
	if err != nil {
		return nil, err
	}
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	if p.dead {
		return nil, net.ErrClosed
	}
	if p.n.listeners[p.listenerKey(at)] != nil {
		return nil, fmt.Errorf("listen %s: %w", at, syscall.EADDRINUSE)
	}
	l := &listener{p: p, at: at, wake: sync.NewCond(&p.n.mu)}
	p.n.listeners[p.listenerKey(at)] = l
	return l, nil
}

// ListenPacket returns a packet socket bound to host:port. Port 0 selects a free port.
func (p *Process) ListenPacket(addr string) (net.PacketConn, error) {
	at, err := p.bind(addr)
	if err != nil {
		return nil, err
	}
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	if p.dead {
		return nil, net.ErrClosed
	}
	if p.n.packetConns[at.String()] != nil {
		return nil, fmt.Errorf("listen %s: %w", at, syscall.EADDRINUSE)
	}
	m := &packetConn{p: p, at: at, wake: sync.NewCond(&p.n.mu)}
	p.n.packetConns[at.String()] = m
	return m, nil
}

// listenerKey returns the key of addr in Network.listeners. Loopback addresses are scoped to the
// process's host.
func (p *Process) listenerKey(addr netip.AddrPort) string {
	if addr.Addr().IsLoopback() {
		return p.host.String() + " " + addr.String()
	}
	return addr.String()
}

// bind resolves a listen address, which must be on the process's host.
func (p *Process) bind(addr string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return at, fmt.Errorf("listen: %w", err)
	}
	if at.Addr() != p.host && !at.Addr().IsLoopback() {
		return at, fmt.Errorf("listen %s: %w: the host is %s", addr, syscall.EADDRNOTAVAIL, p.host)
	}
	if at.Port() == 0 {
		p.n.mu.Lock()
		defer p.n.mu.Unlock()
		at = netip.AddrPortFrom(at.Addr(), uint16(p.n.nextPort()))
	}
	return at, nil
}

// Dial connects to host:port. It takes one round trip, and blocks while either direction is cut.
func (p *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	there := Link{p.host.String(), to.Addr().String(), int(to.Port())}
	back := Link{there.To, there.From, there.Port}
	for {
		p.n.mu.Lock()
		cut := !p.n.cutSince(there).IsZero() || !p.n.cutSince(back).IsZero()
		roundTrip, changed := p.n.linkDelay(there)+p.n.linkDelay(back), p.n.changed
		p.n.mu.Unlock()
		if !cut {
			if err := syncutil.Sleep(ctx, roundTrip); err != nil {
				return nil, err
			}
			return p.connect(to, there)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (p *Process) connect(to netip.AddrPort, there Link) (net.Conn, error) {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	l := p.n.listeners[p.listenerKey(to)]
	switch {
	case p.dead:
		return nil, net.ErrClosed
	case l == nil:
		return nil, syscall.ECONNREFUSED
	}
	from := netip.AddrPortFrom(p.host, uint16(p.n.nextPort()))
	caller := newStream(p, from, to, Link{there.To, there.From, there.Port})
	accepted := newStream(l.p, to, from, there)
	accepted.accepted = true
	caller.peer, accepted.peer = accepted, caller
	p.n.streams[caller], p.n.streams[accepted] = struct{}{}, struct{}{}
	l.waiting = append(l.waiting, accepted)
	l.wake.Broadcast()
	return caller, nil
}

// listener implements net.Listener.
type listener struct {
	p       *Process
	at      netip.AddrPort
	wake    *sync.Cond
	waiting []*stream
	closed  bool
}

func (l *listener) Accept() (net.Conn, error) {
	l.p.n.mu.Lock()
	defer l.p.n.mu.Unlock()
	for {
		switch {
		case l.closed:
			return nil, net.ErrClosed
		case len(l.waiting) > 0:
			s := l.waiting[0]
			l.waiting = l.waiting[1:]
			return s, nil
		}
		l.wake.Wait()
	}
}

func (l *listener) Close() error {
	l.p.n.mu.Lock()
	defer l.p.n.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.close()
	return nil
}

func (l *listener) close() {
	l.closed = true
	delete(l.p.n.listeners, l.p.listenerKey(l.at))
	for _, s := range l.waiting {
		s.peer.reset()
		s.close()
	}
	l.wake.Broadcast()
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }
