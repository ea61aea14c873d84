// Package windowbudget limits the growth of the receive windows of many HTTP/2 connections, and so the
// memory that unread request bodies can occupy.
package windowbudget

import "sync/atomic"

// A Budget is a number of bytes that connections borrow from. It is safe for concurrent use.
type Budget struct {
	limit int64
	free  int
	used  atomic.Int64
}

// FreeGrowth is the growth of each connection that needs no share of the budget, so that stalled uploads,
// which can use that up, do not slow all others to the initial window.
const FreeGrowth = 192 << 10

// New returns a budget of the given number of bytes. A strict one grants no FreeGrowth.
func New(limit int64, isStrict bool) *Budget {
	if isStrict {
		return &Budget{limit: limit}
	}
	return &Budget{limit: limit, free: FreeGrowth}
}

// CostOf returns the part of a connection's window growth that it must borrow.
func (b *Budget) CostOf(growth int) int { return max(0, growth-b.free) }

// Used returns the number of bytes that connections have borrowed.
func (b *Budget) Used() int64 { return b.used.Load() }

// Borrow takes n bytes, unless they exceed an eighth of what is left. The windows therefore get smaller
// as the number of uploads grows, instead of the first few taking everything.
func (b *Budget) Borrow(n int) bool {
	for {
		used := b.used.Load()
		if int64(n) > (b.limit-used)/8 {
			return false
		}
		if b.used.CompareAndSwap(used, used+int64(n)) {
			return true
		}
	}
}

// Return gives back n borrowed bytes.
func (b *Budget) Return(n int) { b.used.Add(-int64(n)) }
