package raftnode

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/logstore"
	"github.com/quorate/quorate/raftnode/internal/rafttransport"
)

// A bareCluster runs real Raft nodes with only the log store and the raftFSM, to test the
// guarantees of those two without the rest of a Replica.
type bareCluster struct {
	t       *testing.T
	dir     string
	trail   uint64
	members []*bareMember // all members, including stopped ones
	apart   string        // ID of the partitioned member
	port    int           // last port given to a worker
	led     string        // ID and term of the leader whose barrier has completed

	interceptor atomic.Pointer[rpcInterceptor]
}

type bareMember struct {
	id, dir string
	boot    bootState
	store   *logstore.Store
	machine *raftFSM
	raft    *raft.Raft
	trans   *raft.InmemTransport

	mu     sync.Mutex
	routes map[fsm.JVMRoute]bool // workers in any command applied by Raft, across restarts
	resets int                   // OnReset calls since the last start
	lost   []string              // required workers that were missing in an OnReset state
	must   []fsm.JVMRoute        // workers that every OnReset state must contain
}

// A recordingFSM records the commands that Raft applies.
type recordingFSM struct{ *bareMember }

func (w recordingFSM) Apply(l *raft.Log) any {
	if e, err := fsm.DecodeEntry(l.Data); err == nil {
		w.mu.Lock()
		for _, c := range e.Commands {
			w.routes[c.Route] = true
		}
		w.mu.Unlock()
	}
	return w.machine.Apply(l)
}
func (w recordingFSM) Snapshot() (raft.FSMSnapshot, error) { return w.machine.Snapshot() }
func (w recordingFSM) Restore(r io.ReadCloser) error       { return w.machine.Restore(r) }

// newBareCluster starts voters with the given IDs. The first one bootstraps the cluster.
func newBareCluster(t *testing.T, trail uint64, ids ...string) *bareCluster {
	c := &bareCluster{t: t, dir: t.TempDir(), trail: trail} // TempDir comes before Cleanup, so that it is removed after the members stop
	t.Cleanup(func() { c.stop(c.members...) })
	var voters raft.Configuration
	for _, id := range ids {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
		c.start(c.add(id))
	}
	if err := c.members[0].raft.BootstrapCluster(voters).Error(); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *bareCluster) add(id string) *bareMember {
	m := &bareMember{id: id, dir: filepath.Join(c.dir, fmt.Sprint(len(c.members))), routes: map[fsm.JVMRoute]bool{}}
	c.members = append(c.members, m)
	return m
}

// load opens the store of m and builds its boot state, as a replica does before Raft starts.
func (c *bareCluster) load(m *bareMember) {
	var err error
	if m.store, err = logstore.Open(logstore.Config{Dir: m.dir}); err != nil {
		c.t.Fatal(err)
	}
	if m.boot, err = loadBootState(m.store); err != nil {
		c.t.Fatal(err)
	}
	m.resets = 0
	m.machine = newRaftFSM(fsmConfig{
		Boot: m.boot.Applied,
		OnReset: func(a Applied) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.resets++
			for _, r := range m.must {
				if a.State.Node(r) == nil {
					m.lost = append(m.lost, fmt.Sprintf("%s at index %d", r, a.Index))
				}
			}
		},
		Fatal: func(err error) { c.t.Errorf("%s: %v", m.id, err) },
	})
	m.store.OnCut(m.machine.onTruncate)
}

func (c *bareCluster) start(m *bareMember) {
	c.load(m)
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(m.id)
	conf.HeartbeatTimeout = 200 * time.Millisecond
	conf.ElectionTimeout = 200 * time.Millisecond
	conf.LeaderLeaseTimeout = 200 * time.Millisecond
	conf.CommitTimeout = 5 * time.Millisecond
	conf.MaxAppendEntries = 256
	conf.SnapshotInterval = time.Hour // the tests take snapshots themselves
	conf.TrailingLogs = c.trail
	conf.ShutdownOnRemove = false
	conf.Logger = hclog.NewNullLogger()
	_, m.trans = raft.NewInmemTransport(raft.ServerAddress(m.id))
	c.connect(m)
	var err error
	if m.raft, err = raft.NewRaft(conf, recordingFSM{m}, m.store, m.store, m.store.Snapshots, c.newGuardedTransport(m)); err != nil {
		c.t.Fatal(err)
	}
}

