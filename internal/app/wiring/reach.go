package wiring

import (
	"errors"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
)

// WorkersWorthAMove returns the unreachable workers for whose sake a floating IP address can move to a
// replica that reaches them. The reachable function returns the result of a worker's health checks.
//
// It omits a worker that this replica holds back after a restart, because a replica that receives no
// STATUS from the worker would use it too early. The result is empty while this replica serves a
// provisional worker, which the others may not know.
func WorkersWorthAMove(t *route.Table, reachable func(fsm.JVMRoute) (bool, error)) (workers []fsm.JVMRoute) {
	for _, n := range t.Nodes() {
		if !n.Suspect() && t.IsProvisional(n) {
			return nil
		}
		if !n.Suspect() || t.IsProvisional(n) {
			continue
		}
		_, err := reachable(fsm.JVMRoute(n.Route))
		if !errors.Is(err, health.ErrAwaitingStatus) {
			workers = append(workers, fsm.JVMRoute(n.Route))
		}
	}
	return workers
}
