package floatingip

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	tick         = 50 * time.Millisecond  // the interval between decisions
	scanInterval = 250 * time.Millisecond // how often the links are checked and the lifetimes renewed
	idleInterval = 250 * time.Millisecond // how often the settings are checked while they list no address
	// quorumGrace is how long a replica without a leader still counts as part of the quorum. It covers
	// most elections, and minorityGrace covers the rest.
	quorumGrace = time.Second
)

// Config connects an Agent to its replica.
type Config struct {
	Name         string
	Interface    string         // "" selects the interface by the subnet of each address
	DrainTimeout time.Duration  // how long a planned move waits for existing connections
	Traffic      []net.Listener // an address is usable only if one of these accepts connections on it
	MCMP         []net.Listener
	Log          *slog.Logger

	// Cluster returns the replica's current knowledge. It can block without delaying decisions.
	Cluster func() Cluster
	// Exchange sends this replica's status to a peer, and returns the peer's status.
	Exchange func(ctx context.Context, peerID string, own Status) (Status, error)
	Propose  func(context.Context, fsm.Command) error
	// Drain is called repeatedly during a planned move. It disables keep-alive on the address, and
	// closes idle connections and the streams that started before the given time.
	Drain func(ip netip.Addr, streamsBefore time.Time)
	// EndDrain undoes Drain. If reset is true, the address is about to be removed, and the remaining
	// connections must be reset.
	EndDrain func(ip netip.Addr, reset bool)
}

// Cluster is what an Agent needs to know about its replica and the replicated state.
type Cluster struct {
	Records   []fsm.FloatingIP
	PeerIDs   []string // the other members
	Ready     bool
	HasLeader bool

	// ReachingMore names the peers that reach a strict superset of this replica's workers.
	ReachingMore []string
	// HealthInterval is the time between health checks of a worker.
	HealthInterval time.Duration
}

// An Agent holds, hands over and takes over floating IP addresses on behalf of one replica.
type Agent struct {
	cfg      Config
	net      network
	id       uint32
	cluster  atomic.Pointer[Cluster]
	status   atomic.Pointer[Status]
	peers    peerTable
	stopping atomic.Bool
	detached atomic.Bool      // see Detach
	wake     chan struct{}    // requests a decision before the next tick
	commands chan fsm.Command // holders to record
	tasks    sync.WaitGroup

	// Only the goroutine of Run uses the remaining fields.
	inherited  []netip.Addr // see Inherit
	addresses  []*address
	ports      map[int]*port // by link index
	probers    map[probeGroup]*prober
	macs       []net.HardwareAddr // of all links
	scanned    time.Time
	lastLeader time.Time
	blocked    []netip.Addr // the argument of the last blockConnections call
}

// New returns an Agent. It touches the network only after the settings list an address.
func New(cfg Config) *Agent {
	return newAgent(cfg, newNetwork(slices.Concat(cfg.Traffic, cfg.MCMP)))
}

func newAgent(cfg Config, n network) *Agent {
	a := &Agent{cfg: cfg, net: n, id: claimID(cfg.Name), wake: make(chan struct{}, 1), commands: make(chan fsm.Command, fsm.MaxFloatingIPs),
		ports: map[int]*port{}, probers: map[probeGroup]*prober{}}
	a.cluster.Store(&Cluster{})
	a.status.Store(&Status{Name: cfg.Name, Run: time.Now().UnixNano()})
	return a
}

// Run manages the addresses until ctx is canceled, and then removes those that it still holds.
func (a *Agent) Run(ctx context.Context) error {
	defer a.net.close()
	defer a.tasks.Wait()
	_ = a.net.blockConnections(nil) // a socket that systemd keeps can still have the filter of a crashed process
	a.takeInherited()
	a.tasks.Go(func() { a.pollCluster(ctx) })
	a.tasks.Go(func() { a.recordHolders(ctx) })
	for {
		a.step(ctx)
		var next <-chan time.Time
		if len(a.addresses) > 0 {
			next = time.After(tick)
		}
		select {
		case <-next:
		case <-a.wake:
		case <-ctx.Done():
			for _, ip := range a.addresses {
				a.endHandover(ip)
				if !a.detached.Load() {
					a.release(ip, decision{reason: "this replica has stopped"}, time.Now())
				}
			}
			a.updateBlocked()
			return nil
		}
	}
}

