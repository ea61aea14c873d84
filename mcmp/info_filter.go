package mcmp

import (
	"slices"
	"strings"
	"sync"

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
	mu      sync.Mutex
	learned map[fsm.JVMRoute]string // source addresses learned from rejected CONFIGs; guarded by mu
	partial map[string]bool         // addresses whose last INFO reply was filtered; guarded by mu
}

func newInfoFilter() *infoFilter {
	return &infoFilter{learned: map[fsm.JVMRoute]string{}, partial: map[string]bool{}}
}

// nodesAt returns the nodes associated with source. If there are none it returns all nodes, because
// a worker may have moved to that address.
func (h *infoFilter) nodesAt(source string, nodes []*fsm.Node) []*fsm.Node {
	h.mu.Lock()
	defer h.mu.Unlock()
	there := slices.DeleteFunc(slices.Clone(nodes), func(n *fsm.Node) bool { return !h.sendsFrom(source, n) })
	if len(there) == 0 || len(there) == len(nodes) {
		delete(h.partial, source)
		return nodes
	}
	h.partial[source] = true
	return there
}

// sendsFrom reports whether n's worker is known to send messages from source. h.mu must be held.
func (h *infoFilter) sendsFrom(source string, n *fsm.Node) bool {
	return n.Source == source || strings.Trim(n.Config.Host, "[]") == source || h.learned[n.Route] == source
}

// wasOmitted reports whether the last INFO reply to source omitted n. If so, it associates n with
// source, so that the next reply includes it.
func (h *infoFilter) wasOmitted(source string, n *fsm.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.partial[source] || h.sendsFrom(source, n) {
		return false
	}
	h.learned[n.Route] = source
	return true
}
