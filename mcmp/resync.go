package mcmp

import (
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/fsm"
)

// resyncSet holds the workers whose stored contexts might differ from their own. A worker compares
// its contexts with INFO only after an error, so this replica rejects its STATUS until the worker
// has sent the CONFIG that follows the comparison. A single error would not be enough, because the
// reply can be lost.
type resyncSet struct {
	mu     sync.Mutex
	routes map[fsm.JVMRoute]bool // guarded by mu
}

func newResyncSet() *resyncSet { return &resyncSet{routes: map[fsm.JVMRoute]bool{}} }

func (w *resyncSet) add(r fsm.JVMRoute) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.routes[r] = true
}

func (w *resyncSet) remove(r fsm.JVMRoute) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.routes, r)
}

func (w *resyncSet) list() []fsm.JVMRoute {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.routes))
}

// check returns the error for a STATUS of the worker r, or nil if the worker is not in the set.
func (w *resyncSet) check(r fsm.JVMRoute) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.routes[r] {
		return memError(`Node with "%s" JVMRoute must send its contexts again`, r)
	}
	return nil
}

// prune forgets the workers that are not registered in st. Their STATUS fails anyway.
func (w *resyncSet) prune(st *fsm.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.routes, func(r fsm.JVMRoute, _ bool) bool { return liveNode(st, r) == nil })
}
