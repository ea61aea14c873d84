package floatingip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

var address4, address6 = netip.MustParseAddr("192.0.2.10"), netip.MustParseAddr("2001:db8::10")

// A simulation runs three agents on a simulated network and Raft log. Use it in a synctest bubble.
type simulation struct {
	t     *testing.T
	hosts []*host

	mu      sync.Mutex // guards the records and the fields of the hosts
	records []fsm.FloatingIP
	foreign bool                 // a host without an agent has every address
	hairpin bool                 // the switch returns broadcasts to their sender
	idle    bool                 // the client sends nothing
	stalled bool                 // the log commits no proposal
	cache   map[netip.Addr]*host // the client's neighbor cache
	resets  int                  // how often the client was drawn from one host that has an address to another
}

// A host implements network for one replica.
type host struct {
	s     *simulation
	name  string
	mac   net.HardwareAddr
	agent *Agent
	stop  func()

	running, linkDown, cutOff, notReady bool
	carrier                             bool     // the link appears to be up despite linkDown
	offSegment                          bool     // only the client network is lost, and the link stays up
	mute                                bool     // what it sends on the client network is lost
	neighbor                            bool     // a host on the same side of any fault sends it traffic
	reachingMore                        []string // the peers that reach more workers
	healthInterval                      time.Duration
	sent                                []time.Time
	paused                              chan struct{}
	permanent                           []netip.Prefix
	expiry                              map[netip.Addr]time.Time
	records                             []fsm.FloatingIP // outdated while the replica has no leader
	inbox                               []packet
	blocked                             []netip.Addr
	busyUntil                           time.Time // when its one client connection closes
	assumesLeaderUntil                  time.Time // when it notices that it has lost its leader
	removals                            int
	aborted                             int // how often that connection was reset
}

func startSimulation(t *testing.T, ips ...netip.Addr) *simulation {
	s := &simulation{t: t, cache: map[netip.Addr]*host{}}
	for _, ip := range ips {
		s.records = append(s.records, fsm.FloatingIP{Address: ip.String()})
	}
	for i := range 3 {
		s.hosts = append(s.hosts, &host{s: s, name: fmt.Sprint("lb", i+1), mac: net.HardwareAddr{2, 0, 0, 0, 1, byte(i)}, expiry: map[netip.Addr]time.Time{}})
	}
	for _, h := range s.hosts {
		h.start()
		t.Cleanup(h.kill)
	}
	return s
}

func (s *simulation) do(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// holders returns the hosts on which clients reach ip.
func (s *simulation) holders(ip netip.Addr) (list []*host) {
	s.do(func() {
		for _, h := range s.hosts {
			if h.running && h.responds(ip) {
				list = append(list, h)
			}
		}
	})
	return list
}

// holderAfter lets time pass, and returns the only holder of ip.
func (s *simulation) holderAfter(d time.Duration, ip netip.Addr) *host {
	s.t.Helper()
	time.Sleep(d)
	synctest.Wait() // finish the steps of this instant, so that the test's next change does not fall inside one
	list := s.holders(ip)
	if len(list) != 1 {
		s.t.Fatalf("%s has the holders %v after %s", ip, list, d)
	}
	return list[0]
}

func (s *simulation) record(i int) (r fsm.FloatingIP) {
	s.do(func() { r = s.records[i] })
	return r
}

type wildcardListener struct{ net.Listener }

func (wildcardListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6zero, Port: 80} }

func (h *host) start(inherited ...netip.Addr) {
	agent := newAgent(Config{Name: h.name, DrainTimeout: 10 * time.Second, Traffic: []net.Listener{wildcardListener{}}, Log: slog.New(slog.DiscardHandler),
		Cluster: h.cluster, Exchange: h.exchange, Propose: h.propose, Drain: func(netip.Addr, time.Time) {},
		EndDrain: func(_ netip.Addr, reset bool) {
			h.s.do(func() {
				if reset && time.Now().Before(h.busyUntil) {
					h.aborted++
				}
			})
		}}, h)
	agent.Inherit(inherited)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	h.s.do(func() { h.agent, h.running, h.inbox = agent, true, nil })
	h.stop = sync.OnceFunc(func() { cancel(); <-done })
	go func() { done <- agent.Run(ctx) }()
}

// kill ends the agent without letting it remove its addresses.
func (h *host) kill() {
	h.s.do(func() { h.running = false })
	h.stop()
}

func (h *host) shutDown() {
	h.agent.HandOver(context.Background())
	h.stop()
	h.kill()
}

// pause stops the agent's loop for d.
func (h *host) pause(d time.Duration) {
	resume := make(chan struct{})
	h.s.do(func() { h.paused = resume })
	time.Sleep(d)
	h.s.do(func() { h.paused = nil })
	close(resume)
}

func (h *host) String() string  { return h.name }
func (h *host) connected() bool { return h.running && !h.linkDown && !h.cutOff }

func (h *host) onSegment() bool { return !h.linkDown && !h.offSegment }

func (h *host) responds(ip netip.Addr) bool {
	return h.onSegment() && !h.mute && (time.Now().Before(h.expiry[ip]) || h.hasPermanently(ip))
}

