package admin

import (
	"cmp"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
)

// The handlers in this file pass a request to Config.Queries.

func (s *Server) getStatus(_ *call, q *api.AtRequest) (api.Status, error) {
	if q.At == "" {
		return s.cfg.Queries.Status(), nil
	}
	return fromHistory(s.cfg.Queries.StatusAt(q.At))
}

func (s *Server) listWorkers(_ *call, q *api.AtRequest) (api.Workers, error) {
	if q.At == "" {
		return s.cfg.Queries.Workers(), nil
	}
	return fromHistory(s.cfg.Queries.WorkersAt(q.At))
}

// fromHistory returns the result of a query that reads the history.
func fromHistory[T any](result T, err error) (T, error) { return result, api.HistoryError(err) }

func (s *Server) listHosts(*call, *endpoint.None) (api.Hosts, error) {
	return s.cfg.Queries.Hosts(), nil
}

func (s *Server) getTraffic(c *call, _ *endpoint.None) (api.TrafficHistory, error) {
	return s.cfg.Queries.Traffic(c.request.Context()), nil
}

func (s *Server) explainRouting(c *call, q *api.WhyRequest) (api.Why, error) {
	q.Disclosure = c.user.Disclosure()
	return fromHistory(s.cfg.Queries.Why(*q))
}

func (s *Server) getHistory(_ *call, q *api.HistoryQuery) (api.History, error) {
	return fromHistory(s.cfg.Queries.History(*q))
}

func (s *Server) getChanges(c *call, q *api.ChangesRequest) (api.Changes, error) {
	if q.From == "" {
		return api.Changes{}, api.InvalidField("from", "query parameter from is required: the point in time to compare with")
	}
	return fromHistory(s.cfg.Queries.Changes(q.From, q.To, q.Loads, c.user.Disclosure()))
}

func (s *Server) getSettings(c *call, q *api.AtRequest) (api.SharedKeys, error) {
	return fromHistory(s.cfg.Queries.Settings(q.At, c.user.Disclosure()))
}

func (s *Server) getSettingsHistory(c *call, q *api.SettingsHistoryRequest) (api.SettingsHistory, error) {
	const defaultLimit = 20
	return s.cfg.Queries.SettingsHistory(cmp.Or(q.Limit, defaultLimit), q.Diff, c.user.Disclosure()), nil
}

func (s *Server) searchRequests(c *call, _ *api.RequestSearch) (requestlog.Result, error) {
	result, err := s.cfg.Queries.Requests(c.request.Context(), c.request.URL.Query()) // each replica parses the query itself
	return result, api.UnavailableAs("requests not readable", err)
}

func (s *Server) getRequest(c *call, q *api.RequestLookup) (api.RequestReport, error) {
	report, err := s.cfg.Queries.Request(c.request.Context(), q.ID)
	if err == nil && report.Request == nil {
		missing := endpoint.Errorf(endpoint.NotFound, "no replica has a request with the ID %s", q.ID)
		missing.Notes = report.Notes
		return report, missing
	}
	return report, api.UnavailableAs("requests not readable", err)
}
