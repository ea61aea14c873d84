// Package gossip discovers the other replicas and their addresses. Its results are only hints: TLS
// authenticates every replica that is dialed at a discovered address, and the Raft log alone
// defines the membership. A replica that disappears from gossip causes no voter or worker to be
// removed.
//
//	seed names ──resolve──► Join ──► memberlist ◄──UDP, TCP──► peers
//	                                     │
//	                              Members ▼   (ID, cluster, address, ready, version)
//
// The package uses hashicorp/memberlist, encrypted with AES-256-GCM under a key derived from the
// cluster secret. Replicas with different secrets do not see each other.
package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/quorate/quorate/internal/syncutil"
)

// label prefixes every packet and stream. It is the same for all clusters, because memberlist
// rejects packets with a different label and a new replica does not know its cluster ID yet.
const label = "quorate"

// Config configures a Gossip. The zero value of an optional field selects its default.
type Config struct {
	ID        string        // unique replica ID of at most 255 bytes; required
	Name      string        // replica name, for display
	ClusterID func() string // returns the cluster ID, or "" if there is none; optional
	Ready     func() bool   // default: always false
	Version   string        // version of the binary

	ClusterAddress string // advertised host:port of the cluster port

	Bind      string // host:port for TCP and UDP; port 0 selects a free port; required
	Advertise string // host to advertise; default: see AdvertiseHost
	Host      string // result of AdvertiseHost, if the caller already has it
	// Moved, if set, is called when the advertised host changes, for example because DNS became
	// available or the host got a new address. ClusterAddress changes accordingly.
	Moved func(host string)

	Join []string // seeds as host:port; resolved at each attempt, and every address is tried
	Keys [][]byte // 32-byte keys; the first encrypts, any can decrypt; empty disables encryption

	Network Network // default: TCP and UDP

	Log *slog.Logger // default: discard

	probeInterval        time.Duration // interval between failure detection probes; default 1 s
	addressCheckInterval time.Duration // interval between checks of the local address; default 5 s
	// checkAddress replaces recheckAddress in tests.
	checkAddress func(ctx context.Context, told netip.Addr) (host string, ip netip.Addr, moved bool)
}

// A Member is a live replica discovered by gossip.
type Member struct {
	ID             string
	Name           string
	ClusterID      string // empty if it belongs to no cluster
	ClusterAddress string // host:port of its cluster port
	Ready          bool
	Version        string
	Addr           string // host:port of its gossip port
}

// A Gossip announces this replica to its peers and collects their announcements.
type Gossip struct {
	cfg       Config
	transport *transport
	log       *slog.Logger
	seeds     *seedJoiner
	ring      *memberlist.Keyring    // nil without encryption
	meta      atomic.Pointer[[]byte] // the encoded nodeMeta of this replica

	listMu syncutil.Mutex         // keeps Update and Leave from running while the memberlist shuts down
	list   *memberlist.Memberlist // nil unless Run is running

	mu      sync.Mutex        // never held while calling memberlist
	members map[string]Member // members of the current memberlist; nil before Run
}

