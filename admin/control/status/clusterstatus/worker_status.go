package clusterstatus

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// availabilityIn applies what the replicas have observed to a routing table, which is w.Table or the
// preview of a change.
func (w View) availabilityIn(t *route.Table) availability {
	unhealthy := mergeHealth(w.Members, w.Now)
	return newAvailability(t, w.clusterStatuses(t, unhealthy), unhealthy)
}

// FailedFor returns the workers that a rollout, or a drain that keeps some workers, must not count on.
func (w View) FailedFor(c *fsm.Command) []fsm.JVMRoute {
	if r := c.Rollout; r != nil {
		// Only the command that starts a rollout has its host name.
		if running := w.Table.State().RolloutByID(r.Path, r.ID); running != nil {
			r = running
		}
		return w.FailedByApplication()(r.Path, r.ContextOn)
	}
	return w.availabilityIn(w.Table).unfitSubstitutes(withdrawalOf(c))
}

// A WorkerLister lists some workers of the application at a path. Several sites can have that path on one
// worker, so contextOn returns the application's context on a worker, or nil.
type WorkerLister = func(path fsm.Path, contextOn func(*fsm.Node) *fsm.Context) []fsm.JVMRoute

// FailedByApplication returns a function that lists the workers on which an application has failed or awaits
// its first health check. It omits what the replicated state shows.
func (w View) FailedByApplication() WorkerLister {
	return w.listerOf(func(_ fsm.JVMRoute, o across) bool {
		return o.all.Observed().HasFailed() || o.all.Has(eligibility.Unchecked)
	})
}

// UnprovenByApplication is like FailedByApplication, but lists all workers on which an application is not
// known to work. A doubt counts as soon as one replica that reaches the worker has it.
func (w View) UnprovenByApplication() WorkerLister {
	return w.listerOf(func(r fsm.JVMRoute, o across) bool {
		doubts := o.all | o.some.AssumingReachable()
		return !doubts.Observed().Works() || w.Probes[r].Unchecked
	})
}

func (w View) listerOf(isListed func(fsm.JVMRoute, across) bool) WorkerLister {
	workers := w.clusterStatuses(w.Table, mergeHealth(w.Members, w.Now))
	return func(_ fsm.Path, contextOn func(*fsm.Node) *fsm.Context) (list []fsm.JVMRoute) {
		for _, s := range workers {
			c := contextOn(s.node)
			if c != nil && isListed(s.node.Route, s.obstacles(stateview.VHostOf(s.node, c), c)) {
				list = append(list, s.node.Route)
			}
		}
		slices.Sort(list)
		return list
	}
}

// IsReachable reports whether any replica can reach a worker.
func (w View) IsReachable(r fsm.JVMRoute) bool { return anyReaches(w.reachableByReplica(r)) }

func anyReaches(byReplica map[string]bool) bool {
	for _, reaches := range byReplica {
		if reaches {
			return true
		}
	}
	return false
}

// clusterStatuses returns the clusterStatus of each worker in a routing table.
func (w View) clusterStatuses(t *route.Table, unhealthy clusterHealth) []workerStatus {
	nodes := t.Nodes()
	list := make([]workerStatus, len(nodes))
	for i, n := range nodes {
		list[i] = w.clusterStatus(t.State(), n.Record(), unhealthy)
	}
	return list
}

// clusterStatus returns the status of a worker as seen by all replicas together.
func (w View) clusterStatus(state *fsm.State, n *fsm.Node, unhealthy clusterHealth) workerStatus {
	here := w.localStanding(n.Route)
	reachable := w.reachableByReplica(n.Route)
	status, why := w.mergeStatus(n, reachable, here.Status, here.Reason)
	s := workerStatus{node: n, status: status, why: why, since: time.UnixMilli(n.Modified), reachable: reachable}
	s.isAwaited = w.isAwaited(n.Route)
	switch status {
	case route.StatusHeld, route.StatusDraining:
		s.since = time.UnixMilli(n.Hold.Since)
	case route.StatusSuspect, statusUnreachable:
		if longest, _ := unreachableFor(n.Route, w.Members); longest > 0 {
			s.since = w.Now.Add(-longest)
		}
	}
	for _, m := range w.Members {
		reaches, known := reachable[m.Name]
		servesClients := m.Report.Ready && len(m.Report.Addresses.Traffic) > 0
		cannotReach := known && !reaches
		if status == route.StatusSuspect && cannotReach && servesClients {
			s.cutOff = append(s.cutOff, m.Name)
		}
	}
	s.obstacles = w.obstaclesOn(state, &s, unhealthy[n.Route])
	return s
}

