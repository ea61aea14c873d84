package wiring

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

func TestInFlight(t *testing.T) {
	of := func(n int) raftnode.Report {
		return raftnode.Report{InFlight: []raftnode.InFlight{{Route: "app-1", Context: "/shop", Requests: n}, {Route: "app-2", Context: "/shop", Requests: 7}}}
	}
	for _, x := range []struct {
		name string
		m    raftnode.Member
		want int
	}{
		{"answered", raftnode.Member{Reachable: true, Report: of(2), ReportAge: time.Millisecond}, 2},
		{"answered, has none", raftnode.Member{Reachable: true, ReportAge: time.Millisecond}, 0},
		{"did not answer, had none", raftnode.Member{Reachable: true, ReportAge: time.Second}, 1},
		{"did not answer, had some", raftnode.Member{Reachable: true, Report: of(2), ReportAge: time.Second}, 2},
		{"is gone", raftnode.Member{ReportAge: time.Hour}, 0},
		{"this replica", raftnode.Member{Self: true, Reachable: true, Report: of(2), ReportAge: time.Hour}, 0},
	} {
		if got := peerInFlight([]raftnode.Member{x.m}, "app-1", "/shop", 10*time.Millisecond); got != x.want {
			t.Errorf("%s: %d requests, want %d", x.name, got, x.want)
		}
	}
}

func registration(name fsm.JVMRoute) fsm.Command {
	return fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: &fsm.NodeConfig{Host: string(name), Port: 8080, Type: "http"}}
}

// startCluster runs the only voter of a cluster and two other replicas, on an in-memory network in a synctest
// bubble. It returns one of those two. Its peers send the given report.
func startCluster(t *testing.T, report *atomic.Pointer[raftnode.Report]) (c Cluster, stopLeader, stopOther func()) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // some of Raft's goroutines exit only on a timer
	network := memnet.New(time.Millisecond).Process("127.0.0.1")
	var replicas sync.Map // by name
	hintsFor := func(self string) (hints []raftnode.Hint) {
		for name, value := range replicas.Range {
			if r := value.(*raftnode.Replica); name != self {
				hints = append(hints, raftnode.Hint{ID: r.ID(), Name: name.(string), Address: r.Address(), ClusterID: r.ClusterID(), Ready: true})
			}
		}
		return hints
	}
	start := func(name string, join ...string) (*raftnode.Replica, func()) {
		r, err := raftnode.Open(raftnode.Config{
			Dir: t.TempDir(), Name: name, Listen: "127.0.0.1:0", Network: network, Secrets: []raftnode.Secret{{1}}, Join: join,
			Hints:        func() []raftnode.Hint { return hintsFor(name) },
			Report:       func() raftnode.Report { return *report.Load() },
			WorkerReport: func(fsm.JVMRoute, fsm.Path) raftnode.Report { return *report.Load() },
		})
		if err != nil {
			t.Fatal(err)
		}
		replicas.Store(name, r)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = r.Run(ctx) })
		t.Cleanup(running.Wait)
		testenv.Eventually(t, name+" has joined", func() bool { return r.ClusterID() != "" && r.HasLeader() && len(r.Peers()) == len(hintsFor(name)) })
		return r, cancel
	}
	_, stopLeader = start("lb1")
	_, stopOther = start("lb2", "lb1:7301")
	c.Replica, _ = start("lb3", "lb1:7301")
	testenv.Eventually(t, "both peers respond", func() bool { return countReachable(c) == 2 })
	return c, stopLeader, stopOther
}

func countReachable(c Cluster) int {
	return len(slices.DeleteFunc(c.Peers(), func(m raftnode.Member) bool { return !m.Reachable }))
}

