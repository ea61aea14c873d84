package control

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func (c *Call) SetWorkerWeight(q *api.WeightRequest) (api.WeightResult, error) {
	route, percent := resolveRoute(c.state, q.Route), *q.Percent
	if err := checkWorker(c.state, route, percent == fsm.DefaultWeight); err != nil {
		return api.WeightResult{}, err
	}
	index, err := c.Commit(q.Reason, fsm.SetWeight(route, percent))
	return api.WeightResult{Index: index, Route: string(route), Percent: percent, Unconfirmed: c.Unconfirmed(index)}, err
}
