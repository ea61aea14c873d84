package wiring

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// RecentExpiries remembers the workers that have expired and not returned, because the state soon forgets
// them, and a partitioned replica may still use them. It is safe for concurrent use.
type RecentExpiries struct {
	mu     sync.Mutex
	list   []expiry              // oldest first
	routes map[fsm.JVMRoute]bool // those in list, so that other registrations need not search it
}

type expiry struct {
	worker *fsm.Node // its last record
	at     time.Time
}

// maxRecentExpiries bounds the memory, because workers with generated names never return.
const maxRecentExpiries = 1000

// Record notes the expiries and registrations in the results of the entry that follows the state old.
func (r *RecentExpiries) Record(old *fsm.State, results []fsm.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.routes == nil {
		r.routes = map[fsm.JVMRoute]bool{}
	}
	for i := range results {
		for _, e := range results[i].Events {
			switch {
			case e.Op == fsm.EventConfig && r.routes[e.Route]:
				delete(r.routes, e.Route)
				r.list = slices.DeleteFunc(r.list, func(x expiry) bool { return x.worker.Route == e.Route })
			case e.Op == fsm.EventExpire:
				if n := old.Node(e.Route); n != nil {
					r.list = append(r.list, expiry{n, time.Now()})
					r.routes[e.Route] = true
				}
			}
		}
	}
	for len(r.list) > maxRecentExpiries {
		delete(r.routes, r.list[0].worker.Route)
		r.list = r.list[1:]
	}
}

// Within returns the last records of the workers that expired at most the given time ago.
func (r *RecentExpiries) Within(age time.Duration) (workers []*fsm.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.list {
		if time.Since(e.at) <= age {
			workers = append(workers, e.worker)
		}
	}
	return workers
}
