package mcmp

import (
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/fsm"
)

// workerAgent is how mod_cluster's client calls itself in User-Agent.
const workerAgent = "ClusterListener/"

// homes finds out which worker asks INFO. After an outage all workers ask at once, and with thousands of them the whole
// list has megabytes. A worker looks there only for itself, but does not say who it is. So it gets the workers
// at its address. If its CONFIG then shows that it is another one, it is refused once, and the worker asks again.
type homes struct {
	mu      sync.Mutex
	learned map[fsm.JVMRoute]string // guarded by mu: addresses that a refused CONFIG has shown
	partial map[string]bool         // guarded by mu: addresses whose last answer did not have all workers
}

func newHomes() *homes {
	return &homes{learned: map[fsm.JVMRoute]string{}, partial: map[string]bool{}}
}

// at returns those of nodes that are at an address. If there is none, all may be: a worker may have moved.
func (h *homes) at(source string, nodes []*fsm.Node) []*fsm.Node {
	h.mu.Lock()
	defer h.mu.Unlock()
	there := slices.DeleteFunc(slices.Clone(nodes), func(n *fsm.Node) bool { return !h.speaksFrom(source, n) })
	if len(there) == 0 || len(there) == len(nodes) {
		delete(h.partial, source)
		return nodes
	}
	h.partial[source] = true
	return there
}

// speaksFrom says whether a worker is known to speak from an address. mu is held.
func (h *homes) speaksFrom(source string, n *fsm.Node) bool {
	return n.Source == source || strings.Trim(n.Config.Host, "[]") == source || h.learned[n.Route] == source
}

// missed says whether the last answer to an address did not have a worker that speaks from there. The next one will.
func (h *homes) missed(source string, n *fsm.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.partial[source] || h.speaksFrom(source, n) {
		return false
	}
	h.learned[n.Route] = source
	return true
}
