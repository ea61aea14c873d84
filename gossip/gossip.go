// Package gossip tells a replica which other replicas there are, and where they listen. It is only
// a hint. A replica connects to an address that it learned here, and TLS proves who answers. If a
// replica disappears here, neither a voter nor a worker is removed. Only the Raft log says who
// belongs to the cluster.
//
//	seed names ──resolve──► Join ──► memberlist ◄──UDP, TCP──► the others
//	                                     │
//	                              Members ▼   (id, cluster, address, ready, version)
//
// It uses hashicorp/memberlist, encrypted by AES-256-GCM with a key that is derived from the
// cluster's secret. Replicas with another secret do not see each other.
package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// label is in every packet and stream. It is the same for all clusters, because a new replica does
// not know its cluster id yet, and memberlist refuses packets with another label.
const label = "quorate"

// Config is what a Gossip needs. An optional field that is zero gets its default.
type Config struct {
	ID        string        // replica id, unique, at most 255 bytes; required
	Name      string        // replica name, for people
	ClusterID func() string // "" while this replica belongs to no cluster; default: always ""
	Ready     func() bool   // default: always false
	Version   string        // of the program

	ClusterAddress string // host:port at which the others reach the cluster port

	Bind      string // host:port for TCP and UDP; port 0 takes a free one; required
	Advertise string // host that the others are told; default: see AdvertiseHost
	Host      string // what AdvertiseHost has returned just now; default: it is called
	// Moved is called with the new host when that changes: DNS came late, or the machine has another
	// address now. ClusterAddress changes with it. Default: nothing.
	Moved func(host string)

	Join         []string       // host:port; names are looked up at each try, and every address is tried
	Keys         [][]byte       // 32 bytes each; the first encrypts, all are accepted; none: no encryption
	AllowedCIDRs []netip.Prefix // networks from which packets and streams are accepted; none: all

	Network Network // default: TCP and UDP

	Log *slog.Logger // default: discard

	probe time.Duration // time between two probes of one member; default 1 s; shorter in tests
	look  time.Duration // time between two looks at this replica's own address; default 5 s
	// again looks; default: lookAgain. See there.
	again func(ctx context.Context, told netip.Addr) (host string, ip netip.Addr, moved bool)
}

// Member is a live replica that gossip knows.
type Member struct {
	ID             string
	Name           string
	ClusterID      string // "" while it belongs to no cluster
	ClusterAddress string // host:port of its cluster port
	Ready          bool
	Version        string
	Addr           string // host:port of its gossip port
}

// Gossip tells the others about this replica, and collects what they tell.
type Gossip struct {
	config    Config
	transport *transport
	log       *slog.Logger
	seeds     *seeds
	ring      *memberlist.Keyring    // nil: no encryption
	meta      atomic.Pointer[[]byte] // this replica's record, as memberlist sends it

	listMu syncutil.Mutex         // keeps Update and Leave apart from the end of Run
	list   *memberlist.Memberlist // nil before Run and after it

	mu      sync.Mutex        // never held while calling memberlist
	members map[string]Member // those that the present memberlist reports; nil before Run
}

// Open checks the configuration and binds the port. Nothing is sent or answered before Run.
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
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Network == nil {
		c.Network = system{}
	}
	if c.probe == 0 {
		c.probe = time.Second
	}
	if c.look == 0 {
		c.look = 5 * time.Second
	}
	if c.again == nil {
		c.again = c.lookAgain
	}
	if c.Moved == nil {
		c.Moved = func(string) {}
	}
	g := &Gossip{
		config: c,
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
	if _, err := g.refresh(); err != nil {
		return nil, err
	}
	if c.Host == "" {
		var err error
		if c.Host, err = AdvertiseHost(c.Bind, c.Advertise, c.Join); err != nil {
			return nil, err
		}
	}
	ip, err := resolveOne(context.Background(), c.Host)
	if err != nil { // DNS may come later, and this replica can serve until then
		ip = ownAddress()
		c.Log.Warn("own address not known yet", "host", c.Host, "error", err, "meanwhile", ip)
	}
	g.transport, err = listen(c.Network, c.Bind, ip, c.AllowedCIDRs)
	if err != nil {
		return nil, err
	}
	g.seeds = newSeeds(c.Join, g.Addr, c.Log)
	return g, nil
}

