package raftnode

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// withTrio runs a test in virtual time against three replicas at which worker w1 has registered, and
// then compares their states. The leader is the first replica.
func withTrio(t *testing.T, test func(t *testing.T, trio []*testReplica)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		trio := append([]*testReplica{leader}, others...)
		register(t, others[0], "w1")
		test(t, trio)
		equalStates(t, trio)
	})
}

func TestAcknowledgedCommandIsReadEverywhere(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		for i := range 20 {
			r := trio[i%3]
			mustPropose(t, r, statusCommand("w1", i))
			if got := loadOf(r, "w1"); got != i {
				t.Fatalf("%s acknowledged load %d and shows %d", r.name, i, got)
			}
			s, err := trio[(i+1)%3].Read(context.Background())
			if err != nil {
				t.Fatal(err)
			}
			if got := s.Node("w1").Load; got != i {
				t.Fatalf("read after load %d was acknowledged gives %d", i, got)
			}
		}
	})
}

func TestCommandWithoutEffectMakesNoEntry(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		leader := trio[0]
		mustPropose(t, leader, statusCommand("w1", 70))
		equalStates(t, trio)
		before := leader.State().Index
		for _, r := range trio {
			for range 3 {
				if res, index := mustPropose(t, r, statusCommand("w1", 70)); res.Changed || index != before {
					t.Errorf("%s: %+v at %d", r.name, res, index)
				}
				if res, index := mustPropose(t, r, configCommand("w1")); res.Changed || index != before {
					t.Errorf("%s: %+v at %d", r.name, res, index)
				}
			}
			res, _, err := r.Propose(context.Background(), statusCommand("nobody", 1))
			if err != nil || res.Code != fsm.Mem {
				t.Errorf("%s about a worker nobody knows: %+v, %v", r.name, res, err)
			}
		}
		if after := leader.State().Index; after != before {
			t.Errorf("entries for nothing: index %d, then %d", before, after)
		}
	})
}

func TestRepeatedCommandMakesOneEntry(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		leader := trio[0]
		equalStates(t, trio)
		before := leader.countApplied(fsm.OpStatus)
		for _, r := range trio {
			mustPropose(t, r, statusCommand("w1", 33))
		}
		equalStates(t, trio)
		if n := leader.countApplied(fsm.OpStatus) - before; n != 1 {
			t.Errorf("%d entries, not one", n)
		}
	})
}

func TestSimultaneousDuplicatesChangeTheStateOnce(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		leader := trio[0]
		equalStates(t, trio)
		before := leader.countChanges("w1")
		for round := range 10 {
			var all sync.WaitGroup
			for _, r := range trio {
				all.Go(func() { mustPropose(t, r, statusCommand("w1", 40+round)) })
			}
			all.Wait()
		}
		equalStates(t, trio)
		if n := leader.countChanges("w1") - before; n != 10 {
			t.Errorf("10 loads told three times each made %d changes with one event each", n)
		}
	})
}

func TestExpiredCommandIsNotProposed(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		follower := trio[1]
		ctx, cancel := context.WithTimeout(context.Background(), 0)
		defer cancel()
		if _, _, err := follower.Propose(ctx, statusCommand("w1", 99)); err == nil {
			t.Error("taken without any time left")
		}
		if got := loadOf(follower, "w1"); got == 99 {
			t.Error("proposed after its deadline")
		}
	})
}

func TestProposalWithoutLeaderEndsAtItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		leader, others := c.awaitLeader(c.startTrio())
		c.kill(leader)
		const budget = 100 * time.Millisecond
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), budget)
		defer cancel()
		if _, _, err := others[0].Propose(ctx, configCommand("w1")); err == nil || time.Since(began) > budget {
			t.Errorf("got error %v after %v, want an error within %v", err, time.Since(began), budget)
		}
	})
}

// countChanges returns the number of commands that changed worker w and produced one event.
func (r *testReplica) countChanges(w fsm.JVMRoute) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := 0
	for _, res := range r.results {
		if res.Changed && slices.Contains(res.Nodes, w) && len(res.Events) == 1 {
			n++
		}
	}
	return n
}

