package raftnode

import "sync"

// busyRoutes counts the commands under way for each worker. While a worker has one, the
// present state does not tell whether another command would change anything.
type busyRoutes struct {
	mu    sync.Mutex
	count map[string]int
}

func (b *busyRoutes) add(routes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.count == nil {
		b.count = make(map[string]int)
	}
	for _, r := range routes {
		b.count[r]++
	}
}

func (b *busyRoutes) done(routes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range routes {
		if b.count[r]--; b.count[r] <= 0 {
			delete(b.count, r)
		}
	}
}

// any reports whether a command is under way for one of routes.
func (b *busyRoutes) any(routes []string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range routes {
		if b.count[r] > 0 {
			return true
		}
	}
	return false
}
