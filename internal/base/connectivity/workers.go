package connectivity

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// reaches reports whether the replica is known to reach a worker for its clients.
func (r Replica) reaches(worker fsm.JVMRoute) bool {
	_, unreachable := slices.BinarySearch(r.Unreachable, worker)
	_, unchecked := slices.BinarySearch(r.Unchecked, worker)
	return r.Responds && !r.Witness && !unreachable && !unchecked
}

// isReached reports whether any replica is known to reach a worker.
func (p Picture) isReached(worker fsm.JVMRoute) bool {
	return slices.ContainsFunc(p, func(r Replica) bool { return r.reaches(worker) })
}
