package raftnode

import (
	"testing"
	"time"
)

// A follower that has not heard from the leader recently is about to start an election. Its
// heartbeats must go through Raft's main loop, because the fast path would race with that election.
func TestFollowerWithoutRecentContactIsNotSettled(t *testing.T) {
	t.Parallel()
	c := newBareCluster(t, 100, "a")
	follower := c.add("b") // a non-voter never starts an election, so it stays a follower even without contact
	c.start(follower)
	if err := c.leader().raft.AddNonvoter("b", "b", 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	settled := func() bool {
		return isSettledFollower(follower.raft, follower.raft.CurrentTerm(), 200*time.Millisecond)
	}
	eventually(t, "a settled follower", settled)
	c.partition(follower)
	eventually(t, "a follower that is no longer settled", func() bool { return !settled() })
}
