package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// A Candidate describes a worker that has a request's context, and its status for that context on
// this replica.
type Candidate struct {
	Route  string
	Status string // like Standing.Status, but for this context
	Why    string
	Reason string // like Standing.Reason: the text of the Why field, without the in-flight count
}

// Candidates lists the workers that have the request's context, sorted by name. The now argument is
// the current time in Unix ms.
func (x *Explanation) Candidates(now int64) []Candidate {
	if x.group == nil {
		return nil
	}
	var list []Candidate
	for i := range x.group.hostGroups {
		p := &x.group.hostGroups[i]
		if !x.filter.admits(p) {
			continue
		}
		for _, cs := range p.candidateLists() {
			for j := range cs {
				c := cs[j].describe(now)
				if why := x.whyPassedOver(p, &cs[j]); why != "" && c.Status == StatusUp {
					c.Why, c.Reason = why, why
				}
				if h := x.Decision.OnHold; h != nil && acceptsSessions(c.Status) { // a hold for one host name is not recorded in the context, so apply it here
					c.applyHold(&h.Hold, h.Path, now)
				}
				list = append(list, c)
			}
		}
	}
	slices.SortFunc(list, func(a, b Candidate) int { return textfmt.Natural(a.Route, b.Route) })
	return slices.CompactFunc(list, func(a, b Candidate) bool { return a.Route == b.Route })
}

// whyPassedOver describes the obstacles of an enabled context that have no status of their own, or returns "".
func (x *Explanation) whyPassedOver(p *hostGroup, c *candidate) string {
	if c.status != enabled {
		return ""
	}
	o := c.context.obstacles() | eligibility.Withheld.If(x.table.isWithheld(p.deployment(c)))
	return o.WhyNot(func(o eligibility.Obstacles) bool {
		return o.CanReplace() && !o.Has(eligibility.Avoided|eligibility.Lagging)
	})
}

// describe returns the status of c. A condition that blocks the whole worker takes precedence over
// the status of the context.
func (c *candidate) describe(now int64) Candidate {
	n := c.node
	n.mu.Lock()
	defer n.mu.Unlock()
	x := Candidate{Route: n.Route}
	x.Status, x.Reason = n.statusAndReason(now)
	if x.Status == StatusUp && c.status == enabled {
		x.Reason += c.context.describeRamp(now)
	}
	x.Why = n.withRequestsLeft(x.Status, x.Reason)
	if h := c.context.Health(); h != nil && c.status == enabled && acceptsSessions(x.Status) {
		x.Status = h.State
		x.Why = h.Reason
		x.Reason = h.Reason
	}
	if c.status == enabled || !acceptsSessions(x.Status) {
		return x
	}
	x.Why = string(c.context.Path) + " is " + c.status.String()
	x.Reason = x.Why
	if of := c.contextRecord(); of != nil {
		if of.NotLive != fsm.HoldNone {
			x.Why = describeNotLive(of)
		}
		x.applyHold(&of.Hold, of.Path, now)
	}
	return x
}

// contextRecord returns the context from the worker's record, or nil if the context is lingering.
func (c *candidate) contextRecord() *fsm.Context {
	vhosts := c.node.Record().VHosts
	for i := range vhosts {
		if vhosts[i].ID != int(c.key&(1<<keyShift-1)) {
			continue
		}
		for k := range vhosts[i].Contexts {
			if x := &vhosts[i].Contexts[k]; x.Path == c.context.Path {
				return x
			}
		}
	}
	return nil
}

func acceptsSessions(status string) bool {
	return status == StatusUp || status == StatusStandby || status == StatusSlow || status == HealthOutlier
}

// applyHold sets the status and the reason of x from an operator's drain or hold of the context.
func (x *Candidate) applyHold(h *fsm.Hold, p fsm.Path, now int64) {
	switch h.Mode {
	case fsm.HoldAll:
		x.Status = StatusHeld
		x.Why = describeHold(h, now) + ": no requests for " + string(p)
	case fsm.HoldDrain:
		x.Status = StatusDraining
		x.Why = describeHold(h, now) + ": no new sessions for " + string(p)
	}
	x.Reason = x.Why
}