// UpdateCandidate replaces the local status of a candidate worker in a routing explanation with its
// cluster-wide status, as shown by Workers.
func (w View) UpdateCandidate(c *route.Candidate) {
	n := w.Table.Record(fsm.JVMRoute(c.Route))
	if n == nil {
		return
	}
	if c.Status == route.StatusSuspect {
		here := w.localStanding(n.Route) // differs on a witness
		c.Status, c.Reason = here.Status, here.Reason
	}
	c.Status, c.Why = w.mergeStatus(n, w.reachableByReplica(n.Route), c.Status, c.Reason)
}

// reachableByReplica reports for each replica, by name, whether it can reach a worker. Unresponsive
// replicas and witnesses are omitted, and so are the other replicas for a provisional worker.
func (w View) reachableByReplica(r fsm.JVMRoute) map[string]bool {
	by := map[string]bool{}
	var unchecked []string
	isProvisional := w.isProvisional(r)
	for i := range w.Members {
		m := &w.Members[i]
		switch {
		case isIgnored(m, w.Members):
		case m.Self:
			probe := w.probeOf(r)
			if probe.Unchecked {
				unchecked = append(unchecked, m.Name)
			}
			if !probe.Unknown {
				by[m.Name] = !probe.Unreachable
			}
		case m.Reachable && !isProvisional:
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
func (w View) mergeStatus(n *fsm.Node, reachable map[string]bool, status, why string) (string, string) {
	if since := w.probeOf(n.Route).SilentSince; status == route.StatusSlow && !since.IsZero() {
		why = fmt.Sprintf("accepts connections, but has not responded for %s; it keeps its sessions, and new sessions prefer other workers", textfmt.Duration(w.Now.Sub(since)))
	}
	var yes, no []string
	for name, ok := range reachable {
		if ok {
			yes = append(yes, name)
		} else {
			no = append(no, name)
		}
	}
	isOutOfService := status == route.StatusDraining || status == route.StatusHeld
	if isOutOfService && n.Hold.Mode != fsm.HoldNone { // the hold applies to the entire worker, not to one context
		why += "; " + describeDrain(n, w.Members, w.Table)
	}
	switch {
	case len(no) == 0 || status == "new" || status == "down":
		return status, why
	case status == route.StatusHeld:
		if len(yes) == 0 { // a held worker can also be down
			why += ", and " + w.describeNoConnection(n.Route, nil)
		}
		return status, why
	case len(yes) == 0:
		if since := w.probeOf(n.Route).SilentSince; !since.IsZero() {
			return statusUnreachable, "accepts connections, but has not responded for " + textfmt.Duration(w.Now.Sub(since))
		}
		err := w.probeOf(n.Route).Err
		if wrong, ok := errors.AsType[*health.AnswerError](err); ok {
			why = wrong.Error()
		} else {
			why = w.describeNoConnection(n.Route, err)
		}
		if source := n.Source; !n.Config.Fixed && !w.isAwaited(n.Route) && !sameHost(source, n.Config.Host) {
			why += fmt.Sprintf(". It registered from %s with the address %s: correct the connector address on the worker", hostOf(source), n.Config.Host)
		}
		return statusUnreachable, why
	}
	slices.SortFunc(yes, textfmt.Natural)
	slices.SortFunc(no, textfmt.Natural)
	if w.isAwaited(n.Route) {
		return route.StatusSuspect, "in service only on " + strings.Join(yes, ", ") + ": it " + w.probeOf(n.Route).Err.Error()
	}
	return route.StatusSuspect, fmt.Sprintf("%s cannot connect%s, %s can", strings.Join(no, ", "), describeOutage(n.Route, w.Members), strings.Join(yes, ", "))
}

// isAwaited reports whether this replica reaches a worker's address, but waits for its STATUS or
// for the end of its boot.
func (w View) isAwaited(r fsm.JVMRoute) bool {
	return errors.Is(w.probeOf(r).Err, health.ErrAwaitingStatus)
}

// describeNoConnection describes a worker that no responding replica can reach. The error is that of
// this replica's health check, and can be nil.
func (w View) describeNoConnection(r fsm.JVMRoute, err error) string {
	details := describeOutage(r, w.Members)
	if err != nil {
		details += " (" + health.Cause(err) + ")"
	}
	unasked := w.unasked()
	if len(unasked) == 0 {
		return "no replica can connect" + details
	}
	return "no responding replica can connect" + details + "; " + strings.Join(unasked, ", ") + " could not be asked"
}

// unasked returns the names of the replicas that may reach a worker that no other replica reaches.
func (w View) unasked() []string { return raftnode.Connectivity(w.Members).Unasked() }

// hostOf strips the port, if any, from an address.
func hostOf(source string) string { return cmp.Or(hostport.Host(source), source) }

// sameHost reports whether a worker registered from the address that it declared. It returns true
// if the comparison would need DNS.
func sameHost(source, host string) bool {
	given := net.ParseIP(strings.Trim(host, "[]"))
	from := net.ParseIP(hostOf(source))
	return given == nil || from == nil || given.Equal(from)
}
