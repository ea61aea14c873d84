package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/testenv"
)

// restoreStaleCopy makes the cluster lose an acknowledged write. While lb2 is down, lb1 and lb3
// commit a command that puts w1 on hold. Then lb1 stops, lb3 is restored from an older copy of its
// data directory, and lb2 and lb3 elect a leader. The function returns the replicas and the index
// of the lost command. The terms argument is the number of elections that lb2 misses before that
// command.
func restoreStaleCopy(t *testing.T, c *testCluster, terms int) (trio []*testReplica, held uint64) {
	t.Helper()
	trio = c.startTrio()
	register(t, trio[0], "w1")
	equalStates(t, trio)
	c.stop(trio[2])
	older := filepath.Join(t.TempDir(), "lb3")
	copyDir(t, older, trio[2].cfg.Dir)
	trio[2] = c.start("lb3")
	equalStates(t, trio)

	// lb3 also loses its votes, so one term could get two leaders. Raft would treat their entries
	// at the same index as identical, and only the state hashes would differ. Avoid that by making
	// sure that lb2 knows the current term.
	for term := uint64(0); term == 0 || term != trio[0].raft.CurrentTerm(); {
		if term != 0 {
			trio[1] = c.start("lb2")
			equalStates(t, trio)
		}
		if _, err := trio[0].Transfer(t.Context(), "lb1"); err != nil {
			t.Fatal(err)
		}
		term = trio[0].raft.CurrentTerm()
		c.stop(trio[1])
		for load := 41; load <= 50; load++ {
			mustPropose(t, trio[0], statusCommand("w1", load))
		}
	}
	for range terms {
		if _, err := trio[0].Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
	}
	_, held = mustPropose(t, trio[0], fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: "w1", By: "ops"})
	equalStates(t, []*testReplica{trio[0], trio[2]})
	c.stop(trio[2])
	c.kill(trio[0])
	copyDir(t, trio[2].cfg.Dir, older)
	slowly := func(conf *Config) { // delay the elections of lb2 and lb3 if lb1 must become a candidate first
		if terms > 0 {
			conf.Multiplier *= 4
		}
	}
	trio[1], trio[2] = c.start("lb2", slowly), c.start("lb3", slowly)
	c.awaitReady(trio[1:]...)
	return trio, held
}

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))); err != nil {
		t.Fatal(err)
	}
}

// A replica returns after its peers have elected a leader that lacks entries that it had
// acknowledged. It reports the rollback and preserves the lost entries.
func TestRollbackIsReportedAndPreserved(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio, held := restoreStaleCopy(t, c, 0)
		for trio[1].raft.CurrentTerm() <= trio[0].raft.CurrentTerm() { // a higher term takes precedence over a longer log
			if _, err := trio[1].Transfer(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
		}
		mustPropose(t, trio[1], statusCommand("w1", 7))

		trio[0] = c.start("lb1")
		eventually(t, "lb1 and the others say what is undone", func() bool { return hasProblem(trio[0], "changes_undone") && hasProblem(trio[1], "changes_undone") })
		equalHistories(t, trio)
		undone := trio[0].archiver.Undone()
		if len(undone) != 1 || undone[0].From > held || undone[0].To < held || !strings.HasSuffix(undone[0].String(), " are undone, with HOLD w1") {
			t.Fatalf("undone: %v, the hold was entry %d", undone, held)
		}
		if !slices.ContainsFunc(trio[0].logs.all(), func(s string) bool { return strings.HasPrefix(s, "WARN "+undone[0].String()) }) {
			t.Errorf("not in the log: %q", trio[0].logs.all())
		}
		was, err := archive.OpenReader(undone[0].Dir)
		if err != nil {
			t.Fatal(err)
		}
		if s, _, err := was.StateAt(held); err != nil || s.Node("w1").Hold.Mode != fsm.HoldAll {
			t.Errorf("the history as it was: %v", err)
		}
		if err := os.RemoveAll(undone[0].Dir); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the problem is gone with the folder", func() bool { return !hasProblem(trio[0], "changes_undone") })
	})
}

// electReturningReplica returns a cluster in which lb1 has won the first election after its return,
// although its peers have committed an entry without it. Election timeouts are random, so the
// peers can reach a higher term or become candidates first. It then starts again with a new cluster.
func electReturningReplica(t *testing.T) (*testCluster, []*testReplica) {
	t.Helper()
	const attempts = 10
	for range attempts {
		c := newTestCluster(t, nil)
		trio, _ := restoreStaleCopy(t, c, 10)
		mustPropose(t, trio[1], statusCommand("w1", 7))
		if trio[1].raft.CurrentTerm() < trio[0].raft.CurrentTerm() {
			trio[0] = c.start("lb1")
			first := -1
			eventually(t, "lb1 has a leader", func() bool {
				first = slices.IndexFunc(trio[0].logs.all(), func(s string) bool { return strings.HasPrefix(s, "INFO leader elected") })
				return first >= 0
			})
			if strings.Contains(trio[0].logs.all()[first], " leader=lb1 ") {
				return c, trio
			}
		}
		t.Log("lb1 did not win the election")
		for _, r := range c.all() {
			r.stop()
			_ = c.awaitExit(r) // a later election can still make it exit with a rollback
		}
	}
	t.Fatalf("lb1 won the election in none of %d attempts", attempts)
	return nil, nil
}

// Here the returning replica has a higher term and becomes the leader, so the entries that its
// peers acknowledged are rolled back. The peers have already applied them and must restart.
func TestRollbackOfAppliedEntriesForcesRestart(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, trio := electReturningReplica(t)
		for i, r := range trio[1:] {
			if err := c.awaitExit(r); err == nil || !strings.Contains(err.Error(), " were rolled back: the replica must restart to rebuild its state without them") {
				t.Errorf("%s ended with %v", r.name, err)
			}
			trio[1+i] = c.start(r.name)
		}
		equalHistories(t, trio)
		if s := trio[1].State().State; s.Node("w1").Hold.Mode != fsm.HoldAll || s.Node("w1").Load != 50 {
			t.Errorf("not what lb1 had: %+v", s.Node("w1"))
		}
		eventually(t, "they say what is undone", func() bool { return hasProblem(trio[1], "changes_undone") && !hasProblem(trio[0], "state_differs") })
	})
}

// The peers detect a replica that restarts with a lower applied index.
func TestStaleRestartIsDetected(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		register(t, trio[0], "w1")
		equalStates(t, trio)
		c.stop(trio[2])
		older := filepath.Join(t.TempDir(), "lb3")
		copyDir(t, older, trio[2].cfg.Dir)
		trio[2] = c.start("lb3")
		mustPropose(t, trio[2], statusCommand("w1", 9))
		equalStates(t, trio)
		index := trio[2].State().Index
		eventually(t, "lb1 knows what lb3 has", func() bool { c, _ := trio[0].peers.snapshotOf(trio[2].ID()); return c.report.AppliedIndex == index })
		if hasProblem(trio[0], "put_back") {
			t.Error("an ordinary restart counts as a step back")
		}
		c.stop(trio[2])
		copyDir(t, trio[2].cfg.Dir, older)
		trio[2] = c.start("lb3")
		eventually(t, "lb1 says so", func() bool {
			return hasProblem(trio[0], "put_back") && slices.ContainsFunc(trio[0].logs.all(), func(s string) bool { return strings.HasPrefix(s, "WARN replica put back name=lb3 ") })
		})
		equalStates(t, trio)
	})
}
