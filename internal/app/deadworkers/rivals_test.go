package deadworkers

import (
	"cmp"
	"fmt"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/statetest"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// A site describes a worker and its only application.
type site struct {
	balancer string
	alias    string
	path     fsm.Path
	port     int
	host     string // default: one of its own
}

var (
	shop     = site{"blue", "shop.example", "/app", 8009, ""}
	intranet = site{"blue", "intranet.example", "/app", 8009, ""}
)

// replicaWith returns a replica with the workers w1, w2 and so on.
func replicaWith(t *testing.T, sites ...site) *replica {
	var commands []fsm.Command
	for i, s := range sites {
		name := fsm.JVMRoute(fmt.Sprint("w", i+1))
		host := cmp.Or(s.host, fmt.Sprint("127.0.0.", i+1))
		config := &fsm.NodeConfig{Type: "ajp", Host: host, Port: s.port, Balancer: s.balancer}
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: name, Config: config},
			fsm.Command{Op: fsm.OpEnable, Route: name, Aliases: []string{s.alias}, Contexts: []fsm.Path{s.path}},
			fsm.Command{Op: fsm.OpStatus, Route: name, Load: 50})
	}
	r := newReplica(t, 8009)
	r.Proxy.Reset(2, statetest.Newest(t))
	r.Proxy.Reset(3, statetest.MustApply(t, statetest.Newest(t), commands...))
	return r
}

// keepRunning makes ConfirmRunning succeed for a worker.
func (r *replica) keepRunning(worker fsm.JVMRoute) {
	var ranFor time.Duration
	r.ConfirmRunning = func(w fsm.JVMRoute) {
		if w == worker {
			ranFor = time.Hour
		}
	}
	r.HeardFrom = func(w fsm.JVMRoute) (mcmp.Heard, bool) {
		if w == worker {
			return mcmp.Heard{Ago: time.Hour, RanFor: ranFor}, true
		}
		return r.heard, true
	}
}

func (r *replica) wantBar(t *testing.T, when string, want bool) {
	t.Helper()
	got := r.Proxy.HealthOf(r.Proxy.Table().Node("w1")).Gate().IsBarred(time.Now())
	if got != want {
		t.Errorf("%s: w1 is barred: %t, want %t", when, got, want)
	}
}

func TestOnlyAWorkerWithTheSamePortOrHostAndOtherApplicationsIsARival(t *testing.T) {
	for name, c := range map[string]struct {
		other   site
		isRival bool
	}{
		"twin":                  {shop, false},
		"other alias":           {intranet, true},
		"other context":         {site{"blue", "shop.example", "/blog", 8009, ""}, true},
		"other balancer":        {site{"green", "shop.example", "/app", 8009, ""}, true},
		"other port":            {site{"blue", "intranet.example", "/app", 8010, ""}, false},
		"same host":             {site{"blue", "intranet.example", "/app", 8010, "127.0.0.1"}, true},
		"twin on the same host": {site{"blue", "shop.example", "/app", 8010, "127.0.0.1"}, false},
	} {
		r := replicaWith(t, shop, c.other)
		r.die()
		r.wantBar(t, name+", before the update", true)
		r.Update()
		r.wantWait(t, name, true)
		r.wantBar(t, name, c.isRival)
		if got := IsBarred(r.Proxy, "w1"); got != c.isRival {
			t.Errorf("%s: the history has the bar: %t", name, got)
		}
	}
}

func TestEveryRivalMustBeRunningAndReachable(t *testing.T) {
	r := replicaWith(t, shop, shop, intranet)
	r.keepRunning("w3")
	r.die()
	r.Update()
	r.wantBar(t, "running rival, silent twin", false)
	r.restoreAndSave(t, usedDataDir(t))
	r.wantBar(t, "after saving the file", false)
	r.Proxy.HealthOf(r.Proxy.Table().Node("w3")).Suspect(syscall.EHOSTUNREACH)
	r.Update()
	r.wantBar(t, "unreachable rival", true)

	neighbor := site{"blue", "blog.example", "/app", 8010, "127.0.0.1"}
	for _, third := range []site{intranet, neighbor} {
		for _, running := range []fsm.JVMRoute{"w2", "w3"} {
			r = replicaWith(t, shop, intranet, third)
			r.keepRunning(running)
			r.die()
			r.Update()
			r.wantBar(t, fmt.Sprintf("w3 serves %s, and only %s runs", third.alias, running), true)
		}
	}
}

func TestPeerConfirmsThatARivalRuns(t *testing.T) {
	r := replicaWith(t, shop, intranet)
	peer := replicaWith(t, shop, intranet)
	r.die()
	r.Update()
	r.wantBar(t, "without a report", true)
	peer.peer.Deaths = Deaths(r.Proxy)
	peer.ConfirmRunning = func(w fsm.JVMRoute) {
		if w == "w2" {
			r.peer.Heard = []raftnode.Heard{{Route: w, Age: 60_000, RanFor: 60_000}}
		}
	}
	peer.Update()
	r.Update()
	r.wantBar(t, "with the report", false)
}

func TestRivalsAreUnknownAfterAPowerCut(t *testing.T) {
	for other, want := range map[site]bool{intranet: true, shop: false} {
		dir := usedDataDir(t)
		before := replicaWith(t, shop, other)
		before.keepRunning("w2")
		before.die()
		before.Update()
		before.restoreAndSave(t, dir)

		after := replicaWith(t, shop, other)
		after.HeardFrom = func(fsm.JVMRoute) (mcmp.Heard, bool) { return mcmp.Heard{}, false }
		after.Restore(dir, slog.New(slog.DiscardHandler))
		after.wantBar(t, other.alias+", before the update", true)
		after.Update()
		after.wantBar(t, other.alias, want)
	}
}

func TestUpdateVisitsEachWorkerAFixedNumberOfTimes(t *testing.T) {
	var sites []site
	for i := range 50 {
		sites = append(sites, site{"blue", fmt.Sprintf("site%d.example", i), "/app", 8009, ""})
	}
	r := replicaWith(t, sites...)
	calls := 0
	r.ConfirmRunning = func(fsm.JVMRoute) { calls++ }
	r.HeardFrom = func(fsm.JVMRoute) (mcmp.Heard, bool) {
		calls++
		return r.heard, true
	}
	r.Update()
	if calls > 0 {
		t.Errorf("%d calls without a dead worker", calls)
	}
	for _, n := range r.Proxy.Table().Nodes() {
		r.Proxy.HealthOf(n).Suspect(syscall.ECONNREFUSED)
	}
	r.Update()
	r.wantBar(t, "all are dead", true)
	if calls > 4*len(sites) {
		t.Errorf("%d calls for %d workers", calls, len(sites))
	}
}
