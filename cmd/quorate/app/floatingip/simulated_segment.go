package floatingip

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// A SimulatedSegment is an in-memory layer-2 network, on which jepsen-lite runs agents in virtual
// time. It models the addresses in each host's kernel, and the neighbor cache of one client that
// never stops sending. It carries no cluster traffic. The zero value is an empty segment.
type SimulatedSegment struct {
	mu    sync.Mutex // also guards the hosts and their processes
	hosts []*SimulatedHost
	cache map[netip.Addr]*SimulatedHost // the last host whose announcement reached the client
}

// A SimulatedHost has one interface, eth0, on a SimulatedSegment. Its addresses outlive the agent
// that added them.
type SimulatedHost struct {
	segment     *SimulatedSegment
	mac         net.HardwareAddr
	expiry      map[netip.Addr]time.Time
	process     *simulatedProcess // nil after Kill
	isolated    bool
	frozenUntil time.Time
}

// AddHost connects a new host to the segment.
func (s *SimulatedSegment) AddHost() *SimulatedHost {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &SimulatedHost{segment: s, mac: net.HardwareAddr{2, 0, 0, 0, 0, byte(len(s.hosts) + 1)}, expiry: map[netip.Addr]time.Time{}}
	s.hosts = append(s.hosts, h)
	return h
}

func (h *SimulatedHost) locked(f func()) {
	h.segment.mu.Lock()
	defer h.segment.mu.Unlock()
	f()
}

// NewAgent returns an Agent that runs on h. Config.Interface is ignored.
func (h *SimulatedHost) NewAgent(cfg Config) *Agent {
	p := &simulatedProcess{host: h}
	h.locked(func() { h.process = p })
	cfg.Interface = "eth0"
	return newAgent(cfg, p)
}

// Kill disconnects the agent from the host, so that the agent cannot remove its addresses.
func (h *SimulatedHost) Kill() { h.locked(func() { h.process = nil }) }

// Freeze blocks the agent's decisions for the duration d.
func (h *SimulatedHost) Freeze(d time.Duration) {
	h.locked(func() { h.frozenUntil = time.Now().Add(d) })
}

// SetIsolated partitions the host from the segment, or heals the partition. The link stays up.
func (h *SimulatedHost) SetIsolated(isolated bool) { h.locked(func() { h.isolated = isolated }) }

// Observe reports whether the host has ip and is connected to the client, and whether the client's
// neighbor cache points to the host.
func (h *SimulatedHost) Observe(ip netip.Addr) (holds, cached bool) {
	h.locked(func() { holds, cached = !h.isolated && h.has(ip), h.segment.cache[ip] == h })
	return holds, cached
}

func (h *SimulatedHost) has(ip netip.Addr) bool { return time.Now().Before(h.expiry[ip]) }

// A simulatedProcess implements network for one Agent.
type simulatedProcess struct {
	host  *SimulatedHost
	inbox []packet
}

// unlessKilled calls f with the lock held, if the process is still running.
func (p *simulatedProcess) unlessKilled(f func(*SimulatedHost)) error {
	err := net.ErrClosed
	p.host.locked(func() {
		if p.host.process == p {
			f(p.host)
			err = nil
		}
	})
	return err
}

func (p *simulatedProcess) links() ([]link, error) {
	l := link{index: 1, name: "eth0", mac: p.host.mac, up: true}
	p.host.locked(func() {
		for ip := range p.host.expiry {
			if p.host.has(ip) {
				l.floating = append(l.floating, ip)
			}
		}
	})
	return []link{l}, nil
}

func (p *simulatedProcess) add(_ link, ip netip.Addr) error {
	return p.unlessKilled(func(h *SimulatedHost) { h.expiry[ip] = time.Now().Add(lifetime) })
}

func (p *simulatedProcess) remove(_ link, ip netip.Addr) error {
	return p.unlessKilled(func(h *SimulatedHost) { delete(h.expiry, ip) })
}

// send broadcasts the packet in its wire format. A kernel that has the address responds to a probe,
// even if its agent has crashed.
func (p *simulatedProcess) send(l link, sent packet) error {
	sent.sender = l.mac
	wire, err := sent.marshal()
	if err != nil {
		return err
	}
	parse := parseNDP
	if sent.ip.Is4() {
		parse = parseARP
	}
	received, ok := parse(wire)
	return p.unlessKilled(func(h *SimulatedHost) {
		if h.isolated || !ok {
			return
		}
		if !received.probe {
			if h.segment.cache == nil {
				h.segment.cache = map[netip.Addr]*SimulatedHost{}
			}
			h.segment.cache[received.ip] = h
		}
		for _, other := range h.segment.hosts {
			if other == h || other.isolated {
				continue
			}
			// An IPv6 probe goes to a multicast group that only the hosts with the address have joined.
			isIPv6Probe := received.probe && !received.ip.Is4()
			if other.process != nil && (!isIPv6Probe || other.has(received.ip)) {
				other.process.inbox = append(other.process.inbox, received)
			}
			if received.probe && other.has(received.ip) {
				p.inbox = append(p.inbox, packet{ip: received.ip, sender: other.mac})
			}
		}
	})
}

func (p *simulatedProcess) receive() (packets []packet) {
	var frozenUntil time.Time
	p.host.locked(func() { frozenUntil = p.host.frozenUntil })
	if remaining := time.Until(frozenUntil); remaining > 0 {
		time.Sleep(remaining)
	}
	p.host.locked(func() { packets, p.inbox = p.inbox, nil })
	return packets
}

// watchTraffic reports the client's packets, which go to the hosts in its neighbor cache.
func (p *simulatedProcess) watchTraffic(indexes []int) (active []int) {
	p.host.locked(func() {
		for _, h := range p.host.segment.cache {
			if h == p.host && !h.isolated {
				active = indexes
			}
		}
	})
	return active
}

// The simulation has no sockets and no client connections.

func (*simulatedProcess) open(link, netip.Addr) error                      { return nil }
func (*simulatedProcess) blockConnections([]netip.Addr) error              { return nil }
func (*simulatedProcess) connections(netip.Addr) ([]netip.AddrPort, error) { return nil, nil }
func (*simulatedProcess) close()                                           {}
