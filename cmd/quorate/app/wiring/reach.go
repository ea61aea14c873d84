package wiring

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// WorkersWorthAMove returns the unreachable workers for whose sake a floating IP address can move to a
// replica that reaches them. The reachable function returns the result of a worker's health checks.
//
// It omits a worker that this replica holds back after a restart, because a replica that has missed
// the restart would use it too early. The result is empty while this replica serves a
// provisional worker, which the others may not know.
func WorkersWorthAMove(t *route.Table, reachable func(fsm.JVMRoute) (bool, error)) (workers []fsm.JVMRoute) {
	for _, n := range t.Nodes() {
		if !n.Suspect() && t.IsProvisional(n) {
			return nil
		}
		if !n.Suspect() || t.IsProvisional(n) {
			continue
		}
		isReachable, err := reachable(fsm.JVMRoute(n.Route))
		if !isReachable && !errors.Is(err, health.ErrAwaitingStatus) {
			workers = append(workers, fsm.JVMRoute(n.Route))
		}
	}
	return workers
}

// ProvisionalWorkers returns the workers that only the replica with the table t routes to.
func ProvisionalWorkers(t *route.Table) (workers []fsm.JVMRoute) {
	if t.LocalState() == t.State() {
		return nil
	}
	for _, n := range t.NodesThat(t.IsProvisional) {
		workers = append(workers, fsm.JVMRoute(n.Route))
	}
	return workers
}

// LacksWorkersOf reports whether another replica gives sessions to a provisional worker. A replica that
// took over its traffic would move those sessions.
func LacksWorkersOf(peers []raftnode.Member) bool {
	return slices.ContainsFunc(peers, func(m raftnode.Member) bool {
		r := &m.Report
		isServing := m.Reachable && r.Ready && len(r.Addresses.Traffic) > 0
		return isServing && slices.ContainsFunc(r.Provisional, func(worker fsm.JVMRoute) bool { return !r.IsUnreachable(worker) })
	})
}
