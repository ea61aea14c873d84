package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/requestlog"
)

func (s *Server) searchRequests(c *call, _ *api.RequestSearch) (requestlog.Result, error) {
	result, err := s.cfg.Requests(c.request.Context(), c.request.URL.Query()) // each replica parses the query itself
	return result, unavailableAs("requests not readable", err)
}

func (s *Server) getRequest(c *call, q *api.RequestLookup) (api.RequestReport, error) {
	report, err := s.cfg.Request(c.request.Context(), q.ID)
	if err == nil && report.Request == nil {
		missing := endpoint.Errorf(endpoint.NotFound, "no replica has a request with the ID %s", q.ID)
		missing.Notes = report.Notes
		return report, missing
	}
	return report, unavailableAs("requests not readable", err)
}
