package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// voters returns the names of the voters, as r sees them.
func (r *testReplica) voters() string {
	var names []string
	for _, m := range r.Members() {
		if m.Voter {
			names = append(names, m.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestRemoveBansReplicaAndKeepsQuorum(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()

		_, err := others[0].Remove(ctx, "lb9")
		if r, ok := errors.AsType[*Refusal](err); !ok || !r.Unknown || r.Why != `no replica "lb9"; the replicas are lb1, lb2, lb3` {
			t.Errorf("remove a stranger: %v", err)
		}

		// Remove the leader through a follower. The leader transfers leadership first.
		left, err := others[0].Remove(ctx, leader.name)
		if err != nil || left.Name != leader.name || left.Voters != 2 || left.Wanted != 3 || left.Tolerance != 0 {
			t.Fatalf("remove the leader: %+v, %v", left, err)
		}
		mustPropose(t, others[1], statusCommand("w1", 51))
		eventually(t, "the removed one knows", leader.IsRemoved)
		start := time.Now()
		if _, _, err := leader.Propose(ctx, statusCommand("w1", 52)); !errors.Is(err, ErrNoLeader) || time.Since(start) >= maxLeaderWait {
			t.Errorf("a removed replica answers after %v: %v", time.Since(start), err)
		}
		for _, r := range others {
			eventually(t, r.name+" has forgotten it", func() bool { return len(r.Members()) == 2 })
		}
		c.stop(leader)
		back := c.start(leader.name)
		eventually(t, "it does not come back", back.IsRemoved)
		c.stop(back)

		// Add a third voter again. A removal that would leave no quorum must be refused.
		c.dir = t.TempDir()
		fresh := c.start(leader.name)
		eventually(t, "with a new disk it does", func() bool { return fresh.Status().Voter })
		three := []*testReplica{others[0], others[1], fresh}
		leader, rest := c.awaitLeader(three)
		c.kill(rest[0])
		eventually(t, "it is missed", func() bool { return leader.Status().Tolerance == 0 })
		_, err = leader.Remove(ctx, rest[1].name)
		r, ok := errors.AsType[*Refusal](err)
		if !ok || r.Why != rest[0].name+" is unreachable; only 1 of 2 voters would be reachable, which is not a quorum" || r.Help != "Bring "+rest[0].name+" back, or remove "+rest[0].name+" first" {
			t.Errorf("a removal that costs the quorum: %#v", err)
		}
		_, err = leader.Transfer(ctx, rest[0].name)
		if r, ok := errors.AsType[*Refusal](err); !ok || r.Why != rest[0].name+" is unreachable" || r.Help != "Bring it back first, or omit the name to select the new leader automatically" {
			t.Errorf("transfer to a dead one: %#v", err)
		}
		if left, err := rest[1].Remove(ctx, rest[0].name); err != nil || left.Voters != 2 {
			t.Errorf("remove the dead one: %+v, %v", left, err)
		}
		mustPropose(t, leader, statusCommand("w1", 53))
	})
}

func TestTransferMovesLeadership(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		four := c.start("lb4", asJoiner)
		leader, others := c.awaitLeader(trio)
		eventually(t, "lb4 is there", func() bool { return four.Status().Role == "non-voter" && leader.voters() == "lb1 lb2 lb3" })
		eventually(t, "lb4 knows all, and all know lb4", func() bool { return len(four.Members()) == 4 && len(others[0].Members()) == 4 })
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for range 3 {
			before := leader.Status().Term // remember the term, because a spontaneous election can occur at any point
			now, err := four.Transfer(ctx, others[0].name)
			if err != nil || now.Name != others[0].name || (now.Took == 0 && now.Term == before) {
				t.Fatalf("transfer to %s: %+v, %v", others[0].name, now, err)
			}
			if again, err := four.Transfer(ctx, now.ID); err != nil || (again.Took != 0 && again.Term == now.Term) || again.ID != now.ID {
				t.Errorf("transfer to the replica that leads: %+v, %v", again, err)
			}
			leader, others = c.awaitLeader(trio)
		}
		if now, err := leader.Transfer(ctx, ""); err != nil || now.Name == leader.name {
			t.Errorf("transfer to whomever: %+v, %v", now, err)
		}
		_, err := leader.Transfer(ctx, "lb4")
		if r, ok := errors.AsType[*Refusal](err); !ok || r.Why != "lb4 is a non-voter; the leader must be one of lb1, lb2, lb3" {
			t.Errorf("transfer to a non-voter: %v", err)
		}
	})
}