// Addr is the host:port that the others are told.
func (g *Gossip) Addr() string { return g.transport.advertised().String() }

// Close frees the port of a Gossip that never ran. Run does that itself.
func (g *Gossip) Close() error { return g.transport.Shutdown() }

// Run takes part until ctx ends. It joins the seeds again and again, and tells the others within a
// second when Ready or ClusterID changes. It does not tell them that it ends: Leave does that.
func (g *Gossip) Run(ctx context.Context) error {
	defer g.transport.Shutdown()
	g.transport.start()
	for ctx.Err() == nil {
		known, err := g.takePart(ctx)
		if err != nil {
			return err
		}
		if known {
			// Nobody gets an answer at the old address now, so the others find it dead.
			g.log.Info("pausing gossip because other replicas still have this replica's old address", "for", 10*g.config.probe)
			_ = syncutil.Sleep(ctx, 10*g.config.probe)
		}
	}
	return nil
}

// takePart returns when ctx ends, or when this replica has another address: memberlist can change that only
// by beginning anew. known: the others know this replica at an old address.
func (g *Gossip) takePart(ctx context.Context) (known bool, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	var old atomic.Bool
	conf := memberlist.DefaultLANConfig()
	conf.Name = g.config.ID
	conf.Label = label
	session := g.transport.newSession()
	defer session.end()
	conf.Transport = session
	conf.BindPort = int(g.transport.advertised().Port())
	conf.AdvertisePort = conf.BindPort
	conf.ProbeInterval = g.config.probe
	conf.ProbeTimeout = g.config.probe / 2
	conf.TCPTimeout = 3 * time.Second
	// A replica that was killed and comes back on another port is accepted as soon as the others
	// have found out that the old one is gone.
	conf.DeadNodeReclaimTime = time.Millisecond
	conf.Delegate = delegate{g}
	conf.Events = g.follow()
	conf.Conflict = conflict{g.config.ID, g.transport.advertised().Port(), func() { old.Store(true); end() }}
	conf.Logger = log.New(debugLog{g.log}, "", 0)
	conf.Keyring = g.ring
	for _, p := range g.config.AllowedCIDRs {
		conf.CIDRsAllowed = append(conf.CIDRsAllowed, net.IPNet{
			IP:   p.Addr().AsSlice(),
			Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen()),
		})
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		return false, fmt.Errorf("gossip on %s: %w", g.Addr(), err)
	}
	session.begin()
	g.setList(list)

	var joining sync.WaitGroup
	joining.Go(func() { g.seeds.run(ctx, list) })
	joining.Go(func() { g.lookForAddress(ctx, end) })
	g.watch(ctx)

	g.setList(nil)
	err = list.Shutdown()
	joining.Wait()
	g.follow() // nobody
	if err != nil {
		return false, fmt.Errorf("gossip on %s: %w", g.Addr(), err)
	}
	return old.Load(), nil
}

// lookForAddress calls moved when the address to tell has changed.
func (g *Gossip) lookForAddress(ctx context.Context, moved func()) {
	for syncutil.Sleep(ctx, g.config.look) == nil {
		told := g.transport.advertised().Addr()
		host, ip, other := g.config.again(ctx, told)
		if !other {
			continue
		}
		g.log.Warn("own address changed", "from", told, "to", ip)
		if err := g.Leave(5 * time.Second); err != nil { // so that the others take the new address at once, if they hear it
			g.log.Debug("gossip", "error", err)
		}
		g.transport.move(ip)
		g.listMu.Lock()
		if _, port, err := net.SplitHostPort(g.config.ClusterAddress); err == nil {
			g.config.ClusterAddress = net.JoinHostPort(host, port)
		}
		if _, err := g.refresh(); err != nil { // the next memberlist begins with this record
			g.log.Debug("gossip", "error", err)
		}
		g.listMu.Unlock()
		g.config.Moved(host)
		moved()
		return
	}
}

