package proxy

import (
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// addressIdleGrace is how long an idle connection on a draining address stays open. A client that
// is using the connection sends a request in that time, and learns from the response that the
// connection will close.
const addressIdleGrace = time.Second

// An addressDrain is the draining of one local address, which precedes its move to another host.
type addressDrain struct {
	began         time.Time
	streamsBefore time.Time
}

// addressDrains holds the draining addresses. The map is immutable, and nil if it is empty.
type addressDrains struct {
	mu      sync.Mutex // serializes updates
	current atomic.Pointer[map[netip.Addr]addressDrain]
}

func (d *addressDrains) get(ip netip.Addr) (drain addressDrain, ok bool) {
	if m := d.current.Load(); m != nil {
		drain, ok = (*m)[ip]
	}
	return drain, ok
}

func (d *addressDrains) update(change func(map[netip.Addr]addressDrain)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := map[netip.Addr]addressDrain{}
	if old := d.current.Load(); old != nil {
		maps.Copy(m, *old)
	}
	if change(m); len(m) == 0 {
		d.current.Store(nil)
	} else {
		d.current.Store(&m)
	}
}

// keepAliveDisabled reports whether connections to a local address must close after their current
// requests.
func (p *Proxy) keepAliveDisabled(local netip.Addr) bool {
	_, draining := p.shutdown.addresses.get(local)
	return draining || p.shutdown.draining.Load()
}

// DrainAddress disables keep-alive on a local address, and closes its idle connections and the
// tunnels and event streams that started before the given time. New connections are still accepted.
// Call it repeatedly until the connections have closed, and then call EndAddressDrain.
func (p *Proxy) DrainAddress(ip netip.Addr, streamsBefore time.Time) {
	drain, ok := p.shutdown.addresses.get(ip)
	if !ok {
		drain.began = time.Now()
	}
	drain.streamsBefore = streamsBefore
	p.shutdown.addresses.update(func(m map[netip.Addr]addressDrain) { m[ip] = drain })
	p.closeDueStreams()
	graceOver := time.Since(drain.began) >= addressIdleGrace
	cutoff := time.Since(p.started) - addressIdleGrace
	for _, l := range p.clients.listeners {
		l.interrupt(func(c *clientConn) bool {
			if !c.arrivedOn(ip) {
				return false
			}
			if h := c.h2.Load(); h != nil {
				h.sendGoAway()
			}
			return graceOver && c.established.Load() < int64(cutoff) && claimIfIdle(c)
		})
	}
}

// EndAddressDrain enables keep-alive on a local address again. If reset is true, it also resets the
// connections on the address, so that their clients do not wait for a host that no longer has it.
func (p *Proxy) EndAddressDrain(ip netip.Addr, reset bool) {
	p.shutdown.addresses.update(func(m map[netip.Addr]addressDrain) { delete(m, ip) })
	if !reset {
		return
	}
	var open []*clientConn
	for _, l := range p.clients.listeners {
		l.interrupt(func(c *clientConn) bool {
			if c.arrivedOn(ip) {
				open = append(open, c)
			}
			return false
		})
	}
	for _, c := range open {
		c.conn.Reset()
	}
}

// arrivedOn reports whether the client connected to ip. Any goroutine can call it.
func (c *clientConn) arrivedOn(ip netip.Addr) bool { return c.established.Load() != 0 && c.local == ip }
