package server

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// workerStatus is the status of a worker as seen by all replicas together.
type workerStatus struct {
	node   *fsm.Node
	status string
	usable bool // at least one replica sends new sessions to the worker
	why    string
	since  time.Time // when the status last changed
}

// appLocation identifies an application as clients address it.
type appLocation struct {
	balancer, alias string
	path            fsm.Path
}

// appOffer is an application that a worker has enabled.
type appOffer struct {
	worker    *workerStatus
	context   *fsm.Context
	locations []appLocation // one per alias; never empty
}

// acceptsNewSessions reports whether the worker's context c receives new sessions.
func (w *workerStatus) acceptsNewSessions(c *fsm.Context) bool {
	return w.usable && w.node.Effective(c) == fsm.EffEnabled
}

// collectOffers lists the applications that workers have enabled and that the "wanted" predicate
// accepts. Aliases are ignored unless byAlias is set.
func collectOffers(workers []workerStatus, byAlias bool, wanted func(*workerStatus, *fsm.Context) bool) (list []appOffer) {
	for i := range workers {
		w := &workers[i]
		if w.status == route.StatusNew {
			continue // the worker has not reported a load factor yet
		}
		for _, v := range w.node.VHosts {
			aliases := v.Aliases
			if !byAlias || len(aliases) == 0 {
				aliases = []string{""}
			}
			for k := range v.Contexts {
				c := &v.Contexts[k]
				// Skip applications that are held on all workers: they are unavailable on purpose.
				if c.Status != fsm.Enabled || c.Hold.All || !wanted(w, c) {
					continue
				}
				o := appOffer{worker: w, context: c}
				for _, alias := range aliases {
					o.locations = append(o.locations, appLocation{w.node.Config.Balancer, alias, c.Path})
				}
				list = append(list, o)
			}
		}
	}
	return list
}

// availabilityProblems reports the applications that workers have enabled but that cannot receive
// new sessions. It runs every second. Usually every worker is available, so it starts from the
// unavailable contexts and looks for alternatives only for those.
func availabilityProblems(workers []workerStatus, byAlias bool) []admin.Problem {
	all := collectOffers(workers, byAlias, func(w *workerStatus, c *fsm.Context) bool { return !w.acceptsNewSessions(c) })
	if len(all) == 0 {
		return nil
	}
	paths := map[fsm.Path]bool{}
	for _, o := range all {
		paths[o.context.Path] = true
	}
	served := map[appLocation]bool{}
	for _, o := range collectOffers(workers, byAlias, func(w *workerStatus, c *fsm.Context) bool { return paths[c.Path] && w.acceptsNewSessions(c) }) {
		for _, at := range o.locations {
			served[at] = true
		}
	}
	all = slices.DeleteFunc(all, func(o appOffer) bool {
		return slices.ContainsFunc(o.locations, func(at appLocation) bool { return served[at] })
	})
	if len(all) == 0 {
		return nil
	}
	dead := map[appLocation]bool{} // unavailable applications, each identified by its first alias
	for _, o := range all {
		dead[o.locations[0]] = true
	}
	sites := map[fsm.Path]int{} // number of locations per path
	for at := range served {
		sites[at.path]++
	}
	for at := range dead {
		sites[at.path]++
	}
	p := admin.Problem{Code: problem.NoUsableWorker}
	var names []string
	for _, at := range slices.SortedFunc(maps.Keys(dead), func(a, b appLocation) int {
		return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.alias, b.alias), cmp.Compare(a.balancer, b.balancer))
	}) {
		name := string(at.path)
		if sites[at.path] > 1 && at.alias != "" {
			name += " on " + at.alias
		}
		names = append(names, name)
		if p.Context == "" {
			p.Context, p.Alias = string(at.path), at.alias
		}
	}

	states := map[string]bool{} // for example "app-1 held"
	for _, o := range all {
		w, c := o.worker, o.context
		status, since := w.status, w.since
		if w.usable { // the worker is available, so the application itself must be drained or held
			status, since = route.StatusHeld, time.UnixMilli(c.Hold.Since)
			if c.Hold.Mode == fsm.HoldDrain {
				status = route.StatusDraining
			}
		}
		states[textfmt.Short(string(w.node.Route))+" "+status] = true
		if since.After(p.Since) {
			p.Since = since.UTC()
		}
	}
	p.Summary = "no available worker for " + textfmt.Some(names, 3)
	p.Detail = p.Summary + ": " + textfmt.Some(slices.SortedFunc(maps.Keys(states), textfmt.Natural), 3)
	return []admin.Problem{p}
}