// watch sends this replica's record whenever it changes, until ctx ends.
func (g *Gossip) watch(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			if err := g.Update(); err != nil {
				g.log.Debug("gossip", "error", err)
			}
		}
	}
}

// Members returns the live replicas by id. This one is among them once Run has begun.
func (g *Gossip) Members() []Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]Member, 0, len(g.members))
	for _, m := range g.members {
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// SilentSeeds lists the entries of Config.Join that could not be joined at the last try. A try is made
// every few seconds.
func (g *Gossip) SilentSeeds() []SilentSeed { return g.seeds.silent() }

// Update sends this replica's record now if ClusterID or Ready returns something new. It waits up
// to a second until one of the others was sent it.
func (g *Gossip) Update() error {
	g.listMu.Lock()
	defer g.listMu.Unlock()
	fresh, err := g.refresh()
	if err != nil || !fresh || g.list == nil {
		return err
	}
	if err := g.list.UpdateNode(time.Second); err != nil {
		return fmt.Errorf("gossip: broadcast own record: %w", err)
	}
	return nil
}

// Leave tells the others that this replica stops, so that they need not find out themselves. It
// waits up to timeout until that was sent. Run goes on until its context ends.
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

// Ping asks at addr (host:port) by UDP whether a replica is there, and returns how long the answer
// took. Any replica may answer.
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

// UseKeys changes the keys of a running Gossip. The first encrypts, all are accepted. Whether
// there is encryption at all is decided by Open.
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

// refresh encodes this replica's record, and says whether it is new.
func (g *Gossip) refresh() (fresh bool, err error) {
	meta, err := record{
		name:           g.config.Name,
		clusterID:      g.config.ClusterID(),
		clusterAddress: g.config.ClusterAddress,
		version:        g.config.Version,
		ready:          g.config.Ready(),
	}.encode()
	if err != nil {
		return false, err
	}
	old := g.meta.Swap(&meta)
	return old == nil || !slices.Equal(*old, meta), nil
}

// events copies what one memberlist reports. memberlist holds its lock while it reports, and changes
// the nodes later. So the nodes are copied, and memberlist is not called.
//
// A memberlist goes on reporting after its end: timers that it has started find members dead. So each has
// a map of its own.
type events struct {
	g       *Gossip
	members map[string]Member // guarded by g.mu
}

// follow forgets all members, and returns what the next memberlist reports to.
func (g *Gossip) follow() events {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.members = make(map[string]Member)
	return events{g, g.members}
}

func (e events) NotifyUpdate(n *memberlist.Node) { e.NotifyJoin(n) }

func (e events) NotifyLeave(n *memberlist.Node) {
	e.g.mu.Lock()
	delete(e.members, n.Name)
	e.g.mu.Unlock()
}

// NotifyJoin implements memberlist.EventDelegate.
func (e events) NotifyJoin(n *memberlist.Node) {
	m := Member{ID: n.Name, Addr: n.Address()}
	// A record of a later version that cannot be read still shows that the replica is there.
	if r, err := decode(n.Meta); err == nil {
		m.Name, m.ClusterID, m.ClusterAddress = r.name, r.clusterID, r.clusterAddress
		m.Ready, m.Version = r.ready, r.version
	}
	e.g.mu.Lock()
	e.members[m.ID] = m
	e.g.mu.Unlock()
}

// delegate gives memberlist this replica's record, and nothing else.
type delegate struct{ g *Gossip }

func (d delegate) NodeMeta(int) []byte                        { return *d.g.meta.Load() }
func (d delegate) NotifyMsg([]byte)                           {}
func (d delegate) GetBroadcasts(overhead, limit int) [][]byte { return nil }
func (d delegate) LocalState(join bool) []byte                { return nil }
func (d delegate) MergeRemoteState(buf []byte, join bool)     {}

// debugLog takes the log lines of memberlist. They are for its authors and repeat what Members and
// quorate's own lines say, so their level is DEBUG.
type debugLog struct{ log *slog.Logger }

func (d debugLog) Write(line []byte) (int, error) {
	d.log.Debug("gossip", "line", string(line[:max(0, len(line)-1)]))
	return len(line), nil
}

var errNoAddress = errors.New("has no address")
