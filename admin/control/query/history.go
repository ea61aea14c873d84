package query

import (
	"context"
	"iter"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/eventlog"
)

// History implements GET /api/v1/history.
func (s *Service) History(q api.HistoryQuery) (api.History, error) {
	return s.EventLog.History(s.Replica.State(), q)
}

// Events implements GET /api/v1/events. An event with the index 0 signals that the stream has caught up.
func (s *Service) Events(ctx context.Context, since api.Since) (iter.Seq[api.Event], error) {
	return s.EventLog.Stream(ctx, since, s.Replica.State().Index)
}

// stateAt returns the state at a log index or time. The "field" argument is the name of the query
// parameter to use in errors.
func (s *Service) stateAt(field, moment string) (*eventlog.HistoricalState, error) {
	return s.EventLog.StateAt(s.Replica.State(), field, moment)
}

// Moment converts an index or a time, which can be relative, to an absolute Moment.
func (s *Service) Moment(moment string) (api.Moment, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return api.Moment{}, err
	}
	return t.Moment, nil
}

// HistoryStart returns the oldest point in the history, or nil if nothing before it is missing.
func (s *Service) HistoryStart() *api.Moment { return s.EventLog.HistoryStart() }
