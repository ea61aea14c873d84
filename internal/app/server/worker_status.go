package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/stateview"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// workerView describes the workers from the perspective of the whole cluster. A replica knows only
// its own reachability and traffic, and learns the rest from peer reports.
type workerView struct {
	replica  *raftnode.Replica
	proxy    *proxy.Proxy
	contexts *atomic.Pointer[contextCache]
}

// contextCache holds the context lists from the last call of workerView.list. Caching pays off
// because there can be thousands of contexts, open pages poll every second, and deployments are
// rare.
type contextCache map[contextCacheKey][]admin.Context

// contextCacheKey identifies the inputs of a worker's context list. States are immutable, so any
// change yields a different pointer to the first virtual host.
type contextCacheKey struct {
	first *fsm.VHost
	hold  fsm.HoldMode
}

// contextsOf returns the contexts of a worker, from the cache if possible. It also stores them in
// the "next" cache, which replaces this one.
func (c contextCache) contextsOf(n *fsm.Node, next contextCache) []admin.Context {
	if len(n.VHosts) == 0 {
		return []admin.Context{}
	}
	key := contextCacheKey{&n.VHosts[0], n.Hold.Mode}
	list, known := c[key]
	if !known {
		list = stateview.ContextsOf(n)
	}
	next[key] = list
	return list
}

// list implements GET /api/v1/workers.
func (w workerView) list() admin.Workers {
	return w.listFor(w.replica.State(), w.replica.Members(), time.Now())
}

// listFor is like list, with the given state and peer reports.
func (w workerView) listFor(a raftnode.Applied, members []raftnode.Member, now time.Time) admin.Workers {
	table := w.proxy.Table()
	out := admin.Workers{Index: a.Index, Workers: []admin.Worker{}, Away: awayIntents(a.State), Refused: refusedWorkers(a.State, members, now), Applications: stateview.ApplicationsOf(a.State),
		AnyHost: a.State.Settings().UseAlias == "false"}
	out.AwayWeights = stateview.AwayWeightsOf(a.State)
	out.Outages, out.Rollouts = stateview.OutagesOf(a.State), stateview.RolloutsOf(a.State)
	var last contextCache
	if p := w.contexts.Load(); p != nil {
		last = *p
	}
	next := make(contextCache, len(last))
	defer w.contexts.Store(&next)
	unhealthy := mergeHealth(members, now)
	served := newAvailability(table, w.clusterStatuses(table.Nodes(), members), unhealthy)
	out.Shortages, out.Unavailable = served.shortages(), served.describe(served.unserved())
	for _, n := range a.State.Nodes() {
		if n.Removed != 0 {
			continue
		}
		if routed := table.Node(string(n.Route)); routed != nil {
			n = routed.Record() // the routing table's record can be newer than the state while there is no leader
		}
		x := stateview.WorkerWith(table, n, unhealthy.annotate(n, last.contextsOf(n, next)), now)
		x.Reachable = w.reachableByReplica(n.Route, members)
		own := x.Status
		if x.Hold != nil {
			x.Why = table.Standing(n.Route, now.UnixMilli()).Reason
		}
		x.Status, x.Why = w.mergeStatus(n, members, x.Reachable, own, x.Why)
		x.Usable = x.Usable && x.Status == own // a changed status means that some replica cannot reach the worker
		out.Workers = append(out.Workers, x)
	}
	return out
}

// availability returns the current availability, given the reports of the members.
func (w workerView) availability(members []raftnode.Member) availability {
	table := w.proxy.Table()
	return newAvailability(table, w.clusterStatuses(table.Nodes(), members), mergeHealth(members, time.Now()))
}

// unservedWithout implements the preview of a drain; see availability.unservedWithout.
func (w workerView) unservedWithout(worker, path, alias string, others ...string) []string {
	return w.availability(w.replica.Members()).unservedWithout(fsm.JVMRoute(worker), fsm.Path(path), alias, others...)
}

// failedFor returns the workers that a rollout, or a drain that keeps some workers, must not count on.
func (w workerView) failedFor(c *fsm.Command) []fsm.JVMRoute {
	a := w.availability(w.replica.Members())
	if c.Rollout != nil {
		return a.failed(func(p fsm.Path) bool { return p == c.Rollout.Path }, false)
	}
	n := a.table.State().Node(c.Route)
	return a.failed(func(p fsm.Path) bool { return p == c.Context || c.Context == "" && n != nil && n.Context("", p) != nil }, true)
}

// readiness implements GET /api/v1/workers/{route}/ready.
func (w workerView) readiness(ctx context.Context, r fsm.JVMRoute, p fsm.Path, ifReleased bool) admin.Readiness {
	waiting, silent := w.replica.AskReady(ctx, raftnode.ReadinessQuery{Route: r, Context: p, IfReleased: ifReleased})
	return admin.Readiness{Route: string(r), Context: string(p), Ready: len(waiting) == 0, Waiting: waiting, Silent: append([]string{}, silent...)}
}

