package control

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// RemoveWorker removes a worker, which registers again if it is running.
func (c *Call) RemoveWorker(q *api.RemoveWorkerRequest) (api.Dropped, error) {
	route := resolveRoute(c.state, q.Route)
	if err := checkWorker(c.state, route, false); err != nil {
		return api.Dropped{}, err
	}
	command := fsm.Command{Op: fsm.OpDrop, Route: route, Reason: q.Reason}
	if !c.Observer.View().IsReachable(route) {
		command.MarkUnreachable() // removing a failed worker does not end the outage of its applications
	}
	change := c.plan(0, command)
	change.DryRun = q.DryRun
	out := api.Dropped{Route: string(route), Impact: change.Impact()} // first, because the view lacks a removed worker
	if q.DryRun {
		out.Unserved = c.UnservedWithout(string(route), "", "")
	}
	done, err := c.commit(change)
	out.Index = done.index
	out.Unconfirmed = c.Unconfirmed(done.index)
	return out, err
}
