package fsm

import "slices"

// checkOutageCommand returns the reason why an OpForget or OpOutage is invalid, or "".
func (s *State) checkOutageCommand(c *Command) string {
	switch {
	case c.Context == "" || len(c.Context) > MaxContext || !s.isListable(string(c.Context)):
		return "Context field has bad value"
	case c.Op == OpOutage && (c.Config == nil || len(c.Aliases) == 0 || c.Load < int(Enabled) || c.Load > int(Stopped)):
		return "The outage is incomplete"
	}
	return ""
}

// applyForget applies OpForget.
func (t applier) applyForget() {
	list := slices.DeleteFunc(slices.Clone(t.OutagesAt(t.c.Context)), func(o *Outage) bool { return !o.HasAlias(t.c.Alias) })
	t.endOutages(list, OpForget.String(), "", quoteReason(t.c.Reason))
}

// applyOutage applies OpOutage.
func (t applier) applyOutage() {
	c := t.c
	t.startOutages([]*Outage{{Path: c.Context, Balancer: c.Config.Balancer, Aliases: slices.Clone(c.Aliases), Worker: c.Route, Status: Status(c.Load), Cause: c.Reason, Since: t.timestamp()}})
}