// awayIntents lists the drains and holds of workers that are not currently registered.
func awayIntents(s *fsm.State) (list []admin.Away) {
	for _, i := range workerIntents(s) {
		n := s.Node(fsm.JVMRoute(i.Route))
		if i.Domain, _ = s.Remembered(fsm.JVMRoute(i.Route)); n == nil || n.Removed != 0 {
			if n != nil {
				i.Domain = n.Config.Domain
			}
			list = append(list, i)
		}
	}
	return list
}

// workerIntents lists the drains and holds of individual workers and their contexts.
func workerIntents(s *fsm.State) (list []admin.Intent) {
	for _, i := range s.Intents() {
		if h := stateview.HoldOf(i.Hold); h != nil {
			list = append(list, admin.Intent{Route: string(i.Route), Hold: *h})
		}
		for _, c := range i.Contexts {
			if h := stateview.HoldOf(c.Hold); h != nil {
				list = append(list, admin.Intent{Route: string(i.Route), Context: string(c.Path), Hold: *h})
			}
		}
	}
	return list
}

// reachabilityTest returns a function that reports whether any replica can reach a worker.
func (w workerView) reachabilityTest() func(fsm.JVMRoute) bool {
	members := w.replica.Members()
	answers := map[fsm.JVMRoute]bool{} // cache the results, because a restore asks repeatedly and needs consistent ones
	return func(r fsm.JVMRoute) bool {
		lives, asked := answers[r]
		if !asked {
			for _, reached := range w.reachableByReplica(r, members) {
				lives = lives || reached
			}
			answers[r] = lives
		}
		return lives
	}
}

// managerInfo returns the runtime information about a worker for the manager page.
func (w workerView) managerInfo(n *fsm.Node, members []raftnode.Member) admin.Seen {
	if routed := w.proxy.Table().Node(string(n.Route)); routed != nil {
		n = routed.Record() // the routing table's record can be newer than the state while there is no leader
	}
	status, why := w.statusAndReason(n, members)
	here, _ := w.proxy.Reachable(n.Route)
	c := w.proxy.Counters(n.Route)
	return admin.Seen{
		Node:        n,
		OK:          here && n.Load >= 0,
		Status:      status,
		Why:         why,
		Elected:     int64(c.Elected),
		Read:        int64(c.Read),
		Transferred: int64(c.Transferred),
		Connected:   int64(c.Connected),
	}
}

// statusAndReason returns the cluster-wide status of a worker and the reason for it.
func (w workerView) statusAndReason(n *fsm.Node, members []raftnode.Member) (status, why string) {
	s := w.clusterStatus(n, members)
	return s.status, s.why
}

// clusterStatuses returns the clusterStatus of each node.
func (w workerView) clusterStatuses(nodes []*route.Node, members []raftnode.Member) []workerStatus {
	list := make([]workerStatus, len(nodes))
	for i, n := range nodes {
		list[i] = w.clusterStatus(n.Record(), members)
	}
	return list
}

// clusterStatus returns the status of a worker as seen by all replicas together.
func (w workerView) clusterStatus(n *fsm.Node, members []raftnode.Member) workerStatus {
	here := w.proxy.Table().Standing(n.Route, time.Now().UnixMilli())
	reachable := w.reachableByReplica(n.Route, members)
	status, why := w.mergeStatus(n, members, reachable, here.Status, here.Reason)
	s := workerStatus{node: n, status: status, why: why, since: time.UnixMilli(n.Modified)}
	s.usable = n.Hold.Mode == fsm.HoldNone && (status == route.StatusSuspect || status == here.Status && here.Usable)
	switch status {
	case route.StatusHeld, route.StatusDraining:
		s.since = time.UnixMilli(n.Hold.Since)
	case route.StatusSuspect, statusUnreachable:
		if longest, _ := unreachableFor(n.Route, members); longest > 0 {
			s.since = time.Now().Add(-longest)
		}
	}
	for _, m := range members {
		if ok, known := reachable[m.Name]; status == route.StatusSuspect && known && !ok && m.Report.Ready && len(m.Report.Addresses.Traffic) > 0 {
			s.cutOff = append(s.cutOff, m.Name)
		}
	}
	return s
}

// candidateUpdater returns a function that replaces the local status of a candidate worker in a
// routing explanation with its cluster-wide status, as shown by workerView.list.
func (w workerView) candidateUpdater() func(*route.Candidate) {
	members, table := w.replica.Members(), w.proxy.Table()
	return func(c *route.Candidate) {
		if n := table.Node(c.Route); n != nil {
			c.Status, c.Why = w.mergeStatus(n.Record(), members, w.reachableByReplica(fsm.JVMRoute(c.Route), members), c.Status, c.Reason)
		}
	}
}

