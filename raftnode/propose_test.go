package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testenv"
)

func TestProposeAndRead(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	c := newTestCluster(t, nil)
	trio := c.startTrio()
	leader, others := c.awaitLeader(trio)
	register(t, others[0], "w1")

	t.Run("a follower's answer is applied there, and read everywhere", func(t *testing.T) {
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

	t.Run("what changes nothing makes no entry", func(t *testing.T) {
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

	t.Run("one message through three replicas, one after the other", func(t *testing.T) {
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

	t.Run("one message through three replicas at once", func(t *testing.T) {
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

	t.Run("the budget goes along", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Nanosecond)
		defer cancel()
		if _, _, err := others[0].Propose(ctx, statusCommand("w1", 99)); err == nil {
			t.Error("taken without any time left")
		}
		if got := loadOf(others[0], "w1"); got == 99 {
			t.Error("proposed after its deadline")
		}
	})
	equalStates(t, trio)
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
	c := newTestCluster(t, nil)
	trio := c.startTrio()
	leader, others := c.awaitLeader(trio)
	register(t, leader, "w1")
	equalStates(t, trio)

	address, killed := leader.Address(), time.Now()
	c.kill(leader)
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	asked := time.Now()
	if _, _, err := others[0].Propose(ctx, statusCommand("w1", 99)); err == nil || time.Since(asked) > 10*time.Second {
		t.Errorf("a budget of 100ms without a leader: %v after %v", err, time.Since(asked))
	}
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
}

func TestAloneAfterRestart(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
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

// TestLatencyOfFollowers measures the time from an acknowledged command until all replicas have applied it.
func TestLatencyOfFollowers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	c := newTestCluster(t, nil)
	trio := c.startTrio()
	_, others := c.awaitLeader(trio)
	const n, callers = 500, 10
	for i := range callers {
		register(t, others[0], fmt.Sprint("app-", i))
	}
	var mu sync.Mutex
	var answered, everywhere []time.Duration
	var all sync.WaitGroup
	for c := range callers {
		all.Go(func() {
			for i := range n / callers {
				start := time.Now()
				_, index := mustPropose(t, others[0], statusCommand(fmt.Sprint("app-", c), i))
				took := time.Since(start)
				ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
				for _, r := range trio {
					if err := r.fsm.WaitIndex(ctx, index); err != nil {
						t.Error(err)
					}
				}
				cancel()
				mu.Lock()
				answered, everywhere = append(answered, took), append(everywhere, time.Since(start)-took)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	if t.Failed() {
		return
	}
	slices.Sort(answered)
	slices.Sort(everywhere)
	t.Logf("%d commands through a follower: acknowledged p50 %v, p99 %v; from then on everywhere p50 %v, p99 %v",
		n, answered[n/2], answered[n*99/100], everywhere[n/2], everywhere[n*99/100])
	if p50 := everywhere[n/2]; p50 > time.Duration(slowdown)*time.Second {
		t.Errorf("p50 %v: on a machine that does nothing else p99 is below 50 ms", p50)
	}
}
