package raftnode

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestHandOver(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, nil)
	trio := c.trio()
	leader, others := c.leader(trio)
	register(t, leader, "w1")

	leader.transfers.Add(1) // during a transfer a leader cannot be sure that it still leads
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if _, err := leader.Read(ctx); err == nil && leader.leading.Load() != nil {
		t.Error("read while leadership is on its way to another")
	}
	leader.transfers.Add(-1)

	start := time.Now()
	if err := leader.HandOver(context.Background()); err != nil {
		t.Fatal(err)
	}
	took := time.Since(start)
	must(t, leader, status("w1", 12)) // it forwards now
	t.Logf("hand-over %v, with the next message %v", took, time.Since(start))
	next, _ := c.leader(trio)
	if next == leader {
		t.Error("it leads again")
	}
	c.stop(leader)
	must(t, others[0], status("w1", 13))
	soon(t, "it left, and that is no alarm", func() bool {
		all := strings.Join(others[0].logs.all(), "\n")
		return strings.Contains(all, "INFO replica left name="+leader.name)
	})

	// One voter is gone, so the other one must take over, whatever its place among the voters.
	if err := next.HandOver(context.Background()); err != nil {
		t.Error(err)
	}
	if id := next.leader.currentView().id; id == next.ID() || id == leader.ID() {
		t.Errorf("leadership went to %s", next.peers.nameOf(id))
	}
}

// Replicas that stop at the same time do not hand leadership to each other.
func TestStopAllAtOnce(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, nil)
	trio := c.trio()
	leader, _ := c.leader(trio)
	before := leader.raft.CurrentTerm()
	var all sync.WaitGroup
	for _, r := range trio {
		all.Go(func() { _ = r.HandOver(context.Background()) }) // there may be nobody to hand it to
	}
	all.Wait()
	time.Sleep(time.Second) // requests end meanwhile
	last := before
	for _, r := range trio {
		last = max(last, r.raft.CurrentTerm())
	}
	if n := last - before; n > 4 {
		t.Errorf("%d elections", n)
	}
}