// Open validates the configuration and binds the port. Nothing is sent or processed until Run is
// called.
func Open(c Config) (*Gossip, error) {
	if c.ID == "" || len(c.ID) > 255 {
		return nil, fmt.Errorf("gossip: replica id %q: must have 1 to 255 bytes", c.ID)
	}
	for i, key := range c.Keys {
		if len(key) != 32 {
			return nil, fmt.Errorf("gossip: key %d has %d bytes: must have 32", i+1, len(key))
		}
	}
	if c.ClusterID == nil {
		c.ClusterID = func() string { return "" }
	}
	if c.Ready == nil {
		c.Ready = func() bool { return false }
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Network == nil {
		c.Network = osNetwork{}
	}
	c.probeInterval = cmp.Or(c.probeInterval, time.Second)
	c.addressCheckInterval = cmp.Or(c.addressCheckInterval, 5*time.Second)
	if c.checkAddress == nil {
		c.checkAddress = c.recheckAddress
	}
	if c.Moved == nil {
		c.Moved = func(string) {}
	}
	g := &Gossip{
		cfg:    c,
		log:    c.Log,
		listMu: syncutil.NewMutex(),
	}
	if len(c.Keys) > 0 {
		ring, err := memberlist.NewKeyring(c.Keys, c.Keys[0])
		if err != nil {
			return nil, fmt.Errorf("gossip: %w", err)
		}
		g.ring = ring
	}
	if _, err := g.refreshMeta(); err != nil {
		return nil, err
	}
	if c.Host == "" {
		var err error
		if c.Host, err = AdvertiseHost(c.Bind, c.Advertise, c.Join); err != nil {
			return nil, err
		}
	}
	ip, err := resolveOne(context.Background(), c.Host)
	if err != nil { // use a provisional address, so that a DNS outage does not prevent startup
		ip = bestLocalAddr()
		c.Log.Warn("own address not known yet", "host", c.Host, "error", err, "meanwhile", ip)
	}
	g.transport, err = listenTransport(c.Network, c.Bind, ip)
	if err != nil {
		return nil, err
	}
	g.seeds = newSeedJoiner(c.Join, g.Addr, c.Log)
	return g, nil
}

// Addr returns the advertised host:port of the gossip port.
func (g *Gossip) Addr() string { return g.transport.advertisedAddr().String() }

// Close releases the port. It is needed only if Run was never called.
func (g *Gossip) Close() error { return g.transport.Shutdown() }

// Run takes part in gossip until ctx is done. It rejoins the seeds periodically, and broadcasts a
// change of Ready or ClusterID within a second. It does not announce its shutdown; call Leave for
// that.
func (g *Gossip) Run(ctx context.Context) error {
	defer g.transport.Shutdown()
	g.transport.start()
	for ctx.Err() == nil {
		known, err := g.runMemberlist(ctx)
		if err != nil {
			return err
		}
		if known {
			// Stay unresponsive long enough for the peers to declare the old address dead.
			g.log.Info("pausing gossip because other replicas still have this replica's old address", "for", 10*g.cfg.probeInterval)
			_ = syncutil.Sleep(ctx, 10*g.cfg.probeInterval)
		}
	}
	return nil
}

// runMemberlist runs one memberlist instance until ctx is done or the advertised address changes,
// because memberlist must be restarted to change its address. The boolean result is true if the
// instance stopped because the peers still know this replica under an old address.
func (g *Gossip) runMemberlist(ctx context.Context) (known bool, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var old atomic.Bool
	conf := memberlist.DefaultLANConfig()
	conf.Name = g.cfg.ID
	conf.Label = label
	session := g.transport.newSession()
	defer session.detach()
	conf.Transport = session
	conf.BindPort = int(g.transport.advertisedAddr().Port())
	conf.AdvertisePort = conf.BindPort
	conf.ProbeInterval = g.cfg.probeInterval
	conf.ProbeTimeout = g.cfg.probeInterval / 2
	conf.TCPTimeout = 3 * time.Second
	// Accept a replica that was killed and restarted on another port as soon as its old instance
	// has been declared dead.
	conf.DeadNodeReclaimTime = time.Millisecond
	conf.Delegate = metaDelegate{g}
	conf.Events = g.resetMembers()
	conf.Conflict = conflictDelegate{g.cfg.ID, g.transport.advertisedAddr().Port(), func() { old.Store(true); end() }}
	conf.Logger = log.New(debugLog{g.log}, "", 0)
	conf.Keyring = g.ring
	list, err := memberlist.Create(conf)
	if err != nil {
		return false, fmt.Errorf("gossip on %s: %w", g.Addr(), err)
	}
	session.attach()
	g.setList(list)

	var joining sync.WaitGroup
	joining.Go(func() { g.seeds.run(ctx, list) })
	joining.Go(func() { g.watchAddress(ctx, end) })
	g.broadcastChanges(ctx)

	g.setList(nil)
	err = list.Shutdown()
	joining.Wait()
	g.resetMembers() // forget the members of the stopped instance
	if err != nil {
		return false, fmt.Errorf("gossip on %s: %w", g.Addr(), err)
	}
	return old.Load(), nil
}

// watchAddress polls the address to advertise. When the address changes, watchAddress switches to
// the new one, calls the moved callback and returns.
func (g *Gossip) watchAddress(ctx context.Context, moved func()) {
	for syncutil.Sleep(ctx, g.cfg.addressCheckInterval) == nil {
		told := g.transport.advertisedAddr().Addr()
		host, ip, other := g.cfg.checkAddress(ctx, told)
		if !other {
			continue
		}
		g.log.Warn("own address changed", "from", told, "to", ip)
		if err := g.Leave(5 * time.Second); err != nil { // lets the peers accept the new address immediately
			g.log.Debug("gossip", "error", err)
		}
		g.transport.setAdvertisedIP(ip)
		g.listMu.Lock()
		if _, port, err := net.SplitHostPort(g.cfg.ClusterAddress); err == nil {
			g.cfg.ClusterAddress = net.JoinHostPort(host, port)
		}
		if _, err := g.refreshMeta(); err != nil { // the next memberlist starts with this metadata
			g.log.Debug("gossip", "error", err)
		}
		g.listMu.Unlock()
		g.cfg.Moved(host)
		moved()
		return
	}
}

// broadcastChanges broadcasts this replica's metadata whenever it changes, until ctx is done.
func (g *Gossip) broadcastChanges(ctx context.Context) {
	for range syncutil.Every(ctx, time.Second) {
		if err := g.Update(); err != nil {
			g.log.Debug("gossip", "error", err)
		}
	}
}

// Members returns the live replicas, sorted by ID. Once Run has started, they include this replica.
func (g *Gossip) Members() []Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.SortedFunc(maps.Values(g.members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
}

// SilentSeeds returns the entries of Config.Join for which the last join attempt failed. Attempts
// are repeated every few seconds.
func (g *Gossip) SilentSeeds() []SilentSeed { return g.seeds.failedSeeds() }

// Update broadcasts this replica's metadata immediately if ClusterID or Ready has changed. It waits
// up to a second for the broadcast to be sent to a peer.
func (g *Gossip) Update() error {
	g.listMu.Lock()
	defer g.listMu.Unlock()
	fresh, err := g.refreshMeta()
	if err != nil || !fresh || g.list == nil {
		return err
	}
	if err := g.list.UpdateNode(time.Second); err != nil {
		return fmt.Errorf("gossip: broadcast own record: %w", err)
	}
	return nil
}

// Leave announces that this replica is stopping, so that the peers need not wait for failure
// detection. It waits up to timeout for the message to be sent. Run continues until its context is
// done.
func (g *Gossip) Leave(timeout time.Duration) error {
	g.listMu.Lock()
	defer g.listMu.Unlock()
	if g.list == nil {
		return nil
	}
	if err := g.list.Leave(timeout); err != nil {
		return fmt.Errorf("leave gossip: %w", err)
	}
	return nil
}

// Ping sends a UDP ping to addr (host:port) and returns the round-trip time. It accepts a response
// from any replica.
func (g *Gossip) Ping(addr string) (time.Duration, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return 0, fmt.Errorf("ping %s: %w", addr, err)
	}
	g.listMu.Lock()
	list := g.list
	g.listMu.Unlock()
	if list == nil {
		return 0, fmt.Errorf("ping %s: gossip is not running", addr)
	}
	took, err := list.Ping("", to)
	if err != nil {
		return 0, fmt.Errorf("ping %s: %w", addr, err)
	}
	return took, nil
}

// UseKeys replaces the encryption keys of a running Gossip. The first key encrypts, and all are
// accepted. Encryption cannot be turned on or off after Open.
func (g *Gossip) UseKeys(keys [][]byte) error {
	if g.ring == nil || len(keys) == 0 {
		return errors.New("gossip: encryption cannot be enabled or disabled without a restart")
	}
	for _, k := range keys {
		if err := g.ring.AddKey(k); err != nil {
			return fmt.Errorf("gossip: %w", err)
		}
	}
	if err := g.ring.UseKey(keys[0]); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	for _, old := range slices.Clone(g.ring.GetKeys()) {
		if !slices.ContainsFunc(keys, func(k []byte) bool { return slices.Equal(k, old) }) {
			if err := g.ring.RemoveKey(old); err != nil {
				return fmt.Errorf("gossip: %w", err)
			}
		}
	}
	return nil
}

func (g *Gossip) setList(list *memberlist.Memberlist) {
	g.listMu.Lock()
	g.list = list
	g.listMu.Unlock()
}

// refreshMeta encodes this replica's metadata and reports whether it has changed.
func (g *Gossip) refreshMeta() (fresh bool, err error) {
	meta, err := nodeMeta{
		name:           g.cfg.Name,
		clusterID:      g.cfg.ClusterID(),
		clusterAddress: g.cfg.ClusterAddress,
		version:        g.cfg.Version,
		ready:          g.cfg.Ready(),
	}.encode()
	if err != nil {
		return false, err
	}
	old := g.meta.Swap(&meta)
	return old == nil || !slices.Equal(*old, meta), nil
}

// An eventDelegate records the members of one memberlist instance. memberlist holds its lock during
// the callbacks and modifies the nodes afterwards, so the callbacks copy the nodes and never call
// memberlist.
//
// Each instance has its own map, because its suspicion timers can still report dead members after
// it has been shut down.
type eventDelegate struct {
	g       *Gossip
	members map[string]Member // guarded by g.mu
}

// resetMembers clears the member list and returns the delegate for the next memberlist instance.
func (g *Gossip) resetMembers() eventDelegate {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.members = make(map[string]Member)
	return eventDelegate{g, g.members}
}

func (e eventDelegate) NotifyUpdate(n *memberlist.Node) { e.NotifyJoin(n) }

func (e eventDelegate) NotifyLeave(n *memberlist.Node) {
	e.g.mu.Lock()
	delete(e.members, n.Name)
	e.g.mu.Unlock()
}

// NotifyJoin implements memberlist.EventDelegate.
func (e eventDelegate) NotifyJoin(n *memberlist.Node) {
	m := Member{ID: n.Name, Addr: n.Address()}
	// A replica is listed even if its metadata is in a newer, unreadable format.
	if r, err := decodeNodeMeta(n.Meta); err == nil {
		m.Name, m.ClusterID, m.ClusterAddress = r.name, r.clusterID, r.clusterAddress
		m.Ready, m.Version = r.ready, r.version
	}
	e.g.mu.Lock()
	e.members[m.ID] = m
	e.g.mu.Unlock()
}

// A metaDelegate supplies this replica's metadata to memberlist. Its other methods do nothing.
type metaDelegate struct{ g *Gossip }

func (d metaDelegate) NodeMeta(int) []byte                        { return *d.g.meta.Load() }
func (d metaDelegate) NotifyMsg([]byte)                           {}
func (d metaDelegate) GetBroadcasts(overhead, limit int) [][]byte { return nil }
func (d metaDelegate) LocalState(join bool) []byte                { return nil }
func (d metaDelegate) MergeRemoteState(buf []byte, join bool)     {}

// debugLog logs memberlist's output at DEBUG level, because it is low-level and duplicates
// quorate's own messages.
type debugLog struct{ log *slog.Logger }

func (d debugLog) Write(line []byte) (int, error) {
	d.log.Debug("gossip", "line", string(line[:max(0, len(line)-1)]))
	return len(line), nil
}
