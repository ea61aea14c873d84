package control

import (
	"context"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// visibleTo returns d without the clients if the caller may not read their addresses.
func visibleTo(d api.Drain, c caller) api.Drain {
	if api.RoleRank[c.role] < api.RoleRank[api.RoleDrain] {
		d.Clients = nil
	}
	return d
}

func (s *Server) getWorkerDrain(c *call, q *api.WorkerDrainRequest) (api.Drain, error) {
	return s.drainProgress(c, q.Route, &api.IntentRequest{Context: q.Context, Alias: q.Alias})
}

func (s *Server) getApplicationDrain(c *call, q *api.ApplicationDrainRequest) (api.Drain, error) {
	return s.drainProgress(c, "", &api.IntentRequest{Context: q.Context, Alias: q.Alias})
}

// drainProgress returns the progress of a drain. An empty worker name stands for all workers.
func (s *Server) drainProgress(c *call, worker string, q *api.IntentRequest) (api.Drain, error) {
	state, err := c.latestState()
	if err != nil {
		return api.Drain{}, err
	}
	route := resolveRoute(state, worker)
	if err := resolveIntent(q, state, route, fsm.OpDrain); err != nil {
		return api.Drain{}, err
	}
	return visibleTo(s.drained(c.ctx, route, q), c.user), nil
}

// drained returns the remaining traffic of what q selects on a worker, or on all workers.
func (s *Server) drained(ctx context.Context, route fsm.JVMRoute, q *api.IntentRequest) api.Drain {
	return s.cfg.Operate.Drained(ctx, route, q.Selector())
}
