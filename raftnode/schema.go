package raftnode

import (
	"context"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// noteFormation records the newest schema version of the binary that formed the cluster. A new cluster starts
// at version 1, and moves to that version automatically. The field can be empty in a stored log.
func (r *Replica) noteFormation(e fsm.Entry) {
	if len(e.Commands) > 0 && e.Commands[0].Op == fsm.OpForm {
		r.formedWith.Store(uint32(e.Commands[0].Version))
	}
}

// schemaRaise returns the command that raises s to the newest schema version that every member supports, but an
// existing cluster only to fsm.AutomaticSchema. There is none while a member does not support that version, or is
// unreachable or stopping and may come back without support for it.
func (r *Replica) schemaRaise(s *fsm.State, now time.Time) (cmd fsm.Command, isDue bool) {
	version := fsm.AutomaticSchema
	if s.ClusterID() == "" {
		version = fsm.SchemaVersion
	} else if s.Schema() == 1 {
		version = min(max(version, uint16(r.formedWith.Load())), fsm.SchemaVersion)
	}
	for _, m := range r.servers() {
		if string(m.ID) == r.id {
			continue
		}
		c, _ := r.peers.snapshotOf(string(m.ID))
		if !c.isReachable(now) || c.report.Stopping || c.report.Schema < fsm.AutomaticSchema {
			return cmd, false
		}
		version = min(version, c.report.Schema)
	}
	if version <= s.Schema() {
		return cmd, false
	}
	cmd = r.systemCommand(fsm.OpSchema)
	cmd.Version = version
	if s.Schema() < 2 { // a stored log of that version lacks some settings
		own := fsm.DefaultSettings()
		if r.cfg.Settings != nil {
			own = *r.cfg.Settings
		}
		cmd.Settings = new(s.Settings().Raised(&own))
	}
	return cmd, true
}

// raiseSchema proposes the command of schemaRaise, if there is one.
func (l *leadership) raiseSchema(now time.Time) {
	cmd, isDue := l.r.schemaRaise(l.committedState(), now)
	if !isDue {
		return
	}
	if _, _, err := l.propose(l.ctx, cmd, false); err != nil && l.ctx.Err() == nil {
		l.r.log.Debug("failed to upgrade the log schema", "error", err)
	}
}

// raiseSchemaThroughLeader proposes the raise to a leader that runs the previous release, and would not make it
// by itself. It returns once the state has fsm.AutomaticSchema.
func (r *Replica) raiseSchemaThroughLeader(ctx context.Context) {
	for range syncutil.Every(ctx, 200*time.Millisecond) {
		s := r.fsm.Committed().State
		if s.Schema() >= fsm.AutomaticSchema {
			return
		}
		leader, err := r.remoteLeader()
		if err != nil || s.ClusterID() == "" {
			continue
		}
		peer, _ := r.peers.snapshotOf(leader.id)
		cmd, isDue := r.schemaRaise(s, time.Now())
		if !isDue || peer.report.Schema != fsm.AutomaticSchema {
			continue
		}
		if _, _, err := r.Propose(ctx, cmd); err != nil && ctx.Err() == nil {
			r.log.Debug("failed to upgrade the log schema", "error", err)
		}
	}
}
