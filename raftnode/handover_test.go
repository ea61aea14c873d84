package raftnode

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestHandOver(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")

		start := time.Now()
		if err := leader.HandOver(context.Background()); err != nil {
			t.Fatal(err)
		}
		took := time.Since(start)
		mustPropose(t, leader, statusCommand("w1", 12)) // now forwarded to the new leader
		t.Logf("hand-over %v, with the next message %v", took, time.Since(start))
		next, _ := c.awaitLeader(trio)
		if next == leader {
			t.Error("it leads again")
		}
		c.stop(leader)
		mustPropose(t, others[0], statusCommand("w1", 13))
		eventually(t, "it left, and that is no alarm", func() bool {
			all := strings.Join(others[0].logs.all(), "\n")
			return strings.Contains(all, "INFO replica left name="+leader.name)
		})

		// One voter is down, so the other must be chosen, regardless of its position in the
		// configuration.
		if err := next.HandOver(context.Background()); err != nil {
			t.Error(err)
		}
		if id := next.leader.currentView().id; id == next.ID() || id == leader.ID() {
			t.Errorf("leadership went to %s", next.peers.nameOf(id))
		}
	})
}

// Replicas that stop simultaneously do not pass leadership back and forth.
func TestStopAllAtOnce(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, _ := c.awaitLeader(trio)
		before := leader.raft.CurrentTerm()
		var all sync.WaitGroup
		for _, r := range trio {
			all.Go(func() { _ = r.HandOver(context.Background()) }) // ignore the error: there may be no successor left
		}
		all.Wait()
		time.Sleep(time.Second) // simulates draining requests
		last := before
		for _, r := range trio {
			last = max(last, r.raft.CurrentTerm())
		}
		if n := last - before; n > 4 {
			t.Errorf("%d elections", n)
		}
	})
}

func TestStoppingReplicasKeepTheirLeaderWhileAVoterIsDown(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		c.kill(others[0])
		register(t, leader, "w1")
		time.Sleep(2 * unreachableAfter)
		before := leader.raft.CurrentTerm()
		for _, r := range []*testReplica{others[1], leader} {
			if err := r.HandOver(t.Context()); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(3 * time.Second) // simulates draining requests
		if term := leader.raft.CurrentTerm(); term != before {
			t.Errorf("the term has grown from %d to %d", before, term)
		}
		mustPropose(t, others[1], statusCommand("w1", 12))
	})
}

func TestSuccessorRespondsAndHasNotResigned(t *testing.T) {
	now := time.Now()
	r := idleReplica(now, "lb2", "lb3")
	want := func(when string, at time.Time, id string, mayFindOne bool) {
		t.Helper()
		if successor, got := r.chooseSuccessor(at); string(successor.ID) != id || got != mayFindOne {
			t.Errorf("%s: got %q and %t, want %q and %t", when, successor.ID, got, id, mayFindOne)
		}
	}
	r.peers.recordReport(Report{ID: "lb3", Name: "lb3", WriteTime: 1, Resigned: true, AppliedIndex: 9}, now.Add(1), now.Add(1))
	want("one has resigned", now, "lb2", true)
	r.peers.recordFailure("lb2", "timeout", now)
	want("the other has missed a call", now, "", true)
	want("the other is down", now.Add(unreachableAfter), "", false)
}

func TestProposalWaitsWhileRaftStarts(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		register(t, leader, "w1")
		c.stop(others[0])
		starting := c.open(others[0].name)
		defer time.AfterFunc(100*time.Millisecond, func() { c.run(starting) }).Stop()
		mustPropose(t, starting, statusCommand("w1", 12))
	})
}
