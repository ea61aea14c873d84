package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

// This file supports clusters whose replicas are started and stopped by an orchestrator, so that no
// operator is present to remove a member or to empty a data directory. Config.Permanent enables the
// behavior. A replica that is not listed there is transient: it cannot tell a restart from a
// scale-down, so it leaves the cluster at every graceful shutdown and joins with a new ID at the
// next start.

// leaveTimeout is how long a transient replica waits for the leader to remove it.
const leaveTimeout = 5 * time.Second

func (c *Config) isOrchestrated() bool { return len(c.Permanent) > 0 }

func (c *Config) isTransient(name string) bool {
	return c.isOrchestrated() && !slices.Contains(c.Permanent, name)
}

// MustRejoin reports whether this replica was removed and would rejoin with a new ID if it were
// restarted. Unlike IsRemoved, it ignores a ban that may be uncommitted.
func (r *Replica) MustRejoin() bool {
	if !r.cfg.isOrchestrated() || r.dataDir.ReadOnly {
		return false
	}
	return r.removed.Load() || r.fsm.Committed().State.Barred(r.id)
}

// leave runs at the end of a graceful shutdown. A transient replica asks the leader to remove it,
// and keeps voting until then. Any removed replica records its removal for the next start.
func (r *Replica) leave(ctx context.Context) error {
	if r.cfg.isTransient(r.cfg.Name) && r.ClusterID() != "" {
		ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
		defer cancel()
		r.leaving.Store(true)
		for !r.MustRejoin() {
			// The leader cannot remove itself. If all voters are leaving, the transfer succeeds once
			// a replacement has been promoted.
			_ = r.transferLeadership(ctx, "")
			r.Ask(ctx)
			if syncutil.Sleep(ctx, 50*time.Millisecond) != nil {
				return fmt.Errorf("no leader removed this replica within %s", leaveTimeout)
			}
		}
	}
	if !r.MustRejoin() {
		return nil
	}
	return r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
		is.Removed = true
		return nil
	})
}

// resetIfRemoved moves the log of a removed replica aside and gives the replica a new ID. This is
// safe because the removal is committed: no quorum depends on the old ID.
func (r *Replica) resetIfRemoved() error {
	was := r.dataDir.Identity()
	if !was.Removed || !r.cfg.isOrchestrated() || r.dataDir.ReadOnly {
		return nil
	}
	err := fsutil.MoveAside(filepath.Join(r.cfg.Dir, "raft"), filepath.Join(r.cfg.Dir, "removed", "raft"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the log is missing if an earlier attempt was interrupted
		return err
	}
	if err := r.renewID(); err != nil {
		return err
	}
	r.log.Info("rejoining with a new ID after removal", "id", r.id, "was", was.ID)
	return nil
}

// NotJoined returns the reason why a rolling restart must keep waiting for this replica, or "" if it
// can continue.
func (r *Replica) NotJoined(ctx context.Context) string {
	// A read proves that the leader has a quorum, and brings this replica's view of the membership
	// up to date.
	if _, err := r.Read(ctx); err != nil {
		return "no contact with a leader"
	}
	return whyNotJoined(r.Status())
}

func whyNotJoined(s Status) string {
	switch {
	case s.Voters > s.Wanted: // the replaced voter still counts towards the size of the quorum
		return fmt.Sprintf("a voter is being replaced or demoted (%d voters, %d wanted)", s.Voters, s.Wanted)
	case !s.Voter && s.LiveVoters < s.Wanted:
		return fmt.Sprintf("not a voter, and only %d of %d wanted voters are reachable", s.LiveVoters, s.Wanted)
	}
	return ""
}