func TestWorkerIsGoneUnlessSomeReplicaHearsAndReachesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w1 := []fsm.JVMRoute{"w1"}
		heard := Heard(map[fsm.JVMRoute]mcmp.Heard{"w1": {Ago: time.Second, Period: time.Hour}})
		var report atomic.Pointer[raftnode.Report]
		report.Store(&raftnode.Report{Doubts: map[fsm.JVMRoute]int64{"w1": 7}})
		c, stopLeader, stopOther := startCluster(t, &report)
		c.Ask(t.Context())
		if got := c.PeerDoubt("w1"); got != 7 {
			t.Errorf("the doubt is %d, want 7", got)
		}

		unknown := route.Compile(c.State(), route.Options{})
		stored := route.Compile(c.State().PreviewAll([]fsm.Command{registration("w1")}), route.Options{})
		provisional, _ := new(route.Updater).Override(route.Compile(c.State(), route.Options{}), registration("w1"))
		isGone := func(table *route.Table, isUpHere bool) bool {
			return c.Gone(table, "w1", func(fsm.JVMRoute) bool { return !isUpHere }, func(fsm.JVMRoute) bool { return isUpHere })
		}
		for _, hasLeader := range []bool{true, false} {
			if !hasLeader {
				stopLeader()
				testenv.Eventually(t, "the leader is lost", func() bool { return !c.HasLeader() && countReachable(c) == 1 })
			}
			for name, x := range map[string]struct {
				table    *route.Table
				isUpHere bool
				peers    raftnode.Report
				want     bool
			}{
				"up here":               {stored, true, raftnode.Report{Unreachable: w1}, false},
				"up elsewhere":          {unknown, false, raftnode.Report{Heard: heard}, false},
				"silent":                {stored, false, raftnode.Report{}, true},
				"unreachable":           {stored, false, raftnode.Report{Heard: heard, Unreachable: w1}, true},
				"provisional here":      {provisional, true, raftnode.Report{}, hasLeader},
				"provisional elsewhere": {stored, false, raftnode.Report{Heard: heard, Provisional: w1}, hasLeader},
			} {
				report.Store(&x.peers)
				if got := isGone(x.table, x.isUpHere); got != x.want {
					t.Errorf("%s, leader %t: got %t", name, hasLeader, got)
				}
			}
		}

		report.Store(&raftnode.Report{Heard: heard})
		c.Ask(t.Context())
		stopOther()
		testenv.Eventually(t, "no peer responds", func() bool { return countReachable(c) == 0 })
		if !isGone(stored, false) {
			t.Error("the last report of an unreachable replica still counts")
		}
	})
}

func TestWorkerHasRestartedIfSomeReplicaHasSeenItDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var report atomic.Pointer[raftnode.Report]
		report.Store(&raftnode.Report{})
		c, _, _ := startCluster(t, &report)
		table := route.Compile(c.State().PreviewAll([]fsm.Command{registration("w1")}), route.Options{})
		deathOf := func(name string, number int64) raftnode.Report {
			r := restartgate.Registration{Route: name, Number: number, URL: "http://w1:8080"}
			return raftnode.Report{Deaths: []restartgate.Death{{Registration: r}}}
		}
		number := table.Node("w1").Number
		for name, x := range map[string]struct {
			isDeadHere bool
			peers      raftnode.Report
			want       bool
		}{
			"dead here":            {true, raftnode.Report{}, true},
			"dead elsewhere":       {false, deathOf("w1", number), true},
			"merely unreachable":   {false, raftnode.Report{Unreachable: []fsm.JVMRoute{"w1"}}, false},
			"another worker":       {false, deathOf("w2", number), false},
			"another registration": {false, deathOf("w1", number+1), false},
		} {
			report.Store(&x.peers)
			c.Ask(t.Context())
			got := c.Restarted(table, "w1", func(*route.Node) bool { return x.isDeadHere })
			if got != x.want {
				t.Errorf("%s: got %t", name, got)
			}
		}
		if c.Restarted(table, "unknown", func(*route.Node) bool { return true }) {
			t.Error("an unknown worker has restarted")
		}
	})
}
