package fsm

import "slices"

// The removals that a worker does not request. They use Route and Reason.
const (
	OpDrop   Op = 10 // an operator removes a worker; also uses By, and see Command.MarkUnreachable
	OpExpire Op = 14 // the cluster removes a worker that no replica can reach
)

// The names of these operations and of their events.
const (
	EventDrop   = "DROP"
	EventExpire = "EXPIRE"
)

var dropOp = operation{
	name:        EventDrop,
	description: "removed",
	since:       1,
	validate:    (*State).validateRoute,
	apply:       applier.applyRemoval,
}

var expireOp = operation{
	name:        EventExpire,
	description: "removed",
	since:       1,
	validate:    (*State).validateRoute,
	apply:       applier.applyRemoval,
}

// MarkUnreachable records in the OpDrop c that no replica can reach its worker. The removal then counts
// as a failure, which starts an Outage for each application that has no other worker. Set c.Route first.
func (c *Command) MarkUnreachable() { c.Gone = []JVMRoute{c.Route} }

func (c *Command) isMarkedUnreachable() bool { return slices.Contains(c.Gone, c.Route) }

// applyRemoval applies a removal that the worker did not request: OpDrop from an operator, or
// OpExpire after the replicas have agreed that none of them can reach the worker.
func (t applier) applyRemoval() {
	n := t.liveNode()
	if n == nil {
		if t.Node(t.c.Route) == nil && t.c.Op == OpDrop {
			t.rejectUnknownNode()
		}
		return
	}
	if n.Config.Fixed && t.c.Op == OpExpire {
		return // only an operator can remove a static worker
	}
	detail := t.c.Reason
	if t.c.Op == OpDrop {
		detail = quoteReason(t.c.Reason)
	}
	t.addEvent(Event{Route: n.Route, Detail: detail})
	switch {
	case t.c.Op == OpExpire:
		t.removeFailed(n, "expired")
	case !n.Config.Fixed && t.c.isMarkedUnreachable():
		t.removeFailed(n, "was removed while unreachable")
	default: // a running worker registers again, and removing a static worker undeploys its applications
		t.markRemoved(n, false)
	}
}

// markRemoved marks a node as removed. If linger is true and the worker registers again soon, its
// former contexts keep serving their existing sessions, and the worker is asked to resend the
// contexts that it omits. A tombstone records the node's domain, so that its sessions fail over
// within that domain.
//
// Before schema version 2, contexts linger only if the worker removed itself. From version 2 on
// they linger after any removal, because a worker can be removed between its INFO and its CONFIG.
// The INFO reply still listed its applications, so the worker does not enable them again.
//
// A static worker leaves neither lingering contexts nor a tombstone.
func (t applier) markRemoved(n *Node, linger bool) {
	linger = (linger || t.Schema() >= 2) && !n.Config.Fixed
	next := *n
	next.Removed = t.timestamp()
	next.Resync = linger && (n.Resync || n.AsRegistered().ContextCount() > 0)
	next.VHosts = nil
	next.Linger = nil
	next.Missing = nil
	next.sessionHosts = nil
	next.former = nil
	next.registered = nil
	if linger {
		next.Linger = n.contextsToLinger(next.Removed+lingerMillis, t.Time())
		if limit := t.Settings().MaxContexts; exceedsLimit(len(next.Linger), limit) {
			next.Linger = next.Linger[:limit:limit]
		}
	}
	t.saveNode(&next)
	t.followMajority(n.Config.Balancer)
	if !n.Config.Fixed {
		m := &domainTombstone{Route: n.Route, Domain: n.Config.Domain, Since: next.Removed, Placement: t.placementToRemember(n)}
		if t.Schema() >= 5 {
			m.Balancer = n.Config.Balancer
			m.BalancerNumber = t.Balancer(n.Config.Balancer).Number
		}
		if t.c.Op != OpDrop { // an operator removes a worker to start afresh
			m.former = t.formerSiteOf(n)
		}
		t.putTombstone(m)
		t.trimTombstones(t.r)
	}
	t.trimRemoved(t.r)
}

// quoteReason formats an operator's reason for the history.
func quoteReason(reason string) string {
	if reason == "" {
		return ""
	}
	return `"` + reason + `"`
}
