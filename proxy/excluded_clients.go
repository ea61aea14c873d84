package proxy

import (
	"errors"
	"net/netip"
)

// A client is admitted once per connection, so its requests do not pay for the checks. If a later change
// excludes it, its connection is reset, which also ends its requests and tunnels and wakes what is parked.

var errClientExcluded = errors.New("the client is no longer allowed to connect")

// exclude resets the connection, and reports whether this is the first call. Any goroutine can call it.
func (c *clientConn) exclude() bool {
	if c.excluded.Swap(true) {
		return false
	}
	c.conn.Reset()
	return true
}

// A verifiedConn is a connection in Listener.Verified.
type verifiedConn clientConn

func (c *verifiedConn) Close() error {
	(*clientConn)(c).exclude()
	return nil
}

// excludeClients resets the connections that match the predicate, and logs their number.
func (p *Proxy) excludeClients(reason string, isExcluded func(*clientConn) bool) {
	var matches []*clientConn
	for _, l := range p.clients.listeners {
		l.mu.Lock()
		for c := range l.clients {
			if isExcluded(c) {
				matches = append(matches, c)
			}
		}
		l.mu.Unlock()
	}
	closed := 0
	for _, c := range matches {
		if c.exclude() {
			closed++
		}
	}
	if closed > 0 {
		p.log.Info("client connections closed", "connections", closed, "reason", reason)
	}
}

// SetTrustedProxies is like Tune, but changes only TrustedProxies.
func (p *Proxy) SetTrustedProxies(networks []netip.Prefix) {
	t := *p.tuning.Load()
	t.TrustedProxies = networks
	p.Tune(t)
}

// excludeUntrustedProxies resets the connections whose PROXY header t would not accept.
func (p *Proxy) excludeUntrustedProxies(t *Tuning) {
	p.excludeClients(errUntrustedProxy.Error(), func(c *clientConn) bool {
		if !c.l.proxied {
			return false
		}
		_, from := c.conn.Addrs()
		return !t.trusts(from.Addr().Unmap().WithZone(""))
	})
}

// TCPAllowlists returns the AllowedCIDRs of the TCP listeners, by the address of their socket.
func (p *Proxy) TCPAllowlists() map[string][]netip.Prefix {
	lists := map[string][]netip.Prefix{}
	for _, l := range p.clients.listeners {
		if l.tcp != nil {
			lists[l.label] = l.tcp.AllowedCIDRs
		}
	}
	return lists
}

// NarrowTCPAllowlists resets the TCP connections that the process which has replaced this one would
// refuse. The argument is that process's result of TCPAllowlists.
func (p *Proxy) NarrowTCPAllowlists(lists map[string][]netip.Prefix) {
	for _, l := range p.clients.listeners {
		if l.tcp != nil {
			l.tcp.successor.Store(&TCP{AllowedCIDRs: lists[l.label]})
		}
	}
	p.excludeClients(errClientNotAllowed.Error(), func(c *clientConn) bool {
		return c.l.tcp != nil && c.established.Load() != 0 && !c.l.tcp.admits(c.peer.Addr)
	})
}

// isClientExcluded reports whether exclude has reset the connection of the request.
func (x *exchange) isClientExcluded() bool {
	c := x.h1.client
	if x.downstream == &x.h2 {
		c = x.h2.c
	}
	return c != nil && c.excluded.Load()
}