// guardedTransport passes incoming RPCs through a FollowerGuard, as votingTransport does. Outgoing
// RPCs are sent exactly as hashicorp/raft builds them.
type guardedTransport struct {
	rafttransport.Transport
	requests chan raft.RPC
}

func (t guardedTransport) Consumer() <-chan raft.RPC { return t.requests }

func (guardedTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported // a real Replica does not pipeline either
}

// rpcInterceptor has the type of Config.RaftRPCs.
type rpcInterceptor = func(kind RPCKind, to string, send func() error) error

// intercept passes all RPCs through f from now on.
func (c *bareCluster) intercept(f rpcInterceptor) { c.interceptor.Store(&f) }

func (c *bareCluster) newGuardedTransport(m *bareMember) raft.Transport {
	t := guardedTransport{interceptedTransport{m.trans, func(kind RPCKind, to string, send func() error) error {
		if f := c.interceptor.Load(); f != nil {
			return (*f)(kind, to, send)
		}
		return send()
	}}, make(chan raft.RPC)}
	ctx, guard := c.t.Context(), rafttransport.FollowerGuard{Store: m.store}
	go func() {
		for {
			select {
			case q := <-t.Transport.Consumer():
				guard.DeliverRPC(ctx, q, t.requests)
			case <-ctx.Done():
				return
			}
		}
	}()
	return t
}

func (c *bareCluster) connect(m *bareMember) {
	for _, o := range c.members {
		if o == m || o.trans == nil || m.id == c.apart || o.id == c.apart {
			continue
		}
		m.trans.Connect(o.trans.LocalAddr(), o.trans)
		o.trans.Connect(m.trans.LocalAddr(), m.trans)
	}
}

func (c *bareCluster) disconnect(m *bareMember) {
	m.trans.DisconnectAll()
	for _, o := range c.members {
		if o.trans != nil {
			o.trans.Disconnect(m.trans.LocalAddr())
		}
	}
}

func (c *bareCluster) partition(m *bareMember) {
	c.apart = m.id
	c.disconnect(m)
}

func (c *bareCluster) heal() {
	c.apart = ""
	for _, m := range c.members {
		if m.trans != nil {
			c.connect(m)
		}
	}
}

// stop stops members abruptly, as in a crash.
func (c *bareCluster) stop(members ...*bareMember) {
	for _, m := range members {
		if m.trans != nil {
			c.disconnect(m)
		}
	}
	for _, m := range members {
		if m.raft != nil {
			if err := m.raft.Shutdown().Error(); err != nil {
				c.t.Error(err)
			}
			_ = m.trans.Close()
			m.raft, m.trans = nil, nil
		}
		if m.store != nil {
			if err := m.store.Close(); err != nil {
				c.t.Error(err)
			}
			m.store = nil
		}
	}
}

// live returns the members that are running and not partitioned.
func (c *bareCluster) live() []*bareMember {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *bareMember) bool { return m.raft == nil || m.id == c.apart })
}

func (c *bareCluster) leader() *bareMember {
	c.t.Helper()
	var leader *bareMember
	eventually(c.t, "a leader", func() bool {
		for _, m := range c.live() {
			if m.raft.State() != raft.Leader {
				continue
			}
			if led := fmt.Sprint(m.id, m.raft.CurrentTerm()); led != c.led {
				if m.raft.Barrier(time.Second).Error() != nil {
					continue
				}
				c.led = led
			}
			leader = m
			return true
		}
		return false
	})
	return leader
}

