package route

import (
	"math"

	"github.com/cespare/xxhash/v2"
)

// With client_hash, a request without a session's route goes to the worker with the highest rendezvous hash of the
// client's address. The result depends only on the replicated state and on which workers are available, so all replicas
// agree, and the loss of a worker moves only its own clients.

// hashesAddress reports whether the client's address selects the worker for f.
func (e *selection) hashesAddress(f *Request) bool {
	if !e.table.hasApplications || !f.Client.IsValid() || e.hashesSession() {
		return false
	}
	for i := range e.hostGroups {
		if p := &e.hostGroups[i]; e.filter.admits(p) {
			return p.anyContext().Application().HashesClient
		}
	}
	return false
}

func (f *Request) addressHash() uint64 {
	address := f.Client.As16()
	return xxhash.Sum64(address[:])
}

// addressScore is like weightedRendezvousScore, but also weighs the load factor of a static worker. The load factor
// that a worker reports changes every few seconds, and would move clients each time.
func addressScore(address uint64, c *candidate) uint64 {
	load := 100
	if record := c.node.Record(); record.Config.Fixed && record.Load > 0 {
		load = record.Load
	}
	return math.Float64bits(exponentialDraw(address, c) / float64(load*c.node.positiveWeight()))
}
