package server

import (
	"sync"
	"time"
)

// lately returns read with an answer that may be a second old. It is for those who ask thousands of times in
// a row.
func lately[T any](read func() T) func() T { return every(time.Second, read) }

// every is lately with another age.
func every[T any](age time.Duration, read func() T) func() T {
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