// entry returns an encoded entry that registers a worker on a unique port.
func (c *bareCluster) entry(route fsm.JVMRoute) []byte {
	c.port++
	b, err := fsm.EncodeEntry(registration(route, c.port))
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

func registration(route fsm.JVMRoute, port int) fsm.Entry {
	return fsm.Entry{Schema: fsm.SchemaVersion, Time: 1_700_000_000_000 + int64(port), Commands: []fsm.Command{{
		Origin: fsm.FromWorker, Op: fsm.OpConfig, Route: route, Source: "10.0.0.1",
		Config: &fsm.NodeConfig{Balancer: "prod", Type: "http", Host: "10.0.0.1", Port: port, Ping: 10_000, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1},
	}}}
}

// commit registers n workers whose names start with prefix, and returns them once all are
// acknowledged.
func (c *bareCluster) commit(prefix string, n int) []fsm.JVMRoute {
	c.t.Helper()
	var routes []fsm.JVMRoute
	for i := range n {
		route := fsm.JVMRoute(fmt.Sprintf("%s-%d", prefix, i))
		entry := c.entry(route)
		eventually(c.t, "commit of "+string(route), func() bool {
			f := c.leader().raft.Apply(entry, time.Second)
			if f.Error() != nil {
				return false // an election intervened; retrying is harmless
			}
			if r, ok := f.Response().([]fsm.Result); !ok || r[0].Code != fsm.OK {
				c.t.Fatalf("%s: %+v", route, f.Response())
			}
			return true
		})
		routes = append(routes, route)
	}
	return routes
}

// converge waits until all live members have applied the same commands, and returns
// the index.
func (c *bareCluster) converge() uint64 {
	c.t.Helper()
	var index uint64
	eventually(c.t, "all members at one index", func() bool {
		index = c.leader().machine.Committed().Index
		for _, m := range c.live() {
			if m.machine.Committed().Index != index || m.machine.State().Index != index {
				return false
			}
		}
		return true
	})
	hash := c.leader().machine.Committed().State.Hash()
	for _, m := range c.live() {
		if got := m.machine.Committed().State.Hash(); got != hash {
			c.t.Errorf("%s has another state at index %d", m.id, index)
		}
		if got, ok := m.machine.HashAt(index); !ok || got != hash {
			c.t.Errorf("%s has no, or another, hash at index %d", m.id, index)
		}
	}
	return index
}

// snapshot makes members take a snapshot now.
func (c *bareCluster) snapshot(members ...*bareMember) {
	c.t.Helper()
	for _, m := range members {
		if err := m.raft.Snapshot().Error(); err != nil {
			c.t.Fatalf("%s: %v", m.id, err)
		}
	}
}

// diverge partitions the leader and makes it append at least n entries that never commit. They
// register workers whose names start with "never".
func (c *bareCluster) diverge(n int) *bareMember {
	c.t.Helper()
	var old *bareMember
	eventually(c.t, "a leader that writes alone", func() bool {
		c.heal()
		c.converge()
		old = c.leader()
		before, _ := old.store.LastIndex()
		c.partition(old)
		var all sync.WaitGroup
		for i := range n { // append concurrently, because the partitioned leader soon steps down
			entry := c.entry(fsm.JVMRoute(fmt.Sprintf("never-%d", i)))
			all.Go(func() {
				if old.raft.Apply(entry, time.Second).Error() == nil {
					c.t.Error("a leader without followers committed")
				}
			})
		}
		all.Wait()
		last, _ := old.store.LastIndex()
		return last >= before+uint64(n)
	})
	return old
}

// checkNoUncommittedApplied checks that no member applied an entry written by diverge.
func (c *bareCluster) checkNoUncommittedApplied() {
	c.t.Helper()
	for _, m := range c.members {
		m.mu.Lock()
		for r := range maps.Keys(m.routes) {
			if strings.HasPrefix(string(r), "never") {
				c.t.Errorf("%s applied %s", m.id, r)
			}
		}
		m.mu.Unlock()
		for _, s := range []*fsm.State{m.machine.Committed().State, m.machine.State().State} {
			for _, n := range s.Nodes() {
				if strings.HasPrefix(string(n.Route), "never") {
					c.t.Errorf("%s holds %s", m.id, n.Route)
				}
			}
		}
	}
}

func countMissing(s *fsm.State, routes []fsm.JVMRoute) (n int) {
	for _, r := range routes {
		if s.Node(r) == nil {
			n++
		}
	}
	return n
}
