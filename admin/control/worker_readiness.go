package control

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode"
)

// GetWorkerReadiness reports a worker that is not registered as not ready.
func (c *Call) GetWorkerReadiness(q *api.ReadinessRequest) (api.Readiness, error) {
	state := c.State()
	id, err := resolveApplication(state, q.Context, q.Alias)
	if err != nil {
		return api.Readiness{}, err
	}
	route := resolveRoute(state, q.Route)
	id = appid.ResolveOn(state, id, route)
	if id.Path == "" {
		id.Host = ""
	}
	waiting, silent := c.Raft.AskReady(c.request, raftnode.ReadinessQuery{Route: route, Context: id.Path, Host: id.Host, IfReleased: q.IfReleased})
	result := api.Readiness{Route: string(route), Context: string(id.Path), Ready: len(waiting) == 0, Waiting: waiting,
		Silent: append([]string{}, silent...), Losing: stateview.LosingVersionsOf(state, route)}
	mayProbe := !result.Ready && !q.IfReleased
	if mayProbe && hasOnlyContextHolds(state.Node(route)) {
		ctx, cancel := context.WithTimeout(c.request, probeTimeout)
		defer cancel()
		result.Responds = new(c.Prober.Responds(ctx, route))
	}
	return result, nil
}

// probeTimeout keeps a frozen worker from delaying the response until the client gives up.
const probeTimeout = 3 * time.Second

// hasOnlyContextHolds reports whether a worker, which can be nil, is released but has an application that
// is drained, held or not live.
func hasOnlyContextHolds(n *fsm.Node) bool {
	isHeld := func(c fsm.Context) bool { return max(c.Hold.Mode, c.NotLive) != fsm.HoldNone }
	hasHeld := func(v fsm.VHost) bool { return slices.ContainsFunc(v.Contexts, isHeld) }
	return n != nil && n.Hold.Mode == fsm.HoldNone && slices.ContainsFunc(n.VHosts, hasHeld)
}
