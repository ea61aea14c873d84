package raftnode

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// corruptState changes the state of r without a log entry, as faulty memory would.
func (r *testReplica) corruptState(t *testing.T) {
	t.Helper()
	m := r.fsm
	m.applyMu.Lock()
	defer m.applyMu.Unlock()
	wrong := *m.committed.Load()
	var res fsm.Result
	if wrong.State, res = fsm.Preview(wrong.State, configCommand("w9")); !res.Changed {
		t.Fatal("nothing was corrupted")
	}
	m.committed.Store(&wrong)
	m.published.Store(&wrong)
}

// A replica whose state differs from the majority's gives up leadership and calls OnDivergence. The others
// only report a problem.
func TestMinorityStopsLeading(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		diverged := make(chan string, 8)
		c := newTestCluster(t, func(c *Config) {
			name := c.Name
			c.OnDivergence = func(Divergence) { diverged <- name }
		})
		leader, others := c.awaitLeader(c.startTrio())
		register(t, leader, "w1")
		leader.corruptState(t)
		mustPropose(t, leader, statusCommand("w1", 71))

		select {
		case name := <-diverged:
			if name != leader.name {
				t.Fatalf("%s left, %s is wrong", name, leader.name)
			}
		case <-time.After(testTimeout):
			t.Fatal("nobody left")
		}
		eventually(t, "another leader", func() bool { id := others[0].Status().Leader; return id != "" && id != leader.ID() })
		for _, r := range append(others, leader) {
			eventually(t, r.name+" has the problem", func() bool {
				return slices.ContainsFunc(r.Problems(), func(p Problem) bool { return p.Code == "state_differs" && p.Replica == leader.name })
			})
		}
		mustPropose(t, others[0], statusCommand("w1", 72))
		if all := strings.Join(leader.logs.all(), "\n"); !strings.Contains(all, "ERROR state differs") || strings.Contains(all, "majority= ") {
			t.Error("not logged with the majority's hash")
		}
		select {
		case name := <-diverged:
			t.Errorf("%s left too", name)
		default:
		}
	})
}

// If the only two live replicas differ, there is no majority: both report the problem and keep
// serving.
func TestNoMajorityChangesNothing(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) {
			c.OnDivergence = func(s Divergence) { t.Errorf("left: %+v", s) }
		})
		list := c.startTrio()
		leader, others := c.awaitLeader(list)
		register(t, leader, "w1")
		c.kill(others[1])
		others[0].corruptState(t)
		mustPropose(t, leader, statusCommand("w1", 71))
		for _, r := range []*testReplica{leader, others[0]} {
			eventually(t, r.name+" raises the alarm", func() bool {
				return slices.ContainsFunc(r.Problems(), func(p Problem) bool { return p.Code == "state_differs" })
			})
		}
	})
}
