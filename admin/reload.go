package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) reloadConfiguration(c *call, _ *endpoint.None) (api.ReloadResult, error) {
	result, err := s.cfg.Reload(c.request.Context())
	return result, localFailure("not reloaded", err)
}

func (s *Server) reopenLogs(c *call, _ *endpoint.None) (endpoint.None, error) {
	return endpoint.None{}, localFailure("not reopened", s.cfg.ReopenLogs(c.request.Context()))
}
