package control

import (
	"context"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func (c *Call) GetWorkerDrain(q *api.WorkerDrainRequest) (api.Drain, error) {
	return c.drainProgress(q.Route, &api.IntentRequest{Context: q.Context, Alias: q.Alias})
}

func (c *Call) GetApplicationDrain(q *api.ApplicationDrainRequest) (api.Drain, error) {
	return c.drainProgress("", &api.IntentRequest{Context: q.Context, Alias: q.Alias})
}

// drainProgress returns the progress of a drain. An empty worker name stands for all workers.
func (c *Call) drainProgress(worker string, q *api.IntentRequest) (api.Drain, error) {
	state := c.State()
	route := resolveRoute(state, worker)
	if err := resolveIntent(q, state, route, fsm.OpDrain); err != nil {
		return api.Drain{}, err
	}
	return c.drained(c.ctx, route, q), nil
}

// drained returns the remaining traffic of what q selects on a worker, or on all workers.
func (c *Call) drained(ctx context.Context, route fsm.JVMRoute, q *api.IntentRequest) api.Drain {
	d := c.Observer.Drained(ctx, route, q.Selector())
	if api.RoleRank[c.by.Role] < api.RoleRank[api.RoleDrain] { // the caller may not read the clients' addresses
		d.Clients = nil
	}
	return d
}
