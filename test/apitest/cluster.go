package apitest

import (
	"sync"
	"testing"

	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// A Cluster is a Replica with a state of its own.
type Cluster struct {
	Replica
	Down        error // if set, proposals fail with this error
	Unreachable []fsm.JVMRoute

	mu    sync.Mutex
	st    *fsm.State
	clock int64
	log   []fsm.Command
}

// Unconfirmed lists the replicas that do not confirm a change of a Cluster.
var Unconfirmed = []string{"lb3"}

// NewEmptyCluster returns a cluster without workers, whose log has the first schema.
func NewEmptyCluster() *Cluster {
	f := &Cluster{st: fsm.New(), clock: 1_780_000_000_000}
	f.Replica = Replica{Apply: f.apply, Lagging: Unconfirmed}
	f.Look = func() clusterstatus.View { return ViewOf(proxy.TableOf(f.Current()), f.Unreachable...) }
	return f
}

// NewCluster registers app-1 and app-2 in the domain blue, and app-3 without a domain. app-1
// has two virtual hosts, and app-2 has disabled /api itself. The log schema is the newest.
func NewCluster(t *testing.T) *Cluster {
	t.Helper()
	return NewClusterAt(t, fsm.SchemaVersion)
}

// NewClusterAt is like NewCluster, with the given version of the log schema.
func NewClusterAt(t *testing.T, schema uint16) *Cluster {
	t.Helper()
	f := NewEmptyCluster()
	for i, n := range []struct{ route, domain, kind string }{{"app-1", "blue", "ajp"}, {"app-2", "blue", "https"}, {"app-3", "", "http"}} {
		r := fsm.JVMRoute(n.route)
		c := fsm.NodeConfig{Balancer: "shop", Domain: n.domain, Type: n.kind, Host: "10.0.1.2" + string(rune('1'+i)), Port: 8009,
			Ping: 10_000, TTL: 60_000, Smax: -1, FlushWait: 10, Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1}
		f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: r, Config: &c})
		f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: r, Aliases: []string{"default-host", "localhost"}, Contexts: []fsm.Path{"/shop"}})
		f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: r, Aliases: []string{"default-host"}, Contexts: []fsm.Path{"/api"}})
		f.MustApply(t, fsm.Command{Op: fsm.OpStatus, Route: r, Load: 90 + i})
	}
	f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "app-1", Aliases: []string{"admin.example.com"}, Contexts: []fsm.Path{"/", "/shop"}})
	f.MustApply(t, fsm.Command{Op: fsm.OpDisable, Route: "app-2", Aliases: []string{"default-host"}, Contexts: []fsm.Path{"/api"}})
	f.MustApply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: schema})
	f.log = nil
	return f
}

func (f *Cluster) MustApply(t *testing.T, c fsm.Command) {
	t.Helper()
	if c.Origin == 0 {
		c.Origin, c.Replica, c.Source = fsm.FromWorker, "lb1", "10.0.1.21"
	}
	if res, err := f.apply(c); err != nil || res[0].Code != fsm.OK {
		t.Fatalf("%s: %v %v", c.Op, res, err)
	}
}

func (f *Cluster) apply(commands ...fsm.Command) ([]fsm.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Down != nil {
		return nil, f.Down
	}
	f.clock += 1000
	st, results, err := fsm.Apply(f.st, fsm.Entry{Schema: 1, Time: f.clock, Commands: commands})
	if err != nil {
		return nil, err
	}
	f.st = st
	f.log = append(f.log, commands...)
	return results, nil
}

// Current returns the state.
func (f *Cluster) Current() *fsm.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.st
}

// Reset replaces the state.
func (f *Cluster) Reset(s *fsm.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.st = s
}

// Commands returns the commands that have been applied since the cluster was set up.
func (f *Cluster) Commands() []fsm.Command {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log
}

// AddWorker registers another available worker with one application.
func (f *Cluster) AddWorker(t *testing.T, route fsm.JVMRoute, balancer, alias string, path fsm.Path) {
	t.Helper()
	node := fsm.NodeConfig{Balancer: balancer, Type: "http", Host: string(route) + ".example", Port: 8080}
	f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &node})
	f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{alias}, Contexts: []fsm.Path{path}})
	f.MustApply(t, fsm.Command{Op: fsm.OpStatus, Route: route, Load: 100})
}

// EditSettings applies a change of the shared settings.
func (f *Cluster) EditSettings(t *testing.T, edit func(*fsm.Settings)) {
	t.Helper()
	settings := *f.Current().Settings()
	edit(&settings)
	f.MustApply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
}

func (f *Cluster) AddOutage(t *testing.T, path fsm.Path, alias string) {
	t.Helper()
	f.MustApply(t, fsm.Command{Op: fsm.OpOutage, Context: path, Aliases: []string{alias}, Config: &fsm.NodeConfig{}, Load: int(fsm.Enabled)})
}
