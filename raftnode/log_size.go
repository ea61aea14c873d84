package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/syncutil"
)

// Raft limits its log by counting entries, but an entry that changes a shared setting contains all
// rules and error pages. These limits apply in addition, to the bytes that logstore.Excess counts.
const (
	snapshotExcess = 256 << 10 // between snapshots, which is what a restart must replay
	trailingExcess = 8 << 20   // in the whole log
)

// snapshotInterval is how long a snapshot that is due can wait. It is short, so that a replica in a
// crash loop takes snapshots too.
const snapshotInterval = 2 * time.Second

// compactionRetryDelay keeps a lasting fault from causing a snapshot and a warning at every interval.
const compactionRetryDelay = time.Minute

// limitLogSize compacts the log whenever large entries have accumulated. If ctx ends during a
// snapshot, it may not return until Raft has shut down.
func (r *Replica) limitLogSize(ctx context.Context) {
	for syncutil.Sleep(ctx, snapshotInterval) == nil {
		if !isSnapshotDue(r.fsm.excess.Load(), r.store.Snapshots) || r.ballast.FullSince.Load() != nil {
			continue
		}
		excess := r.fsm.excess.Swap(0)
		err := r.compactLog(ctx)
		if err != nil && ctx.Err() == nil {
			r.log.Warn("Raft log compaction failed", "error", err)
			r.fsm.excess.Add(excess)
			_ = syncutil.Sleep(ctx, compactionRetryDelay) // the loop's condition notices a shutdown
		}
	}
}

// isSnapshotDue reports whether the entries since the last snapshot justify another one. A snapshot must not
// be larger than they are, or the cost of each entry would grow with the state.
func isSnapshotDue(excess int64, store raft.SnapshotStore) bool {
	if excess < snapshotExcess {
		return false
	}
	snapshots, err := store.List()
	return err != nil || len(snapshots) == 0 || excess >= snapshots[0].Size
}

// compactLog takes a snapshot and trims the log. It keeps the entries that the archive lacks or could
// lose in a power failure, because the archive recovers them from the log.
func (r *Replica) compactLog(ctx context.Context) error {
	archived, syncErr := r.archiver.Sync(ctx)
	err := r.raft.Snapshot().Error()
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	if syncErr != nil {
		return fmt.Errorf("sync the archive: %w", syncErr)
	}
	return r.store.Trim(trailingExcess, archived)
}
