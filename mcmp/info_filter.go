package mcmp

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// workerAgent is the User-Agent prefix of the mod_cluster client.
const workerAgent = "ClusterListener/"

// infoFilter reduces an INFO reply to the nodes at the sender's address. After an outage all
// workers send INFO at the same time, and with thousands of workers the full reply is megabytes
// long. A worker needs only its own entry, but does not identify itself in the request.
//
// Identifying the worker by its source address can fail. If the next CONFIG comes from a worker
// that was omitted, the CONFIG is rejected once and its source address is recorded, so the next
// INFO reply includes that worker.
type infoFilter struct {
	maxUnfiltered int // guarded by mu

	mu      sync.Mutex
	learned map[string][]fsm.JVMRoute // routes of rejected CONFIGs, by source address; guarded by mu
	partial map[string]time.Time      // when each address got its last INFO reply, if that was filtered; guarded by mu
}

// maxUnfilteredWorkers is the largest number of workers that every worker receives in full. The total
// size of these replies grows quadratically.
const maxUnfilteredWorkers = 1000

func newInfoFilter() *infoFilter {
	return &infoFilter{maxUnfiltered: maxUnfilteredWorkers, learned: map[string][]fsm.JVMRoute{}, partial: map[string]time.Time{}}
}

// nodesFor returns the nodes associated with source. If the cluster is small, it returns all nodes,
// which saves a worker that has moved to that address one rejected CONFIG.
func (h *infoFilter) nodesFor(source string, st *fsm.State) (nodes []*fsm.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if st.WorkerCount() <= h.maxUnfiltered {
		nodes = st.LiveNodes()
	} else {
		nodes = st.NodesFrom(source, h.learned[source]...)
	}
	if len(nodes) == st.WorkerCount() {
		delete(h.partial, source)
	} else {
		h.partial[source] = time.Now()
	}
	return nodes
}

// wasOmitted reports whether the last INFO reply to source omitted n. If so, it associates n with
// source, so that the next reply includes it.
func (h *infoFilter) wasOmitted(source string, n *fsm.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.partial[source].IsZero() || isAtSource(n, source) || slices.Contains(h.learned[source], n.Route) {
		return false
	}
	h.learned[source] = append(h.learned[source], n.Route)
	return true
}

// maxConfigDelay is far longer than a worker takes from INFO to CONFIG.
const maxConfigDelay = 5 * time.Minute

// prune forgets old replies, and the workers that are no longer registered.
func (h *infoFilter) prune(holderOf func(fsm.JVMRoute) *fsm.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.partial, func(_ string, at time.Time) bool { return time.Since(at) > maxConfigDelay })
	for source, routes := range h.learned {
		h.learned[source] = slices.DeleteFunc(routes, func(r fsm.JVMRoute) bool { return holderOf(r) == nil })
		if len(h.learned[source]) == 0 {
			delete(h.learned, source)
		}
	}
}
