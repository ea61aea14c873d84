package proxy

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/hour"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
)

// A target is this replica's local state for one worker: its connections, health and counters. It
// lives as long as the worker's route.Node.
type target struct {
	node       *route.Node
	health     *health.Worker
	hour       *hour.Worker // the worker's response counters for the last hour
	retired    atomic.Bool  // the node has been removed from the table
	current    atomic.Pointer[upstream]
	mu         sync.Mutex   // held while the current upstream is replaced
	loopLogged atomic.Int64 // when a proxy loop was last logged, in Unix seconds

	saturation saturation

	// registered is the worker's registration time (fsm.Node.Since) as of the last host name
	// lookup. It is guarded by Proxy.mu.
	registered int64

	sent, received atomic.Int64  // bytes sent to and received from the worker
	responses      atomic.Uint64 // the number of responses included in the duration field
	duration       atomic.Int64  // total response time in nanoseconds
}

// eachPool calls the given function for each connection pool of t.
func (t *target) eachPool(do func(*pool.Pool)) {
	for u := t.current.Load(); u != nil; u = u.upgrades {
		do(u.pool)
	}
}

// retire closes the idle connections immediately, and the others when their exchanges complete.
func (t *target) retire() {
	t.retired.Store(true)
	t.health.Retire()
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.current.Load(); u != nil {
		u.close()
	}
}
