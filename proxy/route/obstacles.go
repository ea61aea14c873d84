package route

import (
	"sort"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// minSilence is how long a worker must leave a health check unanswered to count as silent rather than slow.
const minSilence = 5 * time.Second

// Obstacles returns what this replica has observed about the worker as a whole.
func (n *Node) Obstacles() eligibility.Obstacles {
	silentSince := n.SilentSince.Load()
	return eligibility.Unreachable.If(n.Suspect()) |
		eligibility.DeniesAll.If(n.deniesAll()) |
		eligibility.Silent.If(silentSince != nil && time.Since(*silentSince) >= minSilence) |
		eligibility.Slow.If(n.Slow())
}

// obstacles returns what this replica has observed about the application.
func (c *Context) obstacles() eligibility.Obstacles {
	o := eligibility.Unchecked.If(c.AwaitsCheck()) | eligibility.Avoided.If(c.FailuresWhileAvoided() > 0) | eligibility.Lagging.If(c.lags())
	if h := c.Health(); h != nil {
		o |= eligibility.OfHealth(h.State, c.AllFailing.Load()) | eligibility.Barred.If(h.Barred)
	}
	return o
}

// ObstaclesOn combines the obstacles of the worker n in the state s with what this replica has observed. The
// state is that of the table, or the preview of a change.
func (t *Table) ObstaclesOn(s *fsm.State, n *fsm.Node) eligibility.Lookup {
	isSupported := t.options.Carries == nil || t.options.Carries(n.Config.Type)
	whole := eligibility.Down.If(!isSupported) | eligibility.Standby.If(s.WeightOf(n.Route) == 0)
	w, isKnown := t.nodes.get(string(n.Route))
	isKnown = isKnown && w.balancer != nil
	if isKnown {
		whole |= w.node.Obstacles()
	}
	return func(v *fsm.VHost, c *fsm.Context) eligibility.Obstacles {
		o := whole | eligibility.InState(s, n, v, c)
		if !isKnown {
			return o
		}
		if x := w.entryOf(v.ID, c.Path); x != nil && x.status <= disabled { // the others are not monitored
			o |= x.context.obstacles()
		}
		return o
	}
}

// entryOf returns the entry for a context of the worker's record, or nil.
func (w *worker) entryOf(vhost int, p fsm.Path) *entry {
	wanted := entry{key: w.node.Number<<keyShift | int64(vhost), id: contextID{vhost, p}}
	i, found := sort.Find(len(w.entries), func(i int) int { return wanted.compare(&w.entries[i]) })
	if !found {
		return nil
	}
	return &w.entries[i]
}
