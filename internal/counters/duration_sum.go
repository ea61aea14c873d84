package counters

import "sync"

// A DurationSum extends a counter of nanoseconds, which 10,000 open streams make wrap around every three
// weeks. It does its work when the counter is read, so that requests pay nothing. The increase between
// two readings is correct if it is less than 584 years.
type DurationSum struct {
	mu    sync.Mutex
	last  uint64
	wraps float64
}

// Seconds reads the counter, and returns a total that never decreases.
func (s *DurationSum) Seconds(read func() int64) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := uint64(read())
	if now < s.last {
		s.wraps++
	}
	s.last = now
	return (s.wraps*(1<<64) + float64(now)) / 1e9
}
