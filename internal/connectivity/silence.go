package connectivity

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// isRunning reports whether r is in contact with any member.
func (p Picture) isRunning(r Replica) bool {
	return p.hasLink(r, func(l Link) bool { return l.Up })
}

// mayServeUnseen reports whether r does not respond, but may still be serving clients. That is ruled
// out only if no member is in contact with it, and its host refuses connections or runs its successor.
func (p Picture) mayServeUnseen(r Replica) bool {
	if r.Responds || r.Witness {
		return false
	}
	hasEnded := slices.ContainsFunc(p, func(other Replica) bool {
		return other.linkTo(r.ID).Refused || (other.Responds && other.Name == r.Name)
	})
	return !hasEnded || p.isRunning(r)
}

// Unasked returns the names of the replicas that may be serving clients, but whose view of the
// workers is missing.
func (p Picture) Unasked() (names []string) {
	for _, r := range p {
		if p.mayServeUnseen(r) {
			names = append(names, r.Name)
		}
	}
	return names
}

// Partitioned returns the names of the silent replicas for which there is evidence that they still
// use one of the workers: a member is in contact with the replica, or the worker is silent too.
func (p Picture) Partitioned(workers []fsm.JVMRoute) (names []string) {
	isSilent := func(worker fsm.JVMRoute) bool { return !p.isReached(worker) }
	for _, r := range p {
		if p.mayServeUnseen(r) && (p.isRunning(r) || slices.ContainsFunc(workers, isSilent)) {
			names = append(names, r.Name)
		}
	}
	return names
}

// LongestSilence returns the longest time for which a link to the member with the given ID has been down, or 0
// if one is up. Unlike SilentFor, it is not shortened by the restart of one replica.
func (p Picture) LongestSilence(id string) (longest time.Duration) {
	for _, r := range p {
		for _, l := range r.Links {
			if l.To != id {
				continue
			}
			if l.Up {
				return 0
			}
			longest = max(longest, l.age())
		}
	}
	return longest
}

// SilentFor returns how long no member has reached the member with the given ID, at most the limit.
func (p Picture) SilentFor(id string, limit time.Duration) time.Duration {
	for _, r := range p {
		for _, l := range r.Links {
			if l.To != id {
				continue
			}
			if l.Up {
				return 0
			}
			limit = min(limit, l.age())
		}
	}
	return limit
}
