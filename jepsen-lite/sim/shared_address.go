package sim

import (
	"math/rand/v2"
	"slices"
	"sync"
)

// sharedHost is the host of a sharedAddress. It is not a name, which the replicas would look up in real DNS.
const sharedHost = "10.0.0.100"

// sharedAddress is one MCMP address for all replicas, such as a Kubernetes service, as one worker
// uses it. A connection stays with its replica, whether or not that replica has a quorum.
type sharedAddress struct {
	replicas []*Replica

	mu             sync.Mutex
	rng            *rand.Rand
	last, previous *Replica // the replicas of the two latest connections
}

// nextReplica chooses a running replica for a new connection. It avoids choosing the same one three
// times in a row, so that the checks can limit the time that a worker needs to find another.
func (a *sharedAddress) nextReplica() *Replica {
	a.mu.Lock()
	defer a.mu.Unlock()
	candidates := slices.DeleteFunc(slices.Clone(a.replicas), func(r *Replica) bool {
		return !r.Runs() || (r == a.last && r == a.previous)
	})
	if len(candidates) == 0 {
		candidates = a.replicas
	}
	a.previous, a.last = a.last, candidates[a.rng.IntN(len(candidates))]
	return a.last
}

// currentReplica returns the replica of the latest connection.
func (a *sharedAddress) currentReplica() *Replica {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}
