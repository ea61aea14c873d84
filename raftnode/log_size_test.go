package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/fsm"
)

func TestLargeEntriesAreCompactedAndStayInTheHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect = 1 })
		r := c.start("lb1", func(c *Config) { c.Join = nil })
		c.awaitReady(r)
		const pages, pageSize = 6, 50_000
		const fitting = trailingExcess / (pages * pageSize)
		for change := range fitting + 3 {
			rule := fsm.Rule{}
			for i := range pages {
				rule.ErrorPages = append(rule.ErrorPages, fsm.ErrorPage{Status: 500 + i, Text: strings.Repeat("x", pageSize+change)})
			}
			settings := *r.State().State.Settings()
			settings.Rules = []fsm.Rule{rule}
			mustPropose(t, r, r.FromSystem(fsm.Command{Op: fsm.OpSettings, Settings: &settings}))
			if change >= fitting {
				time.Sleep(2 * snapshotInterval)
			}
		}
		if first, last := r.store.Range(); last-first+1 != fitting {
			t.Errorf("the log has entries %d to %d, want %d entries", first, last, fitting)
		}
		lastLarge := r.State().Index
		register(t, r, "w1")
		time.Sleep(2 * snapshotInterval)
		if saved := r.fsm.saved.Load(); saved != lastLarge {
			t.Errorf("the snapshot is at index %d, want %d", saved, lastLarge)
		}
		equalHistories(t, []*testReplica{r, c.start("lb2")})
	})
}

func TestSnapshotIsDueWhenTheEntriesOutweighTheLastOne(t *testing.T) {
	for _, c := range []struct {
		excess, snapshot int
		want             bool
	}{
		{snapshotExcess - 1, 10, false},
		{snapshotExcess, 10, true},
		{2*snapshotExcess - 1, 2 * snapshotExcess, false},
		{2 * snapshotExcess, 2 * snapshotExcess, true},
	} {
		store := raft.NewInmemSnapshotStore()
		sink, err := store.Create(1, 1, 1, raft.Configuration{}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		sink.Write(make([]byte, c.snapshot))
		if got := isSnapshotDue(int64(c.excess), store); got != c.want {
			t.Errorf("after %d bytes, with a snapshot of %d: got %t", c.excess, c.snapshot, got)
		}
	}
}

func TestCompactionWaitsForDiskSpaceAndReportsItsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		r := c.start("lb1")
		c.awaitReady(r)
		register(t, r, "w1")
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if err := r.compactLog(canceled); fmt.Sprint(err) != "sync the archive: context canceled" {
			t.Errorf("without the archive: %v", err)
		}
		c.stop(r)
		if err := r.compactLog(canceled); !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("without Raft: %v", err)
		}

		logged := len(r.logs.all())
		for full, want := range map[*time.Time]int64{nil: 0, new(time.Now()): snapshotExcess} {
			r.ballast.FullSince.Store(full)
			r.fsm.excess.Store(snapshotExcess)
			ctx, cancel := context.WithTimeout(t.Context(), snapshotInterval*3/2)
			r.limitLogSize(ctx)
			cancel()
			if got := r.fsm.excess.Load(); got != want {
				t.Errorf("full=%t: %d bytes are left to compact, want %d", full != nil, got, want)
			}
		}
		if got := strings.Join(r.logs.all()[logged:], "\n"); strings.Contains(got, "compaction failed") {
			t.Errorf("a shutdown has caused a warning: %s", got)
		}
	})
}

func TestFailedCompactionIsRetriedAfterADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		r := c.start("lb1")
		c.awaitReady(r)
		register(t, r, "w1")
		// A file in the place of the directory makes snapshots fail.
		dir := filepath.Join(r.cfg.Dir, "raft", "snapshots")
		if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		wantAfterDelay := func(failures int, excess int64) {
			t.Helper()
			time.Sleep(compactionRetryDelay)
			got := strings.Count(strings.Join(r.logs.all(), "\n"), "compaction failed")
			if left := r.fsm.excess.Load(); got != failures || left != excess {
				t.Fatalf("%d failures and %d bytes left, want %d and %d", got, left, failures, excess)
			}
		}
		r.fsm.excess.Store(snapshotExcess)
		wantAfterDelay(1, snapshotExcess)
		wantAfterDelay(2, snapshotExcess)
		if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
			t.Fatal(err)
		}
		wantAfterDelay(2, 0)
	})
}
