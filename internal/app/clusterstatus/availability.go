package clusterstatus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// workerStatus is the status of a worker as seen by all replicas together.
type workerStatus struct {
	node   *fsm.Node
	status string
	usable bool     // at least one replica sends new sessions to the worker
	cutOff []string // if the status is suspect, the replicas that are ready for clients but cannot reach the worker
	why    string
	since  time.Time // when the status last changed
}

// availability combines a routing table with what all replicas know about its workers. The status,
// the worker list and the drain preview all derive from it which applications are served.
type availability struct {
	table     *route.Table
	workers   map[fsm.JVMRoute]*workerStatus
	unhealthy clusterHealth
}

func newAvailability(t *route.Table, workers []workerStatus, unhealthy clusterHealth) availability {
	a := availability{t, make(map[fsm.JVMRoute]*workerStatus, len(workers)), unhealthy}
	for i := range workers {
		a.workers[workers[i].node.Route] = &workers[i]
	}
	return a
}

func (a availability) isUsable(r fsm.JVMRoute) bool {
	return a.workers[r] != nil && a.workers[r].usable
}

// healthOf returns why a context is unhealthy, or nil.
func (a availability) healthOf(d route.Deployment) *mergedHealth {
	return a.unhealthy[fsm.JVMRoute(d.Node.Route)][vhostContext{d.VHost, d.Context.Path}]
}

// An unservedApp is an application whose clients cannot start a session.
type unservedApp struct {
	route.Unserved
	replica string // set if the other replicas can serve the application
}

// unserved lists the applications that no replica serves, and then those that only some replicas
// serve. Health checks do not matter, because an unhealthy worker is used if there is no other.
func (a availability) unserved() (list []unservedApp) {
	replicas := map[string]bool{"": true}
	for _, w := range a.workers {
		for _, name := range w.cutOff {
			replicas[name] = true
		}
	}
	everywhere := map[string]bool{}
	for _, replica := range slices.Sorted(maps.Keys(replicas)) {
		for _, u := range a.table.Unserved(func(d route.Deployment) bool {
			w := a.workers[fsm.JVMRoute(d.Node.Route)]
			return w != nil && w.usable && !slices.Contains(w.cutOff, replica)
		}) {
			key := u.Path + " " + u.Rule + " " + strings.Join(u.Hosts, " ")
			if replica == "" {
				everywhere[key] = true
			} else if everywhere[key] || u.Secondary {
				continue
			}
			list = append(list, unservedApp{u, replica})
		}
	}
	return list
}

// unservedWithout returns the paths of a worker's applications that would accept no new sessions if
// the worker were drained. A non-empty path or alias limits the drain, as in the command. The other
// workers count as drained too. An unhealthy worker does not replace a healthy one.
func (a availability) unservedWithout(worker fsm.JVMRoute, path fsm.Path, alias string, others ...string) (paths []string) {
	// Tables that derive from each other share their nodes, so the preview needs one of its own.
	drained, _ := fsm.Preview(a.table.State(), fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: worker, Context: path, Alias: alias})
	failsHere := map[fsm.Path]bool{}
	for at, h := range a.unhealthy[worker] {
		failsHere[at.path] = failsHere[at.path] || !h.Available
	}
	enabled := map[vhostContext]bool{}
	if n := drained.Node(worker); n != nil {
		for _, v := range n.VHosts {
			isTarget := alias == "" || slices.ContainsFunc(v.Aliases, func(name string) bool { return strings.EqualFold(name, alias) })
			for _, c := range v.Contexts {
				hasPath := path == "" || c.Path == path
				enabled[vhostContext{v.ID, c.Path}] = isTarget && hasPath && c.Status == fsm.Enabled
			}
		}
	}
	for _, u := range proxy.TableOf(drained).Unserved(func(d route.Deployment) bool {
		h := a.healthOf(d)
		isNoWorse := h == nil || h.Available || failsHere[d.Context.Path]
		return a.isUsable(fsm.JVMRoute(d.Node.Route)) && !slices.Contains(others, d.Node.Route) && isNoWorse
	}) {
		if !u.Secondary && !u.Misrouted && slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool {
			return d.Node.Route == string(worker) && enabled[vhostContext{d.VHost, d.Context.Path}]
		}) {
			paths = append(paths, u.Path)
		}
	}
	return slices.Compact(paths)
}

// failed lists the workers that no replica can use for one of the relevant deployments, for reasons
// that the replicated state does not show. If strict is set, it adds those that some replica avoids.
func (a availability) failed(isRelevant func(route.Deployment) bool, strict bool) (list []fsm.JVMRoute) {
	failed := map[fsm.JVMRoute]bool{}
	for r, w := range a.workers {
		isAvoided := strict && len(w.cutOff) > 0
		failed[r] = w.status == statusUnreachable || isAvoided
	}
	for d := range a.table.Deployments() {
		h := a.healthOf(d)
		isUnhealthy := false
		if h != nil && !h.AllFailing {
			isAvoided := strict && h.State != route.HealthOutlier
			failsEverywhere := h.State == route.HealthFailing && !h.Available
			isUnhealthy = isAvoided || failsEverywhere
		}
		if (isUnhealthy || d.Context.AwaitsCheck()) && isRelevant(d) {
			failed[fsm.JVMRoute(d.Node.Route)] = true
		}
	}
	maps.DeleteFunc(failed, func(_ fsm.JVMRoute, yes bool) bool { return !yes })
	return slices.Sorted(maps.Keys(failed))
}

