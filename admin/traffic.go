package admin

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) getTraffic(c *call, _ *endpoint.None) (api.TrafficHistory, error) {
	return s.cfg.Traffic(c.request.Context()), nil
}
