package route

import (
	"math"

	"github.com/cespare/xxhash/v2"
)

// Rendezvous hashing sends a session that fails over to the worker with the highest hash of the
// session and the worker's route. All replicas therefore select the same worker without
// coordination, and the failure of a worker moves only that worker's sessions.

// rendezvousKey returns the hash that identifies the session.
func (e *selection) rendezvousKey() uint64 {
	if e.byAddress || e.session.isOnlyRoute {
		return e.clientHash
	}
	return xxhash.Sum64String(e.session.base)
}

// rendezvousScore returns the score of c for a session. The highest hash has the lowest score.
func rendezvousScore(session uint64, c *candidate) uint64 {
	return math.MaxUint64 - mix(session, c.node.routeHash)
}

// mix combines the hashes of a session and a route, using the finalizer of MurmurHash3. All
// replicas must compute the same value, so never change it without a new schema version.
func mix(session, route uint64) uint64 {
	h := session ^ route*0x9e3779b97f4a7c15
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	h ^= h >> 33
	return h
}