func (a *Agent) wakeUp() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// pollCluster keeps a.cluster up to date. It has its own goroutine because a stalled disk can block
// Config.Cluster.
func (a *Agent) pollCluster(ctx context.Context) {
	for {
		c := a.cfg.Cluster()
		if old := a.cluster.Swap(&c); !slices.Equal(old.Records, c.Records) {
			a.wakeUp()
		}
		interval := tick
		if len(c.Records) == 0 {
			interval = idleInterval
		}
		if syncutil.Sleep(ctx, interval) != nil {
			return
		}
	}
}

// recordHolders proposes the commands that the decisions queue. A failed command is queued again by
// a later decision.
func (a *Agent) recordHolders(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-a.commands:
			if err := a.cfg.Propose(ctx, c); err != nil {
				a.cfg.Log.Debug("floating IP holder not recorded", "error", err)
			}
		}
	}
}

// step observes, decides and acts once.
func (a *Agent) step(ctx context.Context) {
	packets := a.net.receive()
	now := time.Now()
	cluster, stopping := a.cluster.Load(), a.stopping.Load()
	if cluster.HasLeader {
		a.lastLeader = now
	}
	a.adoptRecords(cluster.Records, now)
	if len(a.addresses) > 0 && now.Sub(a.scanned) >= scanInterval && a.scan(now) {
		a.scanned = now
		for _, ip := range a.addresses {
			a.renew(ip, now)
		}
	}
	a.receive(packets, now)
	peers := a.peers.list()
	views := make([]view, len(a.addresses))
	for i, ip := range a.addresses {
		views[i] = a.viewOf(ip, cluster, peers, now)
	}
	for i, d := range decideAll(views) {
		a.act(ctx, a.addresses[i], d, now)
	}
	a.transmit(now)
	a.updateBlocked()
	changed := a.publish(stopping)
	if len(a.addresses) > 0 {
		a.exchangeWithPeers(ctx, cluster.PeerIDs, changed, now)
	}
}

// adoptRecords makes a.addresses match the replicated list.
func (a *Agent) adoptRecords(records []fsm.FloatingIP, now time.Time) {
	var current []*address
	for _, record := range records {
		addr, err := netip.ParseAddr(record.Address)
		if err != nil || !addr.IsGlobalUnicast() {
			continue
		}
		ip := &address{addr: addr}
		if i := slices.IndexFunc(a.addresses, func(ip *address) bool { return ip.addr == addr }); i >= 0 {
			ip = a.addresses[i]
		} else {
			a.scanned = time.Time{}
		}
		ip.record = record
		current = append(current, ip)
	}
	for _, ip := range a.addresses {
		if !slices.Contains(current, ip) {
			a.release(ip, decision{reason: "the address was removed from shared.floating_ips"}, now)
		}
	}
	if len(current) == 0 {
		a.net.close()
	}
	a.addresses = current
}

// scan finds the link of each address, and determines whether this host can hold the address. It
// returns false if it must be repeated.
func (a *Agent) scan(now time.Time) bool {
	links, listErr := a.net.links()
	if errors.Is(listErr, errLinksChanging) {
		return false
	}
	a.macs = a.macs[:0]
	for _, l := range links {
		if l.mac != nil {
			a.macs = append(a.macs, l.mac)
		}
	}
	for _, ip := range a.addresses {
		l, err := findLink(links, ip.addr, a.cfg.Interface)
		switch {
		case listErr != nil:
			err = listErr
		case err != nil:
		case !acceptsOn(listenAddresses(a.cfg.Traffic), ip.addr):
			err = errors.New("no listener in traffic.listeners accepts connections on the address")
		case now.Sub(ip.addFailed) < retryAddAfter:
			err = ip.problem
		default:
			err = a.net.open(l, ip.addr)
		}
		// Remove what a crashed process left behind, or what is on a link that is no longer the right one.
		for _, other := range links {
			isOnWrongLink := ip.holds && other.index != l.index
			if slices.Contains(other.floating, ip.addr) && (!ip.scanned || isOnWrongLink) {
				_ = a.net.remove(other, ip.addr) // otherwise the address expires
			}
		}
		ip.link, ip.scanned = l, true
		a.setProblem(ip, err)
	}
	return true
}

func (a *Agent) setProblem(ip *address, err error) {
	a.logProblem(ip, ip.problem, err)
	ip.problem = err
}

func (a *Agent) logProblem(ip *address, old, err error) {
	switch {
	case err != nil && textfmt.ErrorText(err) != textfmt.ErrorText(old):
		a.cfg.Log.Warn("floating IP unusable", "address", ip.addr, "error", err)
	case err == nil && old != nil:
		a.cfg.Log.Info("floating IP usable again", "address", ip.addr, "interface", ip.link.name)
	}
}
