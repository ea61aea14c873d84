package admin

import "github.com/quorate/quorate/admin/api"

func (s *Server) explainRouting(c *call, q *api.WhyRequest) (api.Why, error) {
	q.Disclosure = c.disclosure()
	why, err := s.cfg.Why(*q)
	return why, historyError(err)
}
