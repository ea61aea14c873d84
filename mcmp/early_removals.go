package mcmp

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/planted"
)

// After INFO, the mod_cluster client removes the contexts that are listed under its route but that it does
// not have, or the whole worker, and only then sends CONFIG. A duplicate at the holder's IP address could thus
// take over the route. These removals therefore wait for the next message, which follows at once.

// isEarlyRemoval reports whether a message is a REMOVE-APP between its sender's INFO and CONFIG.
func (x *sender) isEarlyRemoval(op fsm.Op) bool {
	return op == fsm.OpRemove && x.isRegistering() && !x.sentConfig
}

// mustPostpone reports whether c is an early removal whose IP address does not show who has sent it.
func (x *sender) mustPostpone(c fsm.Command) bool {
	if !x.isEarlyRemoval(c.Op) || planted.TrustedRoute.On() {
		return false
	}
	holder := localstate.Live(x.from.info, c.Route)
	return holder != nil && isAtSource(holder, c.Source) && len(x.from.postponed) <= len(x.contexts)
}

// finishPostponed is called at the end of a connection. Its removals apply, because the client sends its CONFIG on
// a new one, unless a duplicate at the same IP address has recently been refused.
func (s *Server) finishPostponed(ctx context.Context, from *conn) {
	if len(from.postponed) == 0 {
		return
	}
	c := from.postponed[0]
	if s.refusals.hasConflict(c.Source, c.Route) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReplyBudget)
	defer cancel()
	_ = s.applyPostponed(ctx, from, fsm.Command{}) // the connection is closed, so there is no response
}

// applyPostponed applies the removals of a connection, unless the next message is the CONFIG
// of a duplicate. That message is the zero value at the end of the connection.
func (s *Server) applyPostponed(ctx context.Context, from *conn, next fsm.Command) error {
	removals := from.postponed
	from.postponed = nil
	if next.Op == fsm.OpConfig {
		st := s.stateShownTo(from)
		holder := localstate.Live(st, next.Route)
		isOther := holder != nil && !localstate.SameInstance(holder, &fsm.Node{Config: *next.Config})
		if isOther && !slices.Contains(s.replaceableNodes(st, next), next.Route) {
			return duplicateRouteError(holder)
		}
	}
	for _, c := range removals {
		if err := s.checkPostponed(ctx, from.postponedBy, c); err != nil {
			return err
		}
		err := s.applyEarlyRemoval(ctx, from, c)
		if err != nil {
			return err
		}
	}
	return nil
}

// applyEarlyRemoval applies a postponed removal. The contexts of a removed worker normally linger
// for their sessions, unless they were stopped. A worker that has restarted has no sessions, and
// WildFly sends this removal while it boots, so the contexts of such a worker are stopped first.
func (s *Server) applyEarlyRemoval(ctx context.Context, from *conn, c fsm.Command) error {
	req := &request{worker: true, workerConn: from}
	if c.Whole && s.cfg.Restarted != nil && s.cfg.Restarted(c.Route) {
		stop := c
		stop.Op = fsm.OpStop
		rand.Read(stop.ID[:])
		_, err := s.handleApp(ctx, s.senderOf(stop, req), stop)
		if err != nil {
			return err
		}
	}
	_, err := s.handleApp(ctx, s.senderOf(c, req), c)
	return err
}

// stateShownTo returns the local copy if the INFO of a registration in progress came from it, and otherwise the
// stored state.
func (s *Server) stateShownTo(from *conn) *fsm.State {
	if from.info != nil && from.infoStale {
		return s.cfg.Local()
	}
	return s.cfg.State()
}
