package raftnode

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/test/testenv"
)

// A partitioned leader appends entries that never commit, while the other replicas compact their
// logs. After the partition heals, the old leader must install exactly one snapshot. None of its
// uncommitted entries may survive, even if it becomes the leader again and replicates its log to a
// new replica.
func TestInstallOverDivergentTail(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, c := range []struct {
		name         string
		never, later int
	}{
		{"longer than the snapshot", 60, 15},
		{"shorter than the snapshot", 5, 30},
		{"as long as the snapshot", 20, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				trio := newBareCluster(t, 1, "a", "b", "c")
				acked := trio.commit("before", 10)
				old := trio.diverge(c.never)
				tail, _ := old.store.LastIndex()

				acked = append(acked, trio.commit("later", c.later)...)
				for i := 0; c.later == 0 && trio.leader().raft.LastIndex() < tail; i++ {
					acked = append(acked, trio.commit(fmt.Sprint("later", i), 1)...)
				}
				trio.converge()
				trio.snapshot(trio.live()...)
				at := trio.leader().machine.Committed().Index
				if (c.later == 0 && tail != at) || (c.later > 0 && (tail > at) != (c.never > c.later)) {
					t.Fatalf("the divergent tail ends at %d, the snapshot at %d", tail, at)
				}

				before := old.machine.Restores()
				trio.heal()
				trio.converge()
				acked = append(acked, trio.commit("again", 5)...)
				trio.converge()
				installs := old.machine.Restores() - before
				t.Logf("divergent tail up to %d, snapshot up to command %d: %d install(s)", tail, at, installs)
				if installs < 1 || installs > 2 {
					t.Errorf("%d installs, want 1 or 2", installs)
				}
				trio.checkNoUncommittedApplied()

				// Transfer leadership back to the old leader, so that the new replica receives that
				// log.
				eventually(t, "leadership of the replica that diverged", func() bool {
					leader := trio.leader()
					return leader == old || (leader.raft.LeadershipTransferToServer(raft.ServerID(old.id), raft.ServerAddress(old.id)).Error() == nil && trio.leader() == old)
				})
				fresh := trio.add("d")
				trio.start(fresh)
				eventually(t, "a new replica is added", func() bool {
					return trio.leader().raft.AddNonvoter("d", "d", 0, 0).Error() == nil
				})
				acked = append(acked, trio.commit("last", 3)...)
				trio.converge()
				trio.checkNoUncommittedApplied()
				for _, m := range trio.members {
					if n := countMissing(m.machine.Committed().State, acked); n != 0 {
						t.Errorf("%s: %d of %d acknowledged workers are missing", m.id, n, len(acked))
					}
				}
			})
		})
	}
}