func TestLeaderKilled(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	c := newSocketCluster(t, nil)
	trio := c.startTrio()
	leader, others := c.awaitLeader(trio)
	register(t, leader, "w1")
	equalStates(t, trio)

	address, killed := leader.Address(), time.Now()
	c.kill(leader)
	done := make(chan time.Duration, 2)
	for i, cmd := range []fsm.Command{
		statusCommand("w1", 7),
		{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/new"}},
	} {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
			defer cancel()
			if _, err := retryWhileNoLeader(func() (fsm.Result, error) {
				res, _, err := others[i].Propose(ctx, cmd)
				return res, err
			}); err != nil {
				t.Errorf("%s after the kill: %v", cmd.Op, err)
			}
			done <- time.Since(killed)
		}()
	}
	t.Logf("kill of the leader to acknowledged: %v, %v", <-done, <-done)
	equalStates(t, others)
	if got := loadOf(others[0], "w1"); got != 7 {
		t.Errorf("load %d, not 7", got)
	}
	// Another test can bind the freed port, and then the connection fails for a different reason.
	portReused := func() bool {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
	eventually(t, "the killed replica to be reported", func() bool {
		for _, p := range others[0].Problems() {
			if p.Code == "replica_unreachable" && p.Replica == leader.name && (strings.HasSuffix(p.Detail, ": connection refused") || portReused()) {
				return others[0].Status().Tolerance == 0
			}
		}
		return false
	})

	back := c.start(leader.name)
	eventually(t, "it is back with what it missed", func() bool { return loadOf(back, "w1") == 7 })
	eventually(t, "no problem is left", func() bool { return len(others[0].Problems()) == 0 })
}

// The boot state can contain entries that never commit. Read must exclude them, because a worker
// that sees its application in INFO does not register it again.
func TestReadLeavesOutWhatHasNotCommitted(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		_, others := c.awaitLeader(c.startTrio())
		r := others[0]
		register(t, r, "w1")
		ahead := r.State()
		var res fsm.Result
		if ahead.State, res = fsm.Preview(ahead.State, configCommand("w2")); !res.Changed {
			t.Fatal("w2 is there already")
		}
		r.fsm.applyMu.Lock()
		ahead.Index += 1000
		r.fsm.servingBoot, r.fsm.takeOverIndex = true, ahead.Index
		r.fsm.published.Store(&ahead)
		r.fsm.applyMu.Unlock()
		state, err := r.Read(context.Background())
		if err != nil || len(state.Nodes()) != 1 {
			t.Errorf("%v, and %d workers, not w1 alone", err, len(state.Nodes()))
		}
	})
}

func TestAloneAfterRestart(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		_, others := c.awaitLeader(trio)
		register(t, others[0], "w1")
		mustPropose(t, others[1], statusCommand("w1", 77))
		equalStates(t, trio)
		want := others[0].State()
		for _, r := range trio {
			c.stop(r)
		}
		for _, name := range []string{"lb1", "lb2", "lb3"} {
			r := c.open(name)
			if got := r.State(); got.Index != want.Index || got.State.Hash() != want.State.Hash() {
				t.Errorf("%s opens with index %d, not %d, or another state", name, got.Index, want.Index)
			}
			c.run(r)
			start := time.Now()
			_, _, err := r.Propose(context.Background(), configCommand("w2"))
			if !errors.Is(err, ErrNoLeader) || time.Since(start) >= maxLeaderWait { // the proposal must fail fast, without waiting for maxLeaderWait
				t.Errorf("%s alone after %v: %v", name, time.Since(start), err)
			}
			mustPropose(t, r, statusCommand("w1", 77)) // a no-op needs no leader
			if _, err := r.Read(context.Background()); !errors.Is(err, ErrNoLeader) {
				t.Errorf("read: %v", err)
			}
			eventually(t, "it says what is wrong", func() bool {
				var codes []string
				for _, p := range r.Problems() {
					codes = append(codes, p.Code+" "+p.Replica)
				}
				gone := slices.DeleteFunc([]string{"lb1", "lb2", "lb3"}, func(n string) bool { return n == name })
				return slices.Equal(codes, []string{"no_leader ", "replica_unreachable " + gone[0], "replica_unreachable " + gone[1]})
			})
			if name == "lb3" {
				waitsAfterPause(t, r)
			}
			c.stop(r)
		}
	})
}

// waitsAfterPause takes a replica that fails fast for lack of a leader. It checks that after a
// process pause the replica waits again, because a leader may have been elected in the meantime.
func waitsAfterPause(t *testing.T, r *testReplica) {
	t.Helper()
	r.pauses.mu.Lock()
	r.pauses.tick = r.pauses.tick.Add(-5 * time.Second)
	r.pauses.mu.Unlock()
	const budget = 200 * time.Millisecond
	start := time.Now() // read the clock before setting the deadline, so that the elapsed time covers the whole budget
	ctx, cancel := context.WithTimeout(context.Background(), budget)
	defer cancel()
	if _, err := r.Read(ctx); !errors.Is(err, ErrNoLeader) || time.Since(start) < budget {
		t.Errorf("read after a pause: %v after %v, of %v", err, time.Since(start), budget)
	}
}

// Followers apply an acknowledged command without waiting for the next heartbeat or command.
func TestFollowersApplyPromptly(t *testing.T) {
	withTrio(t, func(t *testing.T, trio []*testReplica) {
		for load := range 20 {
			_, index := mustPropose(t, trio[1], statusCommand("w1", load))
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			for _, r := range trio {
				if err := r.fsm.WaitIndex(ctx, index); err != nil {
					t.Errorf("%s, index %d: %v", r.name, index, err)
				}
			}
			cancel()
		}
	})
}
