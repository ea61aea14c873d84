package route

import (
	"math"

	"github.com/quorate/quorate/fsm"
)

// applyWeight copies the weight override of n from the state. The old argument is the node that had
// the route before, which can be n.
func (b *builder) applyWeight(n, old *Node) {
	previous, weight := old.Weight(), b.state.WeightOf(fsm.JVMRoute(n.Route))
	n.weight.Store(int32(weight))
	if weight != previous {
		b.rescaleWeights()
	}
}

// rescaleWeights updates the table after a weight override has been added, changed or removed. A
// worker has at most one turn in each round, so a weight above 100% is implemented by scaling all
// other workers down.
func (b *builder) rescaleWeights() {
	previous := b.maxWeight
	b.weighted, b.maxWeight = false, 0
	b.nodes.each(func(_ string, w *worker) {
		if weight := w.node.Weight(); weight != fsm.DefaultWeight {
			b.weighted, b.maxWeight = true, max(b.maxWeight, weight)
		}
	})
	if b.maxWeight != previous {
		b.nodes.each(func(_ string, w *worker) { w.node.update(func() { w.node.maxWeight = b.maxWeight }) })
	}
}

// Weight returns the weight in percent that an operator has set for the worker.
func (n *Node) Weight() int { return int(n.weight.Load()) }

// positiveWeight returns the weight by which n is compared with other workers. A worker with weight
// 0% is on standby, where it has the default weight.
func (n *Node) positiveWeight() int {
	if w := n.weight.Load(); w > 0 {
		return int(w)
	}
	return fsm.DefaultWeight
}

// effectiveWeight returns the weight of c at the given time: the product of the load factor, the
// weight override and slow start.
func (c *candidate) effectiveWeight(now int64) uint64 {
	return c.node.rank.step() * c.context.warmth(now)
}

// shareLimit returns the factors that reduce the share of c on purpose: slow start, and a weight
// override below 100%.
func (c *candidate) shareLimit(now int64) uint64 {
	return uint64(min(c.node.positiveWeight(), fsm.DefaultWeight)) * c.context.warmth(now)
}

// capacity returns the factors that express how much work n can do: the load factor, and a weight
// override above 100%.
func (n *Node) capacity() uint64 {
	return n.rank.step() / uint64(min(n.positiveWeight(), fsm.DefaultWeight))
}

// weightedRendezvousScore is like rendezvousScore, but each worker wins in proportion to its weight
// override, which is the same on all replicas. Workers with equal weights keep their order.
func weightedRendezvousScore(session uint64, c *candidate) uint64 {
	// Positive floating-point numbers have the same order as their bit patterns.
	return math.Float64bits(exponentialDraw(session, c) / float64(c.node.positiveWeight()))
}

// exponentialDraw converts the rendezvous hash of a key and c to a positive, exponentially distributed number.
func exponentialDraw(key uint64, c *candidate) float64 {
	uniform := float64(mix(key, c.node.routeHash)>>12|1) / (1 << 52) // greater than 0, less than 1
	return -math.Log(uniform)
}
