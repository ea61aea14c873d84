package clusterstatus

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/zones"
	"github.com/quorate/quorate/raftnode"
)

// ContextCache holds the context lists from the last call of View.Workers. Caching pays off
// because there can be thousands of contexts, open pages poll every second, and deployments are
// rare.
type ContextCache map[contextCacheKey][]api.Context

// contextCacheKey identifies the inputs of a worker's context list. States are immutable, so any
// change yields a different pointer to the first virtual host.
type contextCacheKey struct {
	first    *fsm.VHost
	hold     fsm.HoldMode
	settings *fsm.Settings
}

// contextsOf returns the contexts of a worker, from the cache if possible. It also stores them in
// the "next" cache, which replaces this one.
func (c ContextCache) contextsOf(s *fsm.State, n *fsm.Node, next ContextCache) []api.Context {
	if len(n.VHosts) == 0 {
		return []api.Context{}
	}
	key := contextCacheKey{&n.VHosts[0], n.Hold.Mode, s.Settings()}
	list, known := c[key]
	if !known {
		list = stateview.ContextsOf(s, n)
	}
	next[key] = list
	return list
}

// Workers returns the workers of a state for GET /api/v1/workers. It takes the cache from the previous
// call, which can be nil, and returns the one for the next.
func (w View) Workers(a raftnode.Applied, last ContextCache) (api.Workers, ContextCache) {
	table, now := w.Table, w.Now
	out := api.Workers{Index: a.Index, Workers: []api.Worker{}, Away: awayIntents(a.State), Refused: refusedWorkers(a.State, w.Members, now), Applications: stateview.ApplicationsOf(a.State),
		AnyHost: a.State.Settings().UseAlias == "false"}
	out.AwayWeights = stateview.AwayWeightsOf(a.State)
	out.Outages = stateview.OutagesOf(a.State)
	out.Rollouts = stateview.RolloutsOf(a.State)
	out.LiveVersions = stateview.LiveVersionsOf(a.State)
	next := make(ContextCache, len(last))
	served := w.availabilityIn(table)
	out.Shortages = served.shortages()
	out.Unavailable = served.describe(served.unserved())
	unasked := w.unasked()
	for _, n := range w.listedWorkers(a.State) {
		x := stateview.WorkerOf(table, n, served.unhealthy.annotate(n, last.contextsOf(a.State, n, next)), now)
		x.Provisional = w.isProvisional(n.Route)
		s := served.workers[n.Route]
		if s == nil || s.node != n { // the worker has just changed
			s = new(w.clusterStatus(a.State, n, served.unhealthy))
		}
		x.Reachable = s.reachable
		x.Status = s.status
		x.Why = s.why
		stateview.SetObstacles(&x, n, s.onAllReplicas)
		x.Awaited = s.isAwaited
		if len(unasked) > 0 && !anyReaches(s.reachable) {
			x.Unasked = unasked
		}
		out.Workers = append(out.Workers, x)
	}
	return out, next
}

// listedWorkers returns the workers that are registered in s, followed by the provisional ones.
func (w View) listedWorkers(s *fsm.State) (list []*fsm.Node) {
	for _, n := range s.Nodes() {
		hasLeftLocally := localstate.Live(w.Table.State(), n.Route) != nil && localstate.Live(w.Table.LocalState(), n.Route) == nil
		if n.Removed != 0 || hasLeftLocally {
			continue
		}
		if routed := w.Table.Node(string(n.Route)); routed != nil {
			n = routed.Record() // the routing table's record can be newer than the state while there is no leader
		}
		list = append(list, n)
	}
	for _, n := range w.Table.NodesThat(w.Table.IsProvisional) {
		if stored := s.Node(fsm.JVMRoute(n.Route)); stored == nil || stored.Removed != 0 {
			list = append(list, n.Record())
		}
	}
	return list
}

// isProvisional reports whether only this replica routes to a worker.
func (w View) isProvisional(r fsm.JVMRoute) bool {
	n := w.Table.Node(string(r))
	return n != nil && w.Table.IsProvisional(n)
}

// awayIntents lists the drains and holds of workers that are not currently registered.
func awayIntents(s *fsm.State) (list []api.Away) {
	zoneMap := zones.NewMap(s.Settings().Zones)
	for _, i := range workerIntents(s) {
		i.Zone = zoneMap.OfWorker(s.PlacementOf(fsm.JVMRoute(i.Route)))
		n := s.Node(fsm.JVMRoute(i.Route))
		i.Domain, _ = s.Remembered(fsm.JVMRoute(i.Route))
		if n == nil || n.Removed != 0 {
			if n != nil {
				i.Domain = n.Config.Domain
			}
			list = append(list, i)
		}
	}
	return list
}

// workerIntents lists the drains and holds of individual workers and their contexts.
func workerIntents(s *fsm.State) (list []api.Intent) {
	for _, i := range s.EffectiveIntents() {
		if h := stateview.HoldOf(i.Hold); h != nil {
			list = append(list, api.Intent{Route: string(i.Route), Hold: *h})
		}
		for _, c := range i.Contexts {
			if h := stateview.HoldOf(c.Hold); h != nil {
				intent := api.Intent{Route: string(i.Route), Context: string(c.Path), Hold: *h}
				if n := s.Node(i.Route); n != nil && len(appid.DeploymentsOf(n, c.Path)) > 1 {
					intent.Alias = c.Alias // a release without it would cover the worker's other sites
				}
				list = append(list, intent)
			}
		}
	}
	return list
}
