package clusterstatus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// workerStatus is the status of a worker as seen by all replicas together.
type workerStatus struct {
	node   *fsm.Node
	status string
	cutOff []string // if the status is suspect, the replicas that are ready for clients but cannot reach the worker
	why    string
	since  time.Time // when the status last changed

	reachable map[string]bool                       // see reachableByReplica
	obstacles func(*fsm.VHost, *fsm.Context) across // of a context of node
	isAwaited bool                                  // see View.isAwaited
	vhosts    map[int]*fsm.VHost                    // those of node, by ID; recordOf fills it
}

// isUsable reports whether the worker is available for at least one application.
func (s *workerStatus) isUsable() bool {
	return eligibility.Lookup(s.onAllReplicas).AnyAvailable(s.node)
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

// An unservedApp is an application whose clients cannot start a session.
type unservedApp struct {
	route.Unserved
	replica string // set if the other replicas can serve the application
}

// unserved lists the applications that no replica serves, and then those that only some replicas
// serve. Health checks matter only for TCP, because any other unhealthy worker is used as a last resort.
func (a availability) unserved() (list []unservedApp) {
	replicas := map[string]bool{"": true}
	// Table.Unserved asks only about contexts that are in service. What keeps those from serving concerns
	// the whole worker, so one lookup for each worker is enough.
	serving := make(map[fsm.JVMRoute]*workerStatus, len(a.workers))
	for r, w := range a.workers {
		if eligibility.Lookup(w.onAllReplicas).Any(w.node, eligibility.Obstacles.CanServe) {
			serving[r] = w
		}
		for _, name := range w.cutOff {
			replicas[name] = true
		}
	}
	everywhere := map[string]bool{}
	for _, replica := range slices.Sorted(maps.Keys(replicas)) {
		for _, u := range a.table.Unserved(func(d route.Deployment) bool {
			w := serving[fsm.JVMRoute(d.Node.Route)]
			return w != nil && !slices.Contains(w.cutOff, replica)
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

// shortages lists the applications that have fewer available workers than their min_workers.
func (a availability) shortages() []api.Shortage {
	return stateview.ShortagesOf(a.table.State(), func(n *fsm.Node) eligibility.Lookup {
		if w := a.workers[n.Route]; w != nil {
			return w.onAllReplicas
		}
		return func(*fsm.VHost, *fsm.Context) eligibility.Obstacles { return eligibility.Down }
	})
}

// describe converts unserved applications to their API form. It omits the secondary ones.
func (a availability) describe(apps []unservedApp) (list []api.Unavailable) {
	for _, u := range apps {
		if u.Secondary {
			continue
		}
		x := api.Unavailable{Context: u.Path, Host: u.mainHost(a.table.State()), Hosts: u.Hosts, Partial: u.Partial || u.replica != "", Rule: u.Rule, Balancer: u.Balancer, Replica: u.replica, Workers: []string{}}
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
	case u.Site != nil:
		return "no worker of the balancer " + textfmt.Short(u.Site.Balancer) + " has an application for this site"
	case u.Outage != nil:
		return "its last worker, " + string(u.Outage.Worker) + ", " + u.Outage.Cause
	case u.MinWorkers > 0:
		return api.Shortage{MinWorkers: u.MinWorkers}.Why()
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
				seen[key] = true
				states = append(states, textfmt.Short(d.Node.Route)+" "+status)
			}
		}
	}
	slices.SortFunc(states, textfmt.Natural)
	return states, latest
}

const stateNotLive = "not live"

// stateOf returns the word for why one of the worker's contexts accepts no new sessions, and since when.
func (s *workerStatus) stateOf(d route.Deployment) (string, time.Time) {
	v, c := s.recordOf(d)
	if c == nil || !slices.Contains([]string{route.StatusUp, route.StatusStandby, route.StatusSlow, route.StatusSuspect}, s.status) {
		return s.status, s.since
	}
	switch o := s.onAllReplicas(v, c); {
	case o.Has(eligibility.Held):
		return route.StatusHeld, time.UnixMilli(max(c.Hold.Since, s.node.Hold.Since))
	case o.Has(eligibility.Drained):
		return route.StatusDraining, time.UnixMilli(max(c.Hold.Since, s.node.Hold.Since))
	case o.Has(eligibility.Stopped | eligibility.Disabled):
		return "has it " + strings.ToLower(c.Status.String()), s.since
	case s.status == route.StatusSuspect:
		return statusUnreachable, s.since
	case o.Has(eligibility.Barred):
		return "fails its health check", s.since
	case o.Has(eligibility.DeniesAll):
		return "denies all requests", s.since
	case c.NotLive != fsm.HoldNone:
		return stateNotLive, s.since
	case o.Has(eligibility.Withheld):
		return "withheld by a rollout", s.since
	}
	return "reserved by a rule", s.since
}
