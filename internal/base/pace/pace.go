// Package pace keeps CPU-intensive work for clients from delaying everything else.
//
// Go's scheduler has no priorities. If thousands of goroutines become runnable at once, a request or
// a Raft heartbeat waits behind all of them.
package pace

import (
	"context"
	"sync/atomic"
)

// A Limiter lets a fixed number of goroutines compute at a time, in order of arrival. A goroutine
// must not hold its slot while it waits for the network.
type Limiter struct {
	slots   chan struct{}
	waiting atomic.Int64
}

// NewLimiter returns a Limiter with n slots.
func NewLimiter(n int) *Limiter { return &Limiter{slots: make(chan struct{}, n)} }

// Acquire waits for a slot, or returns the error of ctx.
func (l *Limiter) Acquire(ctx context.Context) error {
	select {
	case l.slots <- struct{}{}:
		return nil
	default:
	}
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	select {
	case l.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Release frees a slot. If others are waiting for it, it first lets all other work run, because the
// scheduler would otherwise pass the CPU from each holder straight to the next.
func (l *Limiter) Release() {
	if l.waiting.Load() > 0 {
		Yield()
	}
	<-l.slots
}
