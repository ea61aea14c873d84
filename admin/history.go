package admin

import "github.com/quorate/quorate/admin/api"

func (s *Server) getHistory(_ *call, q *api.HistoryQuery) (api.History, error) {
	history, err := s.cfg.History(*q)
	return history, historyError(err)
}

func (s *Server) getChanges(c *call, q *api.ChangesRequest) (api.Changes, error) {
	if q.From == "" {
		return api.Changes{}, api.InvalidField("from", "query parameter from is required: the point in time to compare with")
	}
	changes, err := s.cfg.Changes(q.From, q.To, q.Loads, c.disclosure())
	return changes, historyError(err)
}

// currentOrHistorical returns a handler that responds with the result of now(), or with the result
// of then(at) if the request has a point in time.
func currentOrHistorical[T any](now func() T, then func(moment string) (T, error)) handler[api.AtRequest, T] {
	return func(_ *call, q *api.AtRequest) (result T, err error) {
		if q.At == "" {
			return now(), nil
		}
		result, err = then(q.At)
		return result, historyError(err)
	}
}
