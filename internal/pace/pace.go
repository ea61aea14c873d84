// Package pace keeps CPU-intensive work for clients from delaying everything else.
//
// Go's scheduler has no priorities. If thousands of goroutines become runnable at once, a request or
// a Raft heartbeat waits behind all of them.
package pace

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"
)

// timeSlice is how much CPU time the holders of a Limiter can use before other work gets its turn. On a
// busy host, that turn can be long, so yielding after each short computation would starve the holders.
const timeSlice = 2 * time.Millisecond

// A Limiter lets a fixed number of goroutines compute at a time, in order of arrival. A goroutine
// must not hold its slot while it waits for the network.
type Limiter struct {
	slots   chan struct{}
	waiting atomic.Int64

	usesAllCPUs bool // there are at least as many slots as CPUs
	created     time.Time
	sliceEnd    atomic.Int64 // in nanoseconds since created
	yield       func()
}

// NewLimiter returns a Limiter with n slots.
func NewLimiter(n int) *Limiter {
	return &Limiter{slots: make(chan struct{}, n), usesAllCPUs: n >= runtime.GOMAXPROCS(0), created: time.Now(), yield: Yield}
}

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

// Release frees a slot. If others may be waiting for it and the time slice has ended, it first lets all
// other work run, because the scheduler would otherwise pass the CPU from each holder straight to the next.
func (l *Limiter) Release() {
	if l.mayHaveWaiters() && time.Since(l.created) >= time.Duration(l.sliceEnd.Load()) {
		l.yield()
		l.sliceEnd.Store(int64(time.Since(l.created) + timeSlice/time.Duration(cap(l.slots))))
	}
	<-l.slots
}

// mayHaveWaiters reports whether another goroutine may need a slot. While the holders occupy all CPUs,
// no goroutine gets as far as Acquire. It waits in the scheduler's queue, where it cannot be counted.
func (l *Limiter) mayHaveWaiters() bool {
	return l.waiting.Load() > 0 || (l.usesAllCPUs && len(l.slots) == cap(l.slots))
}
