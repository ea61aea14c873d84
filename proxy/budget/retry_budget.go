// Package budget implements the retry budget, which limits how many requests are retried.
package budget

import "sync"

// A Budget limits the retries of one balancer, so that a failing worker cannot multiply the load on
// the others. It allows a fraction of the requests of the last 10 s, but at least 3 retries per
// second.
type Budget struct {
	Requests func() uint64 // returns the total number of requests so far

	mu      sync.Mutex
	retries uint64 // the total number of retries so far
	at      int    // the index of the oldest entry in the ring buffer below
	past    [windowSeconds]struct{ requests, retries uint64 }
}

const (
	windowSeconds       = 10
	minRetriesPerSecond = 3
)

// Tick advances the window. Call it once a second.
func (b *Budget) Tick() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.past[b.at].requests, b.past[b.at].retries = b.Requests(), b.retries
	b.at = (b.at + 1) % windowSeconds
}

// Spend takes one retry from the budget and reports whether one was available. The share argument
// is the fraction of requests that may be retried.
func (b *Budget) Spend(share float64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := &b.past[b.at] // the totals at the start of the window
	requests, retries := b.Requests()-before.requests, b.retries-before.retries
	if retries >= max(minRetriesPerSecond*windowSeconds, uint64(share*float64(requests))) {
		return false
	}
	b.retries++
	return true
}
