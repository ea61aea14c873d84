package raftnode

import (
	"slices"
	"sync"
)

// pendingRoutes counts the in-flight commands of each worker. While a worker has one, the current
// state cannot be used to decide whether its next command is a no-op.
type pendingRoutes struct {
	mu    sync.Mutex
	count map[string]int
}

func (b *pendingRoutes) add(routes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count == nil {
		b.count = make(map[string]int)
	}
	for _, r := range routes {
		b.count[r]++
	}
}

func (b *pendingRoutes) remove(routes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range routes {
		b.count[r]--
		if b.count[r] <= 0 {
			delete(b.count, r)
		}
	}
}

// containsAny reports whether any of routes has a command in flight.
func (b *pendingRoutes) containsAny(routes []string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(routes, func(r string) bool { return b.count[r] > 0 })
}
