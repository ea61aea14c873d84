package route

import (
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate/fsm"
)

// removedContexts remembers contexts that have left the table, because their sessions outlive them.
// All versions of a table share it. Its size is fixed: contexts whose hashes collide share the later
// times, which can only prolong a drain or the time for which a session counts as one that fails over.
type removedContexts [1024]removedContext

type removedContext struct {
	ended   atomic.Int64 // see Context.Ended
	removed atomic.Int64 // leader time of the removal, in Unix ms
}

// failoverMemory is how long the sessions of a removed context are told apart from foreign ones.
const failoverMemory = 5 * time.Minute

func (s *removedContexts) slot(r fsm.JVMRoute, p fsm.Path) *removedContext {
	return &s[mix(xxhash.Sum64String(string(p)), xxhash.Sum64String(string(r)))%uint64(len(s))]
}

// recentlyHad reports whether a worker had a context within failoverMemory.
func (t *Table) recentlyHad(route, path string) bool {
	at := t.removed.slot(fsm.JVMRoute(route), fsm.Path(path)).removed.Load()
	return at != 0 && t.state.Time()-at < failoverMemory.Milliseconds()
}
