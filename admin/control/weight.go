package control

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func (s *Server) setWorkerWeight(c *call, q *api.WeightRequest) (api.WeightResult, error) {
	route, percent := resolveRoute(c.state, q.Route), *q.Percent
	command := fsm.SetWeight(route, percent)
	if err := checkWorker(c.state, route, percent == fsm.DefaultWeight); err != nil {
		return api.WeightResult{}, err
	}
	index, err := c.propose(q.Reason, command)
	return api.WeightResult{Index: index, Route: string(route), Percent: percent, Unconfirmed: c.unconfirmed(index)}, err
}
