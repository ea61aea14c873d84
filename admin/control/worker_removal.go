package control

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func (s *Server) removeWorker(c *call, q *api.RemoveWorkerRequest) (api.Dropped, error) {
	route := resolveRoute(c.state, q.Route)
	if err := checkWorker(c.state, route, false); err != nil {
		return api.Dropped{}, err
	}
	command := fsm.Command{Op: fsm.OpDrop, Route: route}
	impact := s.impactOf(c.state, command)
	if q.DryRun {
		return api.Dropped{Route: string(route), Unconfirmed: []string{}, Impact: impact, Unserved: s.unservedWithout(string(route), "", "")}, nil
	}
	index, err := c.propose(q.Reason, command)
	return api.Dropped{Index: index, Impact: impact, Route: string(route), Unconfirmed: c.unconfirmed(index)}, err
}