// unproven lists the workers of an application that no health check has shown to work, and those in the
// result of failed. A failure counts as soon as one replica that reaches the worker has seen it.
func (a availability) unproven(isRelevant func(route.Deployment) bool, isUnchecked func(fsm.JVMRoute) bool) []fsm.JVMRoute {
	list := a.failed(isRelevant, false)
	for d := range a.table.Deployments() {
		r := fsm.JVMRoute(d.Node.Route)
		if a.workers[r] == nil || !isRelevant(d) {
			continue
		}
		reaches := func(replica string) bool { return !slices.Contains(a.workers[r].cutOff, replica) }
		local, reported := d.Context.Health(), a.healthOf(d)
		failsHere := local != nil && local.State == route.HealthFailing && !d.Node.Suspect()
		failsElsewhere := reported != nil && reported.State == route.HealthFailing && slices.ContainsFunc(reported.Replicas, reaches)
		if failsHere || failsElsewhere || isUnchecked(r) {
			list = append(list, r)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// shortages lists the applications that have fewer available workers than their min_workers.
func (a availability) shortages() []admin.Shortage {
	return stateview.ShortagesOf(a.table.State(), func(n *fsm.Node, vhost int, c *fsm.Context) bool {
		h := a.unhealthy[n.Route][vhostContext{vhost, c.Path}]
		getsTraffic := h == nil || h.Available || h.AllFailing
		return a.isUsable(n.Route) && getsTraffic
	})
}

// describe converts unserved applications to their API form. It omits the secondary ones.
func (a availability) describe(apps []unservedApp) (list []admin.Unavailable) {
	for _, u := range apps {
		if u.Secondary {
			continue
		}
		x := admin.Unavailable{Context: u.Path, Host: u.mainHost(), Hosts: u.Hosts, Partial: u.Partial || u.replica != "", Rule: u.Rule, Balancer: u.Balancer, Replica: u.replica, Workers: []string{}}
		for _, d := range u.Deployments {
			x.Workers = append(x.Workers, d.Node.Route)
		}
		if u.Outage != nil {
			x.Workers = append(x.Workers, string(u.Outage.Worker))
		}
		x.Why = a.cause(&u)
		if x.Why == "" {
			states, _ := a.workerStates([]unservedApp{u})
			x.Why = textfmt.Some(states, 3)
		}
		list = append(list, x)
	}
	return list
}

// cause explains why no context matches the requests of u, or returns "" if some do.
func (a availability) cause(u *unservedApp) string {
	switch {
	case u.Misrouted:
		lacks := "does not have it"
		if a.table.State().Balancer(u.Balancer) == nil {
			lacks = "has no workers"
		}
		return fmt.Sprintf("%s routes it to the balancer %s, which %s", u.Rule, textfmt.Short(u.Balancer), lacks)
	case u.Outage != nil:
		return "its last worker, " + string(u.Outage.Worker) + ", " + u.Outage.Cause
	case u.MinWorkers > 0:
		return admin.Shortage{MinWorkers: u.MinWorkers}.Why()
	}
	return ""
}

// workerStates describes why the contexts of the applications accept no new sessions, for example as
// "app-1 held". It also returns when the last of them changed.
func (a availability) workerStates(apps []unservedApp) (states []string, latest time.Time) {
	seen := map[[2]string]bool{}
	for _, u := range apps {
		for _, d := range u.Deployments {
			w := a.workers[fsm.JVMRoute(d.Node.Route)]
			if w == nil {
				continue
			}
			status, since := w.stateOf(d)
			if since.After(latest) {
				latest = since.UTC()
			}
			if key := [2]string{d.Node.Route, status}; !seen[key] {
				seen[key], states = true, append(states, textfmt.Short(d.Node.Route)+" "+status)
			}
		}
	}
	slices.SortFunc(states, textfmt.Natural)
	return states, latest
}

// stateOf returns the word for why one of the worker's contexts accepts no new sessions, and since when.
func (w *workerStatus) stateOf(d route.Deployment) (string, time.Time) {
	switch {
	case w.status == route.StatusSuspect && d.Enabled:
		return statusUnreachable, w.since
	case !slices.Contains([]string{route.StatusUp, route.StatusStandby, route.StatusSlow, route.StatusSuspect}, w.status):
		return w.status, w.since
	case d.Enabled && w.usable:
		return "reserved by a rule", w.since
	case d.Enabled:
		return "denies all requests", w.since
	}
	for _, v := range w.node.VHosts {
		at, found := slices.BinarySearchFunc(v.Contexts, d.Context.Path, func(c fsm.Context, p fsm.Path) int { return cmp.Compare(c.Path, p) })
		if v.ID != d.VHost || !found {
			continue
		}
		switch c := &v.Contexts[at]; c.Hold.Mode {
		case fsm.HoldAll:
			return route.StatusHeld, time.UnixMilli(c.Hold.Since)
		case fsm.HoldDrain:
			return route.StatusDraining, time.UnixMilli(c.Hold.Since)
		default:
			return "has it " + strings.ToLower(c.Status.String()), w.since
		}
	}
	return w.status, w.since
}
