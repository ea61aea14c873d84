package wiring

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"golang.org/x/sync/errgroup"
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

// AllRespond reports whether every worker passes a health check now. The last periodic check can precede
// a partition by several seconds, so it does not show on which side a worker is.
func AllRespond(ctx context.Context, workers []fsm.JVMRoute, check func(context.Context, fsm.JVMRoute) error) bool {
	const timeout, maxParallel = 2 * time.Second, 32
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var checks errgroup.Group
	checks.SetLimit(maxParallel)
	for _, r := range workers {
		checks.Go(func() error { return check(ctx, r) })
	}
	return checks.Wait() == nil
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
