package syncutil

import (
	"sync"
	"time"
)

// cachePerSecond wraps a function so that its result is cached for one second. The returned
// function is safe for concurrent use.
func cachePerSecond[T any](read func() T) func() T { return cacheFor(time.Second, read) }

// cacheFor is like cachePerSecond, with the given maximum age.
func cacheFor[T any](age time.Duration, read func() T) func() T {
	var mu sync.Mutex
	var last T
	var at time.Time
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		if at.IsZero() || time.Since(at) > age {
			last, at = read(), time.Now()
		}
		return last
	}
}
