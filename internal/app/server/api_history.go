package server

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/eventlog"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/raftnode"
)

// handleHistory implements GET /api/v1/history.
func (s *Server) handleHistory(q admin.HistoryQuery) (admin.History, error) {
	return s.eventLog.History(s.replica.State(), q)
}

// handleEvents implements GET /api/v1/events.
func (s *Server) handleEvents(ctx context.Context, since admin.Since) (iter.Seq[admin.Event], error) {
	return s.eventLog.Stream(ctx, since, s.replica.State().Index)
}

// stateAt returns the state at a log index or time. The "field" argument is the name of the query
// parameter to use in errors.
func (s *Server) stateAt(field, moment string) (*eventlog.HistoricalState, error) {
	return s.eventLog.StateAt(s.replica.State(), field, moment)
}

// resolveMoment converts an index or a time, which can be relative, to an absolute Moment.
func (s *Server) resolveMoment(moment string) (admin.Moment, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return admin.Moment{}, err
	}
	return t.Moment, nil
}

// recordObservations passes this replica's current view to the event log. It is called every
// second.
func (s *Server) recordObservations(peers []raftnode.Member, unreachable []fsm.JVMRoute) {
	now := s.replica.Status()
	state := s.replica.State().State
	if now.AppliedIndex == 0 {
		return // no cluster yet
	}
	self := raftnode.Member{Self: true, Report: raftnode.Report{Moved: s.lastTransfer.Load()}}
	s.eventLog.Observe(&eventlog.View{
		At: time.Now(), Started: s.start, Version: s.options.Version, Index: now.AppliedIndex, Leader: now.LeaderName, Term: now.Term, LeaderSince: now.LeaderSince,
		Members:     append(slices.Clip(peers), self),
		Unreachable: unreachable,
		Unhealthy:   unhealthyContexts(s.proxy),
		Overloaded:  s.overloadedApplications(peers),
		Cause: func(r fsm.JVMRoute) string {
			_, err := s.proxy.Reachable(r)
			if err == nil {
				return ""
			}
			return health.CauseWithoutAddress(err)
		},
		Registered: func(r fsm.JVMRoute) bool {
			n := state.Node(r)
			return n != nil && n.Removed == 0
		},
		RegisteredAt: func(r fsm.JVMRoute) time.Time {
			if n := state.Node(r); n != nil {
				return time.UnixMilli(n.Since)
			}
			return time.Time{}
		},
	})
}
