package syncutil

import (
	"sync"
	"time"
)

// CacheFor wraps a function so that its result is cached for the given time. The returned function is safe for
// concurrent use.
func CacheFor[T any](age time.Duration, read func() T) func() T {
	return CacheWhile(age, func() bool { return true }, read)
}

// CacheWhile is like CacheFor, but also discards the result when the version changes.
func CacheWhile[T any, V comparable](age time.Duration, version func() V, read func() T) func() T {
	var mu sync.Mutex
	var last T
	var lastVersion V
	var at time.Time
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		now := version()
		if at.IsZero() || time.Since(at) > age || now != lastVersion {
			last = read()
			lastVersion = now
			at = time.Now()
		}
		return last
	}
}