// reachableByReplica reports for each replica, by name, whether it can reach a worker. Unresponsive
// replicas are omitted.
func (w workerView) reachableByReplica(r fsm.JVMRoute, members []raftnode.Member) map[string]bool {
	by := map[string]bool{}
	var unchecked []string
	for _, m := range members {
		switch {
		case m.Self:
			if !w.proxy.Checked(r) {
				unchecked = append(unchecked, m.Name)
			}
			// The caller's state can be older or newer than the routing table. A worker that the table
			// lacks was removed or added a moment ago, so its reachability is unknown.
			if ok, err := w.proxy.Reachable(r); !errors.Is(err, proxy.ErrNotRegistered) {
				by[m.Name] = ok
			}
		case m.Reachable:
			by[m.Name] = !m.Report.IsUnreachable(r)
			if m.Report.IsUnchecked(r) {
				unchecked = append(unchecked, m.Name)
			}
		}
	}
	return dropUnchecked(by, unchecked)
}

// dropUnchecked removes the replicas that have not health-checked the worker yet, if any other
// replica cannot reach the worker. Their reports are unreliable, because a replica that has just
// started assumes that all workers are reachable.
func dropUnchecked(reachable map[string]bool, unchecked []string) map[string]bool {
	if slices.Contains(slices.Collect(maps.Values(reachable)), false) {
		maps.DeleteFunc(reachable, func(name string, yes bool) bool { return yes && slices.Contains(unchecked, name) })
	}
	return reachable
}

// statusUnreachable is the status of a worker that no replica can reach.
const statusUnreachable = "unreachable"

// mergeStatus combines a worker's local status and reason with the reachability that all replicas
// report.
func (w workerView) mergeStatus(n *fsm.Node, members []raftnode.Member, reachable map[string]bool, status, why string) (string, string) {
	if since := w.proxy.SilentSince(n.Route); status == route.StatusSlow && !since.IsZero() {
		why = fmt.Sprintf("accepts connections, but has not responded for %s; it keeps its sessions, and new sessions prefer other workers", textfmt.Duration(time.Since(since)))
	}
	var yes, no []string
	for name, ok := range reachable {
		if ok {
			yes = append(yes, name)
		} else {
			no = append(no, name)
		}
	}
	if n.Hold.Mode != fsm.HoldNone && (status == route.StatusDraining || status == route.StatusHeld) { // the hold applies to the entire worker, not to one context
		why += "; " + describeDrain(n, members, drainSessions(w.proxy.Table(), n.Route, "", members))
	}
	switch {
	case len(no) == 0 || status == "new" || status == "down":
		return status, why
	case status == route.StatusHeld:
		if len(yes) == 0 { // a held worker can also be down
			why += ", and no replica can connect" + describeOutage(n.Route, members)
		}
		return status, why
	case len(yes) == 0:
		_, err := w.proxy.Reachable(n.Route)
		var wrong *health.AnswerError
		switch {
		case errors.As(err, &wrong):
			why = wrong.Error()
		case err != nil:
			why = "no replica can connect" + describeOutage(n.Route, members) + " (" + health.Cause(err) + ")"
		default:
			why = "no replica can connect" + describeOutage(n.Route, members)
		}
		if source := n.Source; source != "" && !n.Config.Fixed && !sameHost(source, n.Config.Host) {
			why += fmt.Sprintf(". It registered from %s with the address %s: correct the connector address on the worker", hostOf(source), n.Config.Host)
		}
		return statusUnreachable, why
	}
	slices.SortFunc(yes, textfmt.Natural)
	slices.SortFunc(no, textfmt.Natural)
	return route.StatusSuspect, fmt.Sprintf("%s cannot connect%s, %s can", strings.Join(no, ", "), describeOutage(n.Route, members), strings.Join(yes, ", "))
}

// describeDrain describes the remaining traffic from all replicas to a drained or held worker.
func describeDrain(n *fsm.Node, members []raftnode.Member, sessions *admin.DrainSessions) string {
	d := admin.Drain{Route: string(n.Route), Sessions: sessions}
	addDraining(&d, members, 0, 0)
	quiet := "no requests for " + textfmt.Duration(time.Duration(d.Idle)*time.Second)
	switch {
	case d.InFlight > 0 || n.Hold.Mode == fsm.HoldAll:
		return textfmt.Plural(d.InFlight, "request", "requests") + " in flight"
	case len(d.Unconfirmed) == 0 && d.Over(d.DefaultIdle()):
		return "empty, " + quiet
	case sessions != nil:
		return quiet + ", " + sessions.String()
	}
	return quiet
}

// hostOf strips the port, if any, from an address.
func hostOf(source string) string {
	if host, _, err := net.SplitHostPort(source); err == nil {
		return host
	}
	return source
}

// sameHost reports whether a worker registered from the address that it declared. It returns true
// if the comparison would need DNS.
func sameHost(source, host string) bool {
	given := net.ParseIP(strings.Trim(host, "[]"))
	from := net.ParseIP(hostOf(source))
	return given == nil || from == nil || given.Equal(from)
}
