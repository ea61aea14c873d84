// Package stateview describes the workers, outages, rollouts, certificates and floating IP addresses of a state
// in the types of the admin API. The state can be the current one, or one from the history.
package stateview

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// WorkersOf lists the workers of a routing table in the format of GET /api/v1/workers. The "at"
// argument is the requested time, which can be later than the state's last change.
func WorkersOf(table *route.Table, index uint64, at time.Time) api.Workers {
	s := table.State()
	out := api.Workers{Index: index, Workers: []api.Worker{}, Applications: ApplicationsOf(s), AwayWeights: AwayWeightsOf(s)}
	out.Outages = OutagesOf(s)
	out.Rollouts = RolloutsOf(s)
	out.LiveVersions = LiveVersionsOf(s)
	out.Rolls = RollsOf(s)
	out.VacantHosts = VacantHostsOf(table)
	out.Shortages = ShortagesOf(s, func(n *fsm.Node) eligibility.Lookup { return table.ObstaclesOn(s, n) })
	for _, n := range s.LiveNodes() {
		w := WorkerOf(table, n, ContextsOf(s, n), at)
		w.Why = table.Standing(n.Route, at.UnixMilli()).Reason // use the reason without an in-flight count, which the archive does not record
		SetObstacles(&w, n, table.ObstaclesOn(s, n))
		out.Workers = append(out.Workers, w)
	}
	return out
}

// WorkerOf describes a worker using the status and the local counters in a routing table. It takes
// the result of ContextsOf, which it does not modify.
func WorkerOf(table *route.Table, n *fsm.Node, contexts []api.Context, now time.Time) api.Worker {
	w := api.Worker{
		Route:        string(n.Route),
		Balancer:     n.Config.Balancer,
		HasSites:     table.State().ServesSites(n),
		Domain:       n.Config.Domain,
		Zone:         table.Zones().OfWorker(n.Placement()),
		Type:         n.Config.Type,
		Host:         n.Config.Host,
		Port:         n.Config.Port,
		Load:         n.Load,
		Hold:         HoldOf(n.Hold),
		RegisteredAt: time.UnixMilli(n.Since).UTC(),
		ChangedAt:    time.UnixMilli(n.Modified).UTC(),
		Source:       n.Source,
		Reachable:    map[string]bool{},
		Fixed:        n.Config.Fixed,
	}
	if n.Config.Fixed {
		w.AffinityCookie = n.Config.Cookie
		w.SessionCookie = n.Config.Cookie
	}
	w.Weight = weightOf(table.State().Intent(n.Route))
	w.SlowStart = table.SlowStart(n.Route, now.UnixMilli())
	as := table.Standing(n.Route, now.UnixMilli())
	w.Status = as.Status
	w.Why = as.Why
	w.Usable = as.Usable
	if run := table.Node(string(n.Route)); run != nil {
		w.Elected = run.Elected()
	}
	w.Contexts = contexts
	if requests := table.InFlightOf(n.Route); requests != nil {
		w.Contexts = slices.Clone(contexts)
		i := 0
		for _, v := range n.VHosts {
			for k := range v.Contexts {
				w.Contexts[i].Requests = requests(v.ID, v.Contexts[k].Path)
				i++
			}
		}
	}
	w.Missing, w.Unrouted = MissingOf(n), unroutedOf(table.State(), n)
	return w
}

// SetObstacles records the obstacles of the contexts of n in w, and whether the worker is available. It
// copies w.Contexts before the first change, because that list can be cached.
func SetObstacles(w *api.Worker, n *fsm.Node, obstacles eligibility.Lookup) {
	w.Usable = obstacles.AnyAvailable(n)
	i, isCopied := 0, false
	for _, v := range n.VHosts {
		for k := range v.Contexts {
			if o := obstacles(&v, &v.Contexts[k]); o != 0 {
				if !isCopied {
					w.Contexts, isCopied = slices.Clone(w.Contexts), true
				}
				w.Contexts[i].Obstacles = o
			}
			i++
		}
	}
	first := slices.IndexFunc(w.Contexts, func(c api.Context) bool { return c.Effective == fsm.Enabled.String() })
	if !w.Usable && w.Status == route.StatusUp && first >= 0 {
		w.Why = w.Contexts[first].Obstacles.WhyNot(eligibility.Obstacles.IsAvailable)
		if h := w.Contexts[first].Health; h != nil && h.Standby {
			w.Why = "on standby until it passes its health check"
		}
	}
}

