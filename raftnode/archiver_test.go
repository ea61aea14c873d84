package raftnode

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/quorate/quorate/test/testenv"
)

// wholeHistory returns the state hashes in r's archive, by index. It returns an error if there is a
// gap, or if the archive does not end at the given index.
func wholeHistory(r *testReplica, to uint64) (map[uint64]fsm.Hash, error) {
	a, err := archive.OpenReader(r.cfg.Dir)
	if err != nil {
		return nil, err
	}
	hashes := make(map[uint64]fsm.Hash)
	last := uint64(0)
	for rec, err := range a.Records(0, 0) {
		if err != nil {
			return nil, err
		}
		if rec.Previous != last {
			return nil, fmt.Errorf("entry %d follows %d, there is %d", rec.Index, rec.Previous, last)
		}
		last = rec.Index
		hashes[last] = rec.Hash
	}
	if last != to {
		return nil, fmt.Errorf("ends at %d, not %d", last, to)
	}
	return hashes, nil
}

func equalHistories(t *testing.T, list []*testReplica) {
	t.Helper()
	equalStates(t, list)
	to := list[0].State().Index
	var first map[uint64]fsm.Hash
	for _, r := range list {
		var hashes map[uint64]fsm.Hash
		var err error
		t.Cleanup(func() {
			if err != nil {
				t.Errorf("%s: %v", r.name, err)
			}
		})
		eventually(t, r.name+"'s history is whole", func() bool { hashes, err = wholeHistory(r, to); return err == nil })
		if first == nil {
			first = hashes
		}
		if len(hashes) != len(first) {
			t.Errorf("%s has %d entries, %s %d", r.name, len(hashes), list[0].name, len(first))
		}
		for i, h := range hashes {
			if h != first[i] {
				t.Errorf("entry %d: %s on %s, %s on %s", i, h, r.name, first[i], list[0].name)
			}
		}
	}
	if at := list[0].State(); first[to] != at.State.Hash() {
		t.Errorf("the history ends with another state than the one that routes")
	}
}

// Every replica archives every entry, including entries that it skipped through a snapshot or lost
// in a crash.
func TestArchiveHasEveryEntry(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.TrailingLogs = 5 })
		trio := c.startTrio()
		register(t, trio[0], "w1")
		equalHistories(t, trio)

		away := trio[2]
		c.stop(away)
		leader, others := c.awaitLeader(trio[:2])
		for i := range 60 {
			mustPropose(t, others[0], statusCommand("w1", i))
		}
		for _, r := range trio[:2] {
			if err := r.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
		}
		mustPropose(t, leader, statusCommand("w1", 77))
		trio[2] = c.start(away.name)
		equalHistories(t, trio)
		if trio[2].fsm.Restores() == 0 {
			t.Error("no snapshot was installed")
		}

		// Lose the end of the archive, so that the newest snapshot is ahead of it.
		if err := trio[2].raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		c.stop(trio[2])
		files, err := filepath.Glob(filepath.Join(away.cfg.Dir, "archive", "*.seg"))
		if err != nil || len(files) < 2 {
			t.Fatal(files, err)
		}
		for _, f := range files[1:] {
			if err := os.Remove(f); err != nil {
				t.Fatal(err)
			}
		}
		info, err := os.Stat(files[0])
		if err == nil {
			err = os.Truncate(files[0], info.Size()-7)
		}
		if err != nil {
			t.Fatal(err)
		}
		trio[2] = c.start(away.name)
		equalHistories(t, trio)
		if _, gaps := trio[2].archiver.Stats(); gaps == 0 {
			t.Error("no gap was counted")
		}
	})
}

// A replica archives nothing while its disk is full. It fills the gap afterwards, even if no new
// entry arrives.
func TestHistoryOfAFullDisk(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio := c.startTrio()
		register(t, trio[0], "w1")
		now := time.Now()
		full := trio[2]
		full.ballast.FullSince.Store(&now)
		for i := range 5 {
			mustPropose(t, trio[0], statusCommand("w1", i))
		}
		eventually(t, "room again", func() bool { return full.ballast.FullSince.Load() == nil })
		equalHistories(t, trio)
	})
}

// A replica with an unreadable archive still starts, and preserves the file.
func TestHistoryUnreadable(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.open("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		if err := os.Mkdir(r.archiver.dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(r.archiver.dir, "000000000001.seg"), []byte("quorate archive 9 lb1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.run(r)
		c.awaitReady(r)
		register(t, r, "w1")
		eventually(t, "the file to be kept", func() bool {
			kept, err := filepath.Glob(filepath.Join(r.archiver.dir, "*.aside"))
			return err == nil && len(kept) == 1
		})
		eventually(t, "another history", func() bool { _, err := wholeHistory(r, r.State().Index); return err == nil })
	})
}

// A deposed leader's log keeps its uncommitted entries after it has installed a snapshot.
func TestGapIsNotFilledFromSupersededLog(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.open("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.run(r)
		c.awaitReady(r)
		register(t, r, "w1")
		snapshot := r.fsm.Committed()
		for _, agrees := range []bool{true, false} {
			r.archiver.onRestore(snapshot)
			if list, err := r.archiver.fetchMissing(t.Context(), 0, snapshot.Index); err != nil || (len(list) > 0) != agrees {
				t.Errorf("got %d entries and %v from a log whose agreement with the snapshot is %t", len(list), err, agrees)
			}
			snapshot.Term++
		}
	})
}

// The archived form of the entry that changes the masks cannot be derived from the Raft log.
func TestGapIsFilledFromLogUntilMasksChange(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.open("lb1") // waits for its peers, so its log stays empty
		c.run(r)
		for i, command := range []fsm.Command{{Op: fsm.OpTick}, {Op: fsm.OpSchema, Version: 6}} {
			data, err := fsm.EncodeEntry(fsm.Entry{Schema: 5, Commands: []fsm.Command{command}})
			if err != nil {
				t.Fatal(err)
			}
			if err := r.store.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 1, Data: data}); err != nil {
				t.Fatal(err)
			}
		}
		for after, want := range map[uint64]int{0: 1, 1: 0} {
			if list, err := r.archiver.fetchMissing(t.Context(), after, 2); err != nil || len(list) != want {
				t.Errorf("after index %d: got %d entries and %v, want %d", after, len(list), err, want)
			}
		}
	})
}
