package clusterstatus

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// across holds the obstacles that some and that all of the replicas observe. The first includes the second.
type across struct{ some, all eligibility.Obstacles }

func (a *across) addToAll(o eligibility.Obstacles) {
	a.some |= o
	a.all |= o
}

// ObstaclesToReport returns the value of Report.Obstacles for a replica's routing table.
func ObstaclesToReport(t *route.Table) map[fsm.JVMRoute]eligibility.Obstacles {
	report := map[fsm.JVMRoute]eligibility.Obstacles{}
	for _, n := range t.Nodes() {
		if o := n.Obstacles() & (eligibility.Silent | eligibility.DeniesAll); o != 0 {
			report[fsm.JVMRoute(n.Route)] = o
		}
	}
	return report
}

// observedOn combines what the replicas have observed about a worker as a whole.
func (w View) observedOn(s *workerStatus) (a across) {
	reaching, silent := 0, 0
	for i := range w.Members {
		m := &w.Members[i]
		o, isKnown := m.Report.Obstacles[s.node.Route], m.Report.Obstacles != nil
		if n := w.Table.Node(string(s.node.Route)); m.Self && n != nil {
			o, isKnown = n.Obstacles(), true
		}
		if !isKnown || !s.reachable[m.Name] {
			continue
		}
		a.addToAll(o & (eligibility.DeniesAll | eligibility.Slow)) // only a replica with traffic notices denials
		reaching++
		if o.Has(eligibility.Silent) {
			silent++
		}
	}
	a.some |= eligibility.Silent.If(silent > 0) | eligibility.Unreachable.If(len(s.cutOff) > 0)
	a.addToAll(eligibility.Silent.If(silent > 0 && silent == reaching))
	a.addToAll(eligibility.Unreachable.If(len(s.reachable) > 0 && !anyReaches(s.reachable)))
	return a
}

// obstaclesOn returns the value for s.obstacles. The worker's record belongs to the given state.
func (w View) obstaclesOn(state *fsm.State, s *workerStatus, unhealthy map[vhostContext]*mergedHealth) func(*fsm.VHost, *fsm.Context) across {
	whole, local := w.observedOn(s), w.Table.ObstaclesOn(state, s.node)
	isWitness := w.isSelfIgnored()
	return func(v *fsm.VHost, c *fsm.Context) across {
		a, here := whole, local(v, c)
		a.addToAll(here & (eligibility.Replicated | eligibility.Unchecked | eligibility.Avoided | eligibility.Lagging)) // the reports omit these
		if !isWitness && !here.Has(eligibility.Unreachable) {
			a.some |= here // the replica's own report lags behind its checks
		}
		if h := unhealthy[vhostContext{v.ID, c.Path}]; h != nil {
			a.some |= h.obstacles.some
			a.addToAll(h.obstacles.all)
		}
		return a
	}
}

// onAllReplicas is the eligibility.Lookup for the obstacles that all replicas observe.
func (s *workerStatus) onAllReplicas(v *fsm.VHost, c *fsm.Context) eligibility.Obstacles {
	return s.obstacles(v, c).all
}

// recordOf returns a deployment's virtual host and context in the worker's record. Both are nil if the
// record lacks it.
func (s *workerStatus) recordOf(d route.Deployment) (*fsm.VHost, *fsm.Context) {
	if s.vhosts == nil {
		s.vhosts = make(map[int]*fsm.VHost, len(s.node.VHosts))
		for i := range s.node.VHosts {
			s.vhosts[s.node.VHosts[i].ID] = &s.node.VHosts[i]
		}
	}
	v := s.vhosts[d.VHost]
	if v == nil {
		return nil, nil
	}
	at, found := slices.BinarySearchFunc(v.Contexts, d.Context.Path, func(c fsm.Context, p fsm.Path) int { return cmp.Compare(c.Path, p) })
	if !found {
		return nil, nil
	}
	return v, &v.Contexts[at]
}

// obstaclesOf returns the obstacles of a deployment in a.table.
func (a availability) obstaclesOf(d route.Deployment) across {
	if w := a.workers[fsm.JVMRoute(d.Node.Route)]; w != nil {
		if v, c := w.recordOf(d); c != nil {
			return w.obstacles(v, c)
		}
	}
	return across{eligibility.Down, eligibility.Down}
}