// In a cluster of two replicas, only one is a voter. The non-voter can take over that role.
func TestNonVoterReplacesOnlyVoter(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		one := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(one)
		two := c.start("lb2", asJoiner)
		register(t, one, "w1")
		eventually(t, "the second follows, and does not vote", func() bool { return loadOf(two, "w1") == 50 && two.Status().Role == "non-voter" })
		eventually(t, "nothing is wrong", func() bool { return len(one.Problems()) == 0 && len(two.Problems()) == 0 })
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		var now NewLeader
		eventually(t, "the second leads", func() bool {
			var err error
			now, err = two.Transfer(ctx, "lb2")
			return err == nil
		})
		eventually(t, "and is the only voter", func() bool { return one.voters() == "lb2" && one.Status().Role == "non-voter" })
		c.stop(one)
		mustPropose(t, two, statusCommand("w1", 51))
		t.Log(now)
	})
}

// A removal is refused if one of the two remaining voters has just failed, because the other alone
// is not a quorum.
func TestRemoveAfterDeath(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		c.kill(others[0])
		_, err := leader.Remove(t.Context(), others[1].name)
		if r, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(r.Why, others[0].name+" is unreachable") {
			t.Errorf("%s has died and %s was to be removed: %v", others[0].name, others[1].name, err)
		}
	})
}

// A replica that joins after a failure does not know the failed member's name, which can be its own.
func TestRemoveByNameSparesAReplacement(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		_, others := c.awaitLeader(c.startTrio())
		lost := others[0]
		c.kill(lost)
		c.dir = t.TempDir()
		fresh := c.start(lost.name)
		eventually(t, "it has joined", func() bool { return len(fresh.Members()) == 4 })

		_, err := fresh.Remove(t.Context(), lost.name)
		if r, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(r.Why, lost.ID()[:8]+" may have the same name") {
			t.Fatalf("remove by the shared name: %v", err)
		}
		if _, err := fresh.Remove(t.Context(), lost.ID()[:8]); err != nil {
			t.Fatalf("remove by the ID: %v", err)
		}
		eventually(t, "it votes", func() bool { return fresh.Status().Voter && len(fresh.Members()) == 3 })
		if _, err := fresh.Remove(t.Context(), others[1].name); err != nil {
			t.Errorf("remove a running replica by its name: %v", err)
		}
	})
}

// The refusal of a name advises the ID, so the ID of a running replica must be accepted.
func TestRemoveByIDBesideAnUnknownFailure(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		_, others := c.awaitLeader(c.startTrio())
		spare := c.start("lb4")
		c.awaitReady(spare)
		c.kill(others[0])
		fresh := c.start("lb5")
		eventually(t, "it knows the spare", func() bool {
			return slices.ContainsFunc(fresh.Members(), func(m Member) bool { return m.Name == spare.name && m.Reachable })
		})

		_, err := fresh.Remove(t.Context(), spare.name)
		if r, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(r.Why, "may have the same name") {
			t.Fatalf("remove by the name: %v", err)
		}
		if _, err := fresh.Remove(t.Context(), spare.ID()[:8]); err != nil {
			t.Errorf("remove by the ID: %v", err)
		}
	})
}

func TestRemoveByNameBesideAKnownFailure(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		spare := c.start("lb4")
		c.awaitReady(spare)
		c.kill(others[0])
		eventually(t, "the failure is known", func() bool {
			return slices.ContainsFunc(leader.Members(), func(m Member) bool { return !m.Reachable })
		})
		for _, name := range []string{spare.name, others[0].name} {
			if _, err := leader.Remove(t.Context(), name); err != nil {
				t.Errorf("remove %s: %v", name, err)
			}
		}
	})
}
