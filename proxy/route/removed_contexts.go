package route

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate/fsm"
)

// removedContexts remembers contexts that have left the table, because their sessions outlive them.
// All versions of a table share it.
type removedContexts struct {
	// ended holds Context.Ended for as long as the process runs, and therefore has a fixed size.
	// Contexts that share a slot share the later time, which can only prolong a drain.
	ended [1024]atomic.Int64

	// keptUntil holds the leader time at which each removal is forgotten, in Unix ms, by contextHash.
	// Reading it takes no lock.
	keptUntil sync.Map

	mu       sync.Mutex // serializes add and prune
	prunedAt int64      // leader time at which old entries were last deleted from keptUntil
}

// contextHash identifies a worker's context in 64 bits, so that a removal costs little memory
// however long its path is.
type contextHash uint64

func hashContext(r fsm.JVMRoute, p fsm.Path) contextHash {
	return contextHash(mix(xxhash.Sum64String(string(p)), xxhash.Sum64String(string(r))))
}

const (
	minFailoverMemory     = 5 * time.Minute  // as long as the state remembers the domain of a removed worker
	defaultSessionTimeout = 30 * time.Minute // the default of Tomcat, WildFly and Spring Boot
)

// failoverMemory returns how long the sessions of a removed context are told apart from those of other
// applications, in ms. After that, a session that has not failed over has expired.
func failoverMemory(a *fsm.Application) int64 {
	return max(cmp.Or(a.SessionTimeout, defaultSessionTimeout.Milliseconds()), minFailoverMemory.Milliseconds())
}

func (s *removedContexts) endedSlot(r fsm.JVMRoute, p fsm.Path) *atomic.Int64 {
	return &s.ended[hashContext(r, p)%contextHash(len(s.ended))]
}

// add records the removal of a worker's context at the leader time now.
func (s *removedContexts) add(r fsm.JVMRoute, c *Context, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ended := s.endedSlot(r, c.Path)
	ended.Store(max(ended.Load(), c.ended.Load()))
	until := now + failoverMemory(c.Application())
	s.keptUntil.Store(hashContext(r, c.Path), until)
	s.keptUntil.Store(hashContext(r, anyPath), until)
}

// prune forgets the removals that are no longer recent at the leader time now, at most once a minute.
func (s *removedContexts) prune(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now >= s.prunedAt && now-s.prunedAt < time.Minute.Milliseconds() {
		return
	}
	for hash, until := range s.keptUntil.Range {
		if now >= until.(int64) {
			s.keptUntil.Delete(hash)
		}
	}
	s.prunedAt = now
}

const (
	unknownPath = ""  // stands for the contexts that a worker removed before this replica knew it
	anyPath     = "*" // stands for any context that this replica has seen a worker remove
)

// addMissed is for a worker that is new to the table. One that has been in service but has no contexts is
// probably shutting down, and removed them before this replica started.
func (s *removedContexts) addMissed(n *fsm.Node) {
	if !n.New && len(n.VHosts) == 0 {
		s.keptUntil.Store(hashContext(n.Route, unknownPath), n.Modified+minFailoverMemory.Milliseconds())
	}
}

// recentlyHad reports whether a worker had a context within failoverMemory.
func (t *Table) recentlyHad(route, path string) bool {
	if t.recentlyRemoved(route, path) {
		return true
	}
	w, ok := t.nodes.get(route)
	return ok && len(w.entries) == 0 && t.recentlyRemoved(route, unknownPath)
}

func (t *Table) recentlyRemoved(route, path string) bool {
	until, ok := t.removed.keptUntil.Load(hashContext(fsm.JVMRoute(route), fsm.Path(path)))
	return ok && t.state.Time() < until.(int64)
}
