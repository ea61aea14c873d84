package server

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// isBelowMinSchema reports whether the replica has no state to route with until the log schema is raised.
func (s *Server) isBelowMinSchema() bool {
	return !s.hasState.Load() && s.replica.State().State.Schema() < fsm.MinSchema
}

// awaitMinSchema blocks while isBelowMinSchema is true.
func (s *Server) awaitMinSchema(ctx context.Context) error {
	for s.isBelowMinSchema() {
		if err := syncutil.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// archiveDelay is how long the archive of a running replica can lack an entry that it has applied.
const archiveDelay = 2 * time.Second

// checkPredecessorFinalized refuses a restart in place before the predecessor stops anything, if its state is
// too old. The predecessor has locked the Raft log, so this reads its archive. If that is unreadable,
// raftnode.Open refuses the state later, and the predecessor resumes.
func (s *Server) checkPredecessorFinalized(ctx context.Context) error {
	if s.options.Finalize {
		return nil
	}
	for began := time.Now(); ; {
		state, err := lastArchivedState(s.cfg.Replica.DataDir)
		switch {
		case err != nil || state.ClusterID() == "" || state.Schema() >= fsm.MinSchema:
			return nil
		case time.Since(began) > archiveDelay:
			return raftnode.NotFinalizedError(state)
		}
		if err := syncutil.Sleep(ctx, archiveDelay/10); err != nil {
			return err
		}
	}
}

func lastArchivedState(dataDir string) (*fsm.State, error) {
	r, err := archive.OpenReader(dataDir)
	if err != nil {
		return nil, err
	}
	state, _, err := r.StateAt(history.LastIndex(r))
	return state, err
}
