package raftnode

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/membership"
	"github.com/quorate/quorate/test/testenv"
)

// fastPatience shortens the delays of membership changes for tests.
var fastPatience = membership.Patience{Replace: 2 * time.Second, Proven: 500 * time.Millisecond, GiveUp: time.Hour, Forget: 3 * time.Second, CaughtUp: 100 * time.Millisecond}

func asJoiner(c *Config) { c.BootstrapExpect = 0 }

// setWantedVoters sets the target number of voters.
func setWantedVoters(t *testing.T, r *testReplica, voters int) {
	t.Helper()
	settings := *r.State().State.Settings()
	settings.Voters = voters
	mustPropose(t, r, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
}

func TestVotersGrowAndShrink(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		all := c.startTrio()
		register(t, all[0], "w1")
		for i := 4; i <= 9; i++ {
			all = append(all, c.start(fmt.Sprint("lb", i), asJoiner))
		}
		for _, r := range all {
			eventually(t, r.name+" sees nine", func() bool { return len(r.Members()) == 9 && loadOf(r, "w1") == 50 && r.Status().Voters == 3 })
		}
		longest := keepProposing(t, all[0], all[1])
		setWantedVoters(t, all[8], 5)
		eventually(t, "five vote", func() bool { s := all[8].Status(); return s.Voters == 5 && s.Tolerance == 2 })
		setWantedVoters(t, all[0], 3)
		eventually(t, "the first three vote again", func() bool { return all[8].voters() == "lb1 lb2 lb3" && all[8].Status().Tolerance == 1 })
		t.Logf("figure: 3 -> 5 -> 3 voters: longest wait for an acknowledged command %s", longest())
		equalStates(t, all)
	})
}

// keepProposing proposes ten commands per second on each of the given replicas. The returned
// function stops proposing and returns the highest latency observed.
func keepProposing(t *testing.T, list ...*testReplica) func() time.Duration {
	stop := make(chan struct{})
	worst := make([]time.Duration, len(list))
	var all sync.WaitGroup
	for i, r := range list {
		w := fmt.Sprint("busy", i)
		register(t, r, w)
		all.Go(func() {
			for load := 0; ; load++ {
				select {
				case <-stop:
					return
				case <-time.After(100 * time.Millisecond):
				}
				start := time.Now()
				mustPropose(t, r, statusCommand(w, load%100))
				worst[i] = max(worst[i], time.Since(start))
			}
		})
	}
	return func() time.Duration {
		close(stop)
		all.Wait()
		return slices.Max(worst)
	}
}

// After losing its disk, a replica rejoins with the same name and a new ID, and replaces its old ID
// as a voter.
func TestLostDisk(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.patience = fastPatience })
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")
		lost := others[0]
		c.kill(lost)
		c.dir = t.TempDir()
		fresh := c.start(lost.name)
		eventually(t, "it has the state", func() bool { return loadOf(fresh, "w1") == 50 })
		if _, err := leader.Remove(context.Background(), lost.name); err == nil || !strings.HasPrefix(err.Error(), "2 replicas are named "+lost.name+": ") {
			t.Errorf("remove by a name that two have: %v", err)
		}
		eventually(t, "it votes in the place of the old one", func() bool {
			s := leader.Status()
			return fresh.Status().Voter && len(leader.Members()) == 3 && s.Voters == 3 && s.Tolerance == 1
		})
		if !leader.State().State.Barred(lost.ID()) {
			t.Error("the old id is not barred")
		}
		eventually(t, "no problem is left", func() bool { return len(leader.Problems()) == 0 })
		equalStates(t, []*testReplica{leader, others[1], fresh})
	})
}

// A voter in a partitioned site is replaced and later dropped. After the partition, it returns with
// its ID, and without a restart.
func TestPartitionedReplicaReturns(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, members := range map[string]int{"demoted": 4, "dropped": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				patience := fastPatience
				patience.Forget = 20 * time.Second
				c := newSiteCluster(t, func(c *Config) { c.patience = patience })
				leader, followers := c.awaitLeader(c.startTrio())
				spare, remote := c.start("lb4", asJoiner), followers[0]
				eventually(t, "the spare has joined", func() bool { return len(remote.Members()) == 4 })
				heal := c.cut(remote, leader, followers[1], spare)
				eventually(t, "the spare has replaced the remote voter", func() bool { return spare.Status().Voter && leader.Status().Voters == 3 })
				if members == 3 {
					time.Sleep(patience.Forget)
				}
				if got := len(leader.Members()); got != members {
					t.Fatalf("%d members, want %d", got, members)
				}
				register(t, leader, "w1")
				heal()
				eventually(t, "the remote replica is an up-to-date non-voter", func() bool {
					return loadOf(remote, "w1") == 50 && !remote.Status().Voter && len(leader.Members()) == 4
				})
				if remote.IsRemoved() {
					t.Error("the remote replica is banned")
				}
				register(t, remote, "w2")
				eventually(t, "no problem is left", func() bool { return len(leader.Problems())+len(remote.Problems()) == 0 })
				equalStates(t, c.all())
			})
		})
	}
}
