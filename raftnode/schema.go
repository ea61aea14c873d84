package raftnode

import (
	"time"

	"github.com/quorate/quorate/fsm"
)

// noteFormation records the newest schema version of the binary that formed the cluster. A new cluster starts
// at version 1, and moves to that version automatically. Older binaries leave the field empty.
func (r *Replica) noteFormation(e fsm.Entry) {
	if len(e.Commands) > 0 && e.Commands[0].Op == fsm.OpForm {
		r.formedWith.Store(uint32(e.Commands[0].Version))
	}
}

// AwaitsFinalization reports whether only an operator's command can raise the schema version of s.
func AwaitsFinalization(s *fsm.State) bool {
	return s.Schema() >= fsm.AutomaticSchema && s.Schema() < fsm.SchemaVersion
}

// raiseSchema upgrades the log to the newest schema version that every member supports, but that
// of an existing cluster at most to fsm.AutomaticSchema. It does
// nothing while a member is unreachable or stopping, because that member may come back with an
// older binary.
func (l *leadership) raiseSchema(now time.Time) {
	lowest := fsm.AutomaticSchema
	if s := l.committedState(); s.ClusterID() == "" {
		lowest = fsm.SchemaVersion
	} else if s.Schema() == 1 {
		lowest = min(max(lowest, uint16(l.r.formedWith.Load())), fsm.SchemaVersion)
	}
	for _, m := range l.r.servers() {
		if string(m.ID) == l.r.id {
			continue
		}
		c, _ := l.r.peers.snapshotOf(string(m.ID))
		if !c.isReachable(now) || c.report.Stopping || c.report.Schema == 0 {
			return
		}
		lowest = min(lowest, c.report.Schema)
	}
	if lowest <= l.r.fsm.Committed().State.Schema() {
		return
	}
	cmd := l.r.systemCommand(fsm.OpSchema)
	cmd.Version = lowest
	if s := l.committedState(); s.Schema() < 2 {
		own := fsm.DefaultSettings()
		if l.r.cfg.Settings != nil {
			own = *l.r.cfg.Settings
		}
		settings := s.Settings().Raised(&own)
		cmd.Settings = &settings
	}
	if _, _, err := l.propose(l.ctx, cmd, false); err != nil && l.ctx.Err() == nil {
		l.r.log.Debug("failed to upgrade the log schema", "error", err)
	}
}
