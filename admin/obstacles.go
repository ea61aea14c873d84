package admin

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/base/eligibility"
)

// ObstaclesOf returns the obstacles of one of the worker's contexts. Release 0.5.0 does not report them, so
// it derives them from the other fields if there are none.
func (w *Worker) ObstaclesOf(c *Context) eligibility.Obstacles {
	if c.Obstacles != 0 {
		return c.Obstacles
	}
	o := eligibility.Stopped.If(c.Status == "STOPPED") | eligibility.Disabled.If(c.Status == "DISABLED")
	if c.Effective != c.Status {
		o |= eligibility.Held.If(c.Effective == "STOPPED") | eligibility.Drained.If(c.Effective == "DISABLED")
	}
	if !w.Usable {
		o |= eligibility.Unreachable.If(len(w.Reachable) > 0 && !slices.Contains(slices.Collect(maps.Values(w.Reachable)), true))
		o |= eligibility.Down.If(w.Load < 0 || o == 0)
	}
	if h := c.Health; h != nil && !h.Available {
		o |= eligibility.OfHealth(h.State, h.AllFailing)
	}
	return o
}
