package server

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
)

// A restarted replica must not wait indefinitely for the leader.
func TestCatchUpIsSkippedWhenUseless(t *testing.T) {
	m := raftnode.Member{Reachable: true, Report: raftnode.Report{Ready: true, AppliedIndex: 9, Addresses: raftnode.Addresses{Traffic: []string{"10.0.0.12:8080"}}}}
	silent := m
	silent.Reachable = false
	for _, c := range []struct {
		name, leader string
		other        raftnode.Member
		want         bool
	}{
		{"the leader has more", "lb2", m, false},
		{"there is no leader", "", m, true},
		{"no other replica can be asked", "lb2", silent, true},
	} {
		if got := canSkipCatchUp(c.leader, 8, []raftnode.Member{{Self: true}, c.other}); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// A restarted replica without a leader applies a worker's STOP-APP locally. The stop must stay in
// effect when the replica gives up waiting for a leader.
func TestLocalStopSurvivesCatchUp(t *testing.T) {
	p, err := proxy.New(proxy.Config{})
	if err != nil {
		t.Fatal(err)
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8080}},
		{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		{Op: fsm.OpStatus, Route: "w1", Load: 50},
	}})
	if err != nil {
		t.Fatal(err, results)
	}
	s := &Server{proxy: p}
	status := func() fsm.Status { return p.Table().Node("w1").Record().Context("localhost", "/shop").Status }
	s.rebuildTable(raftnode.Applied{Index: 3, State: state})
	if got := status(); got != fsm.Enabled {
		t.Fatalf("it begins as %s", got)
	}
	p.Override(fsm.Command{Op: fsm.OpStop, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
	s.rebuildTable(raftnode.Applied{Index: 3, State: state})
	if got := status(); got != fsm.Stopped {
		t.Errorf("it is %s, want %s", got, fsm.Stopped)
	}
}

// The applications of a dead worker are not checked, so no result would come.
func TestReadinessAwaitsNoCheckOfADeadWorker(t *testing.T) {
	settings := *fsm.New().Settings()
	check := fsm.HealthCheck{Path: "/shop/ready", Interval: 5000, Timeout: 2000, Rise: 2, Fall: 3}
	settings.Applications = []fsm.Application{{Context: "/shop", HealthCheck: check}}
	state := statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings},
		fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8080}},
		fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
		fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 50})
	table := route.Compile(state, route.Options{})
	wantEqual(t, "awaits the check of a running worker", awaitsChecks(table), true)
	table.Node("w1").AwaitsStatus.Store(true)
	wantEqual(t, "awaits the check of a dead worker", awaitsChecks(table), false)
}

func TestRestartedReplicaAwaitsProvisionalWorkersForAMinute(t *testing.T) {
	provisional := raftnode.Report{Provisional: []fsm.JVMRoute{"w1"}}
	for wait, later := range map[time.Duration]raftnode.Report{learningTimeout: provisional, 3 * time.Second: {}} {
		withRestartingLeader(t, func(t *testing.T, f *fixture) {
			peer := f.addPeer(provisional)
			f.runTask(f.runCatchUp)
			time.Sleep(time.Second)
			wantEqual(t, "reasons after the catch-up", f.notReady(), []string{endpoint.AwaitingWorkers})
			peer.report.Store(&later)
			time.Sleep(wait)
			wantEqual(t, "reasons after "+wait.String(), f.notReady(), nil)
		})
	}
}