func (h *host) hasPermanently(ip netip.Addr) bool {
	return slices.ContainsFunc(h.permanent, func(p netip.Prefix) bool { return p.Addr() == ip })
}

func (h *host) hasLeader() bool {
	return h.connected() && slices.ContainsFunc(h.s.hosts, func(o *host) bool { return o != h && o.connected() })
}

func (h *host) cluster() (c Cluster) {
	h.s.do(func() {
		if c.HasLeader = h.hasLeader(); c.HasLeader {
			h.records = slices.Clone(h.s.records)
		}
		c.HasLeader = c.HasLeader || time.Now().Before(h.assumesLeaderUntil)
		c.Records, c.Ready = h.records, !h.notReady
		c.ReachingMore, c.HealthInterval = h.reachingMore, h.healthInterval
		for _, o := range h.s.hosts {
			if o != h {
				c.PeerIDs = append(c.PeerIDs, o.name)
			}
		}
	})
	return c
}

func (h *host) exchange(ctx context.Context, id string, own Status) (Status, error) {
	var peer *Agent
	var refused bool
	h.s.do(func() {
		o := h.s.hosts[id[2]-'1']
		if refused = h.connected() && !o.running && !o.linkDown && !o.cutOff; h.connected() && o.connected() {
			peer = o.agent
		}
	})
	switch {
	case refused:
		return Status{}, syscall.ECONNREFUSED
	case peer == nil:
		<-ctx.Done()
		return Status{}, ctx.Err()
	}
	return peer.Receive(h.name, own), nil
}

func (h *host) propose(_ context.Context, c fsm.Command) (err error) {
	address, generation, holder := c.Assignment()
	h.s.do(func() {
		i := slices.IndexFunc(h.s.records, func(r fsm.FloatingIP) bool { return r.Address == address })
		if !h.hasLeader() || h.s.stalled || i < 0 || h.s.records[i].Generation != generation {
			err = errors.New("rejected")
			return
		}
		h.s.records[i].Holder = holder
		h.s.records[i].Generation++
	})
	return err
}

func (h *host) links() ([]link, error) {
	l := link{index: 1, name: "eth0", mac: h.mac, prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("2001:db8::1/64")}}
	h.s.do(func() {
		l.up, l.prefixes = !h.linkDown || h.carrier, append(l.prefixes, h.permanent...)
		for ip, expiry := range h.expiry {
			if time.Now().Before(expiry) {
				l.floating = append(l.floating, ip)
			}
		}
	})
	return []link{l}, nil
}

func (h *host) open(link, netip.Addr) error { return nil }
func (h *host) close()                      {}

func (h *host) setExpiry(ip netip.Addr, expiry time.Time) error {
	h.s.do(func() {
		if h.hasPermanently(ip) {
			h.s.t.Errorf("%s changes its permanent address %s", h, ip)
		}
		if h.running {
			h.expiry[ip] = expiry
		}
	})
	return nil
}

func (h *host) add(_ link, ip netip.Addr) error { return h.setExpiry(ip, time.Now().Add(lifetime)) }
func (h *host) remove(_ link, ip netip.Addr) error {
	h.s.do(func() { h.removals++ })
	return h.setExpiry(ip, time.Time{})
}

func (h *host) send(_ link, p packet) error {
	p.sender = h.mac
	h.s.do(func() {
		if h.sent = append(h.sent, time.Now()); !h.running || !h.onSegment() || h.mute {
			return
		}
		if old := h.s.cache[p.ip]; !p.probe {
			if h.s.cache[p.ip] = h; old != nil && old != h && old.responds(p.ip) && h.responds(p.ip) {
				h.s.resets++
			}
		} else if h.s.foreign {
			h.inbox = append(h.inbox, packet{ip: p.ip, sender: testMAC})
		}
		for _, o := range h.s.hosts {
			if (o == h && !h.s.hairpin) || !o.onSegment() {
				continue
			}
			o.inbox = append(o.inbox, p)
			if p.probe && o.responds(p.ip) {
				h.inbox = append(h.inbox, packet{ip: p.ip, sender: o.mac})
			}
		}
	})
	return nil
}

func (h *host) watchTraffic(indexes []int) (active []int) {
	h.s.do(func() {
		if h.neighbor || (h.onSegment() && !h.s.idle && slices.Contains(slices.Collect(maps.Values(h.s.cache)), h)) {
			active = indexes
		}
	})
	return active
}

func (h *host) receive() (packets []packet) {
	var paused chan struct{}
	if h.s.do(func() { paused = h.paused }); paused != nil {
		<-paused
	}
	h.s.do(func() { packets, h.inbox = h.inbox, nil })
	return packets
}

func (h *host) blockConnections(ips []netip.Addr) error {
	h.s.do(func() { h.blocked = ips })
	return nil
}

func (h *host) connections(netip.Addr) (remotes []netip.AddrPort, _ error) {
	h.s.do(func() {
		if time.Now().Before(h.busyUntil) {
			remotes = append(remotes, netip.MustParseAddrPort("192.0.2.99:40000"))
		}
	})
	return remotes, nil
}