// ContextsOf lists the applications of a worker, without in-flight request counts.
func ContextsOf(s *fsm.State, n *fsm.Node) []api.Context {
	list := make([]api.Context, 0, n.ContextCount())
	sitePaths := appid.SitePathsOf(s)
	for _, v := range n.VHosts {
		some := min(len(v.Aliases), api.MostAliases)
		host := appid.MainHost(s, v.Aliases, n.Route, n.Config.Host)
		for i := range v.Contexts {
			c := &v.Contexts[i]
			list = append(list, api.Context{
				Aliases:   v.Aliases[:some],
				More:      len(v.Aliases) - some,
				Host:      host,
				Path:      string(c.Path),
				Status:    c.Status.String(),
				Hold:      HoldOf(c.Hold),
				NotLive:   c.NotLive != fsm.HoldNone,
				Effective: n.Effective(c).String(),
				SitePath:  string(sitePaths.Of(n.Config.Balancer, v.Aliases, c.Path)),
				Displaced: isDisplaced(s, n, v.Aliases, c.Path),
			})
		}
	}
	return list
}

// MissingOf lists a worker's rejected applications and aliases, grouped by the limit they exceed.
func MissingOf(n *fsm.Node) (list []api.Missing) {
	for _, m := range n.Missing {
		i := slices.IndexFunc(list, func(x api.Missing) bool { return x.Limit == m.Limit.String() })
		if i < 0 {
			i = len(list)
			list = append(list, api.Missing{Limit: m.Limit.String(), Since: time.UnixMilli(m.Since).UTC()})
		}
		list[i].Names = append(list[i].Names, m.Name())
	}
	return list
}

// HoldOfTarget returns the drain or hold of a worker, of its application, or of an application on all workers
// if the route is "". It returns nil if there is none.
func HoldOfTarget(s *fsm.State, r fsm.JVMRoute, id appid.ID) *api.Hold {
	i, n := s.EffectiveIntent(r), s.Node(r)
	var matches []fsm.ContextHold
	for _, c := range i.Contexts {
		canCompareSites := n != nil && id.Host != "" && c.Alias != ""
		isOfAnotherSite := canCompareSites && n.Context(c.Alias, id.Path) != n.Context(id.Host, id.Path)
		if c.Path == id.Path && !isOfAnotherSite {
			matches = append(matches, c)
		}
	}
	for _, h := range s.AppHolds() {
		coversHost := id.Host == "" || h.Alias == "" || h.Alias == id.Host
		if r == "" && h.Path == id.Path && coversHost {
			matches = append(matches, fsm.ContextHold{Alias: h.Alias, Path: h.Path, Hold: h.Hold})
		}
	}
	if matches == nil {
		return HoldOf(i.Hold)
	}
	// The drain of one site must not supply the idle time for that of all sites.
	at := slices.IndexFunc(matches, func(h fsm.ContextHold) bool { return h.Alias == id.Host })
	if at < 0 {
		at = len(matches) - 1
	}
	return HoldOf(matches[at].Hold)
}

// HoldOf converts a drain or hold to its API form. It returns nil if there is none.
func HoldOf(h fsm.Hold) *api.Hold {
	if h.Mode == fsm.HoldNone {
		return nil
	}
	return &api.Hold{Mode: h.Mode.String(), By: h.By, Reason: h.Reason, Since: time.UnixMilli(h.Since).UTC(),
		Idle: float64(h.Idle) / 1000, AllWorkers: h.All, ByRollout: h.IsByRollout()}
}

// weightOf returns the weight override of i in its API form, or nil if there is none.
func weightOf(i *fsm.Intent) *api.Weight {
	if i == nil || i.Weight == (fsm.Weight{}) {
		return nil
	}
	return &api.Weight{Percent: i.Weight.Percent, By: i.Weight.By, Reason: i.Weight.Reason, Since: time.UnixMilli(i.Weight.Since).UTC()}
}

// WeightsOf returns all weight overrides, by route.
func WeightsOf(s *fsm.State) map[string]*api.Weight {
	weights := map[string]*api.Weight{}
	for _, i := range s.Intents() {
		if w := weightOf(i); w != nil {
			weights[string(i.Route)] = w
		}
	}
	return weights
}

// AwayWeightsOf returns the weight overrides of the workers that are not registered, by route.
func AwayWeightsOf(s *fsm.State) map[string]*api.Weight {
	weights := WeightsOf(s)
	maps.DeleteFunc(weights, func(route string, _ *api.Weight) bool { return localstate.Live(s, fsm.JVMRoute(route)) != nil })
	return weights
}

// ApplicationsOf lists the applications that operators drain or hold on all workers.
func ApplicationsOf(s *fsm.State) (list []api.Intent) {
	for _, h := range s.AppHolds() {
		allNames := appid.ListedSiteOf(s, &h).IncludesHost(s, h.Alias)
		list = append(list, api.Intent{Context: string(h.Path), Alias: h.Alias, Hold: *HoldOf(h.Hold), OtherNames: h.OtherNames(), ListedNames: allNames})
	}
	return list
}

// VHostOf returns the virtual host of a context of n.
func VHostOf(n *fsm.Node, c *fsm.Context) *fsm.VHost {
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			if &n.VHosts[i].Contexts[k] == c {
				return &n.VHosts[i]
			}
		}
	}
	return nil
}
