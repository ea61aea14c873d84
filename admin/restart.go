package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) restartReplica(c *call, q *api.RestartRequest) (api.Restart, error) {
	restart, err := s.cfg.Restart()
	if err == nil && q.Wait == "true" {
		if respond := c.detach(); respond != nil {
			s.cfg.AfterRestart(func(result api.Restart) { respond(result) })
		}
	}
	return restart, localFailure("not restarted", err)
}

func (s *Server) getRestart(*call, *endpoint.None) (api.Restart, error) {
	return s.cfg.LastRestart(), nil
}
