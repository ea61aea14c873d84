package raftnode

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/testenv"
)

// The test runs one replica and fakes the reports of a second.
func TestProblemsAndMetrics(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(r)
		register(t, r, "w1")
		now := time.Now()

		// Add a second member that exists only in the Raft configuration.
		if err := r.raft.AddNonvoter("two", "two", 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		index := r.State().Index
		rep := Report{ID: "two", Name: "lb2", Version: "0.9.0", Schema: fsm.SchemaVersion, AppliedIndex: index, StateHash: "00000000000000000000000000000000"}
		r.peers.recordReport(rep, now, now)
		r.peers.recordSuccess("two", now)
		p, _ := r.peers.snapshotOf("two")
		(&peerMonitor{r: r.Replica}).compareHash(p, now)
		codes := func() (list []string) {
			for _, p := range r.Problems() {
				list = append(list, p.Code+" "+p.Replica+": "+p.Detail)
			}
			return list
		}
		want := []string{fmt.Sprintf("state_differs lb2: state differs at index %d", index), "versions_differ lb2: runs 0.9.0, lb1 runs 1.0.0"}
		eventually(t, "both problems", func() bool {
			r.peers.recordSuccess("two", time.Now()) // mark the fake member as reachable, although real calls to it fail
			return slices.Equal(codes(), want)
		})
		if all := strings.Join(r.logs.all(), "\n"); !strings.Contains(all, fmt.Sprintf("ERROR state differs index=%d", index)) {
			t.Error("not logged")
		}
		r.peers.update("two", func(p *peerState) { p.skew = -1940 * time.Millisecond })
		if got := codes(); !slices.Contains(got, "clock_skew lb2: clock 1.9s behind lb1") {
			t.Errorf("%q", got)
		}
		r.peers.update("two", func(p *peerState) { p.skew = 999 * time.Millisecond })
		if got := codes(); !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		first := r.Problems()[1].Since
		if again := r.Problems()[1].Since; !again.Equal(first) {
			t.Error("a problem's time moves")
		}

		reg := prometheus.NewRegistry()
		if err := reg.Register(r); err != nil {
			t.Fatal(err)
		}
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, f := range families {
			m := f.Metric[0]
			got[f.GetName()] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
		for name, least := range map[string]float64{
			"quorate_cluster_voters": 1, "quorate_cluster_wanted_voters": 1, "quorate_cluster_has_leader": 1, "quorate_raft_leader": 1,
			"quorate_raft_term": 1, "quorate_raft_last_index": 5, "quorate_raft_commit_index": 5, "quorate_raft_applied_index": 5,
			"quorate_raft_leader_changes_total": 1, "quorate_raft_commands_total": 4, "quorate_raft_commit_duration_seconds": 4,
			"quorate_raft_fsync_duration_seconds": 4, "quorate_state_differs": 1, "quorate_replica_reachable": 0, "quorate_replica_clock_skew_seconds": 0.9,
			"quorate_cluster_failure_tolerance": 0, "quorate_raft_snapshots_installed_total": 0,
		} {
			if v, ok := got[name]; !ok || v < least {
				t.Errorf("%s: %v", name, v)
			}
		}
	})
}

func TestReplicaWithoutProgressIsStalled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var target atomic.Value
		permits := make(chan struct{})
		c := newTestCluster(t, func(c *Config) {
			c.RaftRPCs = func(kind RPCKind, to string, send func() error) error {
				if kind == RPCAppend && to == target.Load() {
					<-permits
				}
				return send()
			}
		})
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		slow := others[0]
		expectAfter := func(d time.Duration, want bool) {
			t.Helper()
			time.Sleep(d)
			for _, r := range trio {
				got := slices.ContainsFunc(r.Problems(), func(p Problem) bool { return p.Code == problem.ReplicationStalled && p.Replica == slow.name })
				if got != want {
					t.Errorf("%s: stalled is %t, want %t: %v", r.name, got, want, r.Problems())
				}
			}
		}
		expectAfter(stallThreshold, false)
		target.Store(slow.ID())
		register(t, leader, "w1")
		expectAfter(stallThreshold/2, false)
		expectAfter(stallThreshold, true)
		for load, stuck := 1, slow.State().Index; slow.State().Index == stuck; load++ {
			mustPropose(t, leader, statusCommand("w1", load))
			time.Sleep(lagThreshold) // until every replica knows of the new index
			permits <- struct{}{}
			time.Sleep(time.Second)
		}
		expectAfter(lagThreshold, false)
		if !slow.Lags() {
			t.Errorf("the replica is at index %d of %d, want it to lag", slow.State().Index, leader.State().Index)
		}
		close(permits)
	})
}

func TestReplicationStallsOnlyUnderALeader(t *testing.T) {
	since := time.Now()
	for leader, want := range map[string]int{"": 0, "lb1": 1} {
		s := Status{Leader: leader}
		if got := s.stallProblems("lb2", progress{7, since}, since, since.Add(stallThreshold)); len(got) != want {
			t.Errorf("leader %q: %v", leader, got)
		}
	}
}
