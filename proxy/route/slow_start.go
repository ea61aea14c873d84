package route

import (
	"fmt"
	"math/bits"
	"time"

	"github.com/quorate/quorate/fsm"
)

// During a slow start, the weight of a context rises linearly from minWarmth to fullWarmth. The
// minimum is positive, so that workers that are all cold share the traffic.
const (
	fullWarmth = 10_000
	minWarmth  = fullWarmth / 100
)

// StartRamp begins a slow start of context c of n on this replica, if its application has
// slow_start. Call it when a local observation, such as a failed health check, no longer keeps new
// sessions away from the context.
func (n *Node) StartRamp(c *Context) {
	if app := c.Application(); app != nil && app.SlowStart > 0 {
		now := time.Now().UnixMilli()
		c.recovery.Store(&fsm.Ramp{Start: now, End: now + app.SlowStart})
		n.roundRobin.noteRamp(now + app.SlowStart)
	}
}

// startRamps calls StartRamp for every context of n.
func (n *Node) startRamps() {
	n.counters.mu.Lock()
	defer n.counters.mu.Unlock()
	for _, c := range n.counters.contexts {
		n.StartRamp(c)
	}
}

// applyRamps copies the replicated ramps from the record of n to its contexts.
func (n *Node) applyRamps(record *fsm.Node) {
	n.counters.mu.Lock()
	defer n.counters.mu.Unlock()
	for _, v := range record.VHosts {
		for i := range v.Contexts {
			if ramp := &v.Contexts[i].Ramp; ramp.End != 0 {
				if c := n.counters.contexts[contextID{v.ID, v.Contexts[i].Path}]; c != nil {
					c.ramp.Store(ramp)
					n.roundRobin.noteRamp(ramp.End)
				}
			}
		}
	}
}

// noteRamp records that a ramp lasts until end.
func (s *roundRobinState) noteRamp(end int64) {
	for {
		if last := s.rampsEnd.Load(); end <= last || s.rampsEnd.CompareAndSwap(last, end) {
			return
		}
	}
}

// rampTime returns the current time in Unix ms if any ramp may be in progress, and otherwise 0.
// Once all ramps have ended, it no longer reads the clock.
func (s *roundRobinState) rampTime() int64 {
	if end := s.rampsEnd.Load(); end != 0 {
		if now := time.Now().UnixMilli(); now < end {
			return now
		}
		s.rampsEnd.CompareAndSwap(end, 0)
	}
	return 0
}

// warmth returns the factor by which slow start scales the weight of c at the given time. It is
// fullWarmth for the time 0. Shortening or removing slow_start also affects a ramp in progress.
func (c *Context) warmth(now int64) uint64 {
	warmth := int64(fullWarmth)
	if now == 0 {
		return fullWarmth
	}
	for _, r := range [...]*fsm.Ramp{c.ramp.Load(), c.recovery.Load()} {
		if r == nil {
			continue
		}
		if length := min(r.End-r.Start, c.Application().SlowStart); length > 0 && now < r.Start+length {
			warmth = min(warmth, max(minWarmth, (now-r.Start)*fullWarmth/length))
		}
	}
	return uint64(warmth)
}

// drawByWeight replaces round-robin while one of the candidates in the pass is in slow start, and
// otherwise returns the selected candidate unchanged. Round-robin needs steps that are constant
// between turns. The draw instead maps the fractional parts of the multiples of the golden ratio,
// which are evenly spread over any run of requests, onto the current weights.
func (e *selection) drawByWeight(selected *candidate, pass int, now int64) *candidate {
	var total uint64
	ramping := false
	for c := range e.peers(pass, 0) {
		total += c.effectiveWeight(now)
		ramping = ramping || c.context.warmth(now) < fullWarmth
	}
	if !ramping {
		return selected
	}
	const goldenRatio = 0x9e3779b97f4a7c15
	key := ^e.cursorKey() // the sequence is kept apart from the round-robin position
	next := uint64(e.table.roundRobin.cursors.load(key)) + goldenRatio
	e.cursorUpdate = cursorUpdate{key, cursor(next)}
	if len(e.tried) > 0 || e.skipsFull || e.skipOutliers {
		next = mix(next, 1) // otherwise the repeated draw would favour the neighbours of the skipped worker
	}
	point, _ := bits.Mul64(next, total)
	for c := range e.peers(pass, 0) {
		weight := c.effectiveWeight(now)
		if point < weight {
			return c
		}
		point -= weight
	}
	return selected // a weight changed during the draw
}

// SlowStart returns the contexts of a worker that are in slow start at the given time in Unix ms,
// with their current weights in percent. It returns nil if there are none.
func (t *Table) SlowStart(r fsm.JVMRoute, now int64) (percent map[string]int) {
	w, ok := t.nodes.get(string(r))
	if !ok || !t.hasApplications || w.node.class() != classUp {
		return nil
	}
	for i := range w.entries {
		x := &w.entries[i]
		if warmth := x.context.warmth(now); warmth < fullWarmth && x.status == enabled {
			if percent == nil {
				percent = map[string]int{}
			}
			percent[string(x.id.path)] = int(warmth * 100 / fullWarmth)
		}
	}
	return percent
}

// describeRamp returns the suffix for the status of c during a slow start, or "".
func (c *Context) describeRamp(now int64) string {
	if warmth := c.warmth(now); warmth < fullWarmth {
		return fmt.Sprintf("; slow start at %d%%", warmth*100/fullWarmth)
	}
	return ""
}
