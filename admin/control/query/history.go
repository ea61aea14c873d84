package query

import (
	"context"
	"iter"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/eventlog"
)

// handleHistory implements GET /api/v1/history.
func (s *Server) handleHistory(q api.HistoryQuery) (api.History, error) {
	return s.eventLog.History(s.replica.State(), q)
}

// handleEvents implements GET /api/v1/events.
func (s *Server) handleEvents(ctx context.Context, since api.Since) (iter.Seq[api.Event], error) {
	return s.eventLog.Stream(ctx, since, s.replica.State().Index)
}

// stateAt returns the state at a log index or time. The "field" argument is the name of the query
// parameter to use in errors.
func (s *Server) stateAt(field, moment string) (*eventlog.HistoricalState, error) {
	return s.eventLog.StateAt(s.replica.State(), field, moment)
}

// resolveMoment converts an index or a time, which can be relative, to an absolute Moment.
func (s *Server) resolveMoment(moment string) (api.Moment, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return api.Moment{}, err
	}
	return t.Moment, nil
}
