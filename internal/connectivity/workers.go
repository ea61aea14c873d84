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

// ReachingMore returns the names of the replicas that reach every worker that the member with the
// given ID may reach, and at least one of the wanted workers, which that member does not reach.
func (p Picture) ReachingMore(id string, wanted []fsm.JVMRoute) (names []string) {
	i := slices.IndexFunc(p, func(r Replica) bool { return r.ID == id })
	if i < 0 {
		return nil
	}
	missed := p[i].Unreachable
	isLoss := func(worker fsm.JVMRoute) bool {
		_, isMissed := slices.BinarySearch(missed, worker)
		return !isMissed
	}
	for _, r := range p {
		loses := slices.ContainsFunc(r.Unreachable, isLoss) || slices.ContainsFunc(r.Unchecked, isLoss)
		if !loses && slices.ContainsFunc(wanted, r.reaches) {
			names = append(names, r.Name)
		}
	}
	return names
}
