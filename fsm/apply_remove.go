package fsm

// remove applies the removals that the worker did not ask for: those of an operator, and those
// that the replicas agreed on because none can reach the worker.
func (t step) remove() {
	n := t.live()
	if n == nil {
		if t.Node(t.c.Route) == nil && t.c.Op == OpDrop {
			t.unknown()
		}
		return
	}
	if n.Config.Fixed && t.c.Op == OpExpire {
		return // it stays until an operator removes it
	}
	detail := t.c.Reason
	if t.c.Op == OpDrop {
		detail = quoted(t.c.Reason)
	}
	t.event(Event{Route: n.Route, Detail: detail})
	t.bury(n, false)
}

// bury marks a node as removed. With linger, its contexts go on with their own sessions if the
// worker registers again soon, and it is asked for those that it does not name. The domain is
// remembered, so that its sessions find a worker of the same domain.
//
// Before version 2, linger is only for a worker that removed itself. But others may remove a worker
// between its INFO and its CONFIG. INFO showed its applications, so it does not enable them again.
//
// Nothing of a fixed worker is kept for its return.
func (t step) bury(n *Node, linger bool) {
	linger = (linger || t.Schema() >= 2) && !n.Config.Fixed
	next := *n
	next.Removed = t.mark()
	next.Resync = linger && (n.Resync || n.contexts() > 0)
	next.VHosts, next.Linger, next.Missing = nil, nil, nil
	if linger {
		next.Linger = n.lingerOf(next.Removed+lingerFor, t.Time())
		if limit := t.Settings().MaxContexts; over(len(next.Linger), limit) {
			next.Linger = next.Linger[:limit:limit]
		}
	}
	t.keep(&next)
	if !n.Config.Fixed {
		t.putMemory(&memory{Route: n.Route, Domain: n.Config.Domain, Since: next.Removed})
		t.limitMemories(t.r)
	}
	t.limitRemoved(t.r)
}

// quoted is an operator's reason, as the history shows it.
func quoted(reason string) string {
	if reason == "" {
		return ""
	}
	return `"` + reason + `"`
}
