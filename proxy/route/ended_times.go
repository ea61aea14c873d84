package route

import (
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate/fsm"
)

// endedTimes holds Context.Ended of removed contexts for as long as the process runs, and therefore has a
// fixed size. Contexts that share a slot share the later time, which can only prolong a drain. All versions
// of a table share it.
type endedTimes [1024]atomic.Int64

func (s *endedTimes) slot(r fsm.JVMRoute, p fsm.Path) *atomic.Int64 {
	return &s[mix(xxhash.Sum64String(string(p)), xxhash.Sum64String(string(r)))%uint64(len(s))]
}

// add keeps the time of a worker's context that is being removed.
func (s *endedTimes) add(r fsm.JVMRoute, c *Context) {
	slot, ended := s.slot(r, c.Path), c.ended.Load()
	for old := slot.Load(); old < ended; old = slot.Load() {
		slot.CompareAndSwap(old, ended)
	}
}
