package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// ErrNotFinalized means that the state of an existing cluster has a schema version below fsm.MinSchema.
var ErrNotFinalized = errors.New("the upgrade to 0.9.0 is not finalized")

// NotFinalizedError returns ErrNotFinalized for a state, with the ways out.
func NotFinalizedError(s *fsm.State) error {
	return fmt.Errorf("%w: this replica's state has log schema %d, but this version needs %d. "+
		"Run 0.9.0 on all replicas, and then `quorate upgrade finalize`, which first checks the routing. "+
		"Or stop all replicas, and start them once with `quorate serve --finalize`, which does not. "+
		"If the cluster was finalized while this replica was stopped, start only this replica with --finalize",
		ErrNotFinalized, s.Schema(), fsm.MinSchema)
}

// formationVersion returns the newest schema version of the binary that has formed the cluster with e, or 0.
// The field can be empty in a stored log.
func formationVersion(e fsm.Entry) uint16 {
	if len(e.Commands) > 0 && e.Commands[0].Op == fsm.OpForm {
		return e.Commands[0].Version
	}
	return 0
}

// noteFormation records a result of formationVersion.
func (r *Replica) noteFormation(version uint16) {
	if version != 0 {
		r.formedWith.Store(uint32(version))
	}
}

// initialSchema returns the schema version to which a new cluster moves by itself, because its log starts
// at version 1. It returns 0 if s is the state of an existing cluster.
func (r *Replica) initialSchema(s *fsm.State) uint16 {
	formedWith := uint16(r.formedWith.Load())
	switch {
	case s.ClusterID() == "":
		return fsm.SchemaVersion
	case s.Schema() == 1 && formedWith >= fsm.MinSchema:
		return min(formedWith, fsm.SchemaVersion)
	}
	return 0
}

// checkFinalized returns an error if s is too old to serve with, and this replica may not raise it.
func (r *Replica) checkFinalized(s *fsm.State) error {
	mayRaise := r.cfg.Finalize && !r.dataDir.ReadOnly
	if s.Schema() >= fsm.MinSchema || r.initialSchema(s) != 0 || mayRaise {
		return nil
	}
	if r.dataDir.ReadOnly {
		return fmt.Errorf("%w. Either way, first make %s writable", NotFinalizedError(s), r.cfg.Dir)
	}
	return NotFinalizedError(s)
}

// checkClusterFinalized repeats checkFinalized once the replica has caught up, and stops the replica if it fails.
// The boot state does not tell if the data directory was empty, or if the raise in its log was never committed.
func (r *Replica) checkClusterFinalized(ctx context.Context) {
	for range syncutil.Every(ctx, 100*time.Millisecond) {
		if r.cfg.Finalize || r.fsm.Committed().State.Schema() >= fsm.MinSchema {
			return
		}
		s, err := r.Read(ctx)
		if err != nil {
			continue
		}
		if err := r.checkFinalized(s); err != nil {
			r.fail(err)
			return
		}
	}
}

// schemaRaise returns the command that raises a new cluster to the newest schema version that every member
// supports. It raises an existing cluster only with Config.Finalize, only to fsm.MinSchema, and only if no member
// runs an earlier release, whose operator may not have agreed. There is no command while a member is unreachable or
// stopping, because it may come back with another release.
func (r *Replica) schemaRaise(s *fsm.State, now time.Time) (cmd fsm.Command, isDue bool) {
	version, required := r.initialSchema(s), fsm.MinSchema
	if version == 0 && r.cfg.Finalize {
		version, required = fsm.MinSchema, fsm.SchemaVersion
	}
	for _, m := range r.servers() {
		if string(m.ID) == r.id {
			continue
		}
		c, _ := r.peers.snapshotOf(string(m.ID))
		if !c.isReachable(now) || c.report.Stopping || c.report.Schema < required {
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
	if err := l.propose(cmd); err != nil && l.ctx.Err() == nil {
		l.r.log.Debug("failed to upgrade the log schema", "error", err)
	}
}
