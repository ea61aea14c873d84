package admin

import "github.com/quorate/quorate/admin/api"

func (s *Server) getSettings(c *call, q *api.AtRequest) (api.SharedKeys, error) {
	keys, err := s.cfg.Settings(q.At, c.disclosure())
	return keys, historyError(err)
}
