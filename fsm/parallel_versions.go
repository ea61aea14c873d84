package fsm

import "slices"

// SetForOneVersion marks c, a STOP-APP, as one that may concern only one of the versions that Tomcat has at a
// path. An enabled context then keeps its sessions, and the worker must register again. Any other message about
// the context ends that. It requires schema version 8.
func (c *Command) SetForOneVersion() { c.marks.isForOneVersion = true }

func (t applier) stopsOneVersion() bool { return t.c.Op == OpStop && t.c.marks.isForOneVersion }

// setStatus sets the status of an existing context, which must be a copy.
func (t applier) setStatus(c *Context, status Status) {
	switch {
	case !t.stopsOneVersion():
		c.Unconfirmed = 0
	case c.Status == Enabled:
		c.Unconfirmed = max(t.Time(), 1)
	}
	c.Status = status
}

func (n *Node) hasUnconfirmedStop() bool {
	return slices.ContainsFunc(n.AsRegistered().VHosts, func(v VHost) bool {
		return slices.ContainsFunc(v.Contexts, func(c Context) bool { return c.Unconfirmed != 0 })
	})
}

// updateConfirmationRequest makes the worker register again after an unconfirmed stop. It withdraws the request
// once nothing is left to confirm, because a further registration would repeat the stop. The node n is a changed
// copy of old.
func (t applier) updateConfirmationRequest(n, old *Node) {
	if t.stopsOneVersion() && n.hasUnconfirmedStop() {
		n.Resync = true
		return
	}
	// If contexts linger, the worker must still register again to resend them.
	canWithdraw := n.Resync && len(n.Linger) == 0
	if canWithdraw && old.hasUnconfirmedStop() && !n.hasUnconfirmedStop() {
		n.Resync = false
	}
}

// recordConfirmationRequest shows the other replicas that a STATUS of n has been rejected, so that they do not
// repeat the request. The node must be a copy, but it can share its virtual hosts with the state.
func (t applier) recordConfirmationRequest(n *Node) {
	if !n.hasUnconfirmedStop() {
		return
	}
	*n = *n.AsRegistered().clone()
	for _, v := range n.VHosts {
		for i, c := range v.Contexts {
			if c.Unconfirmed != 0 {
				v.Contexts[i].Unconfirmed = max(t.Time(), c.Unconfirmed+1)
			}
		}
	}
}
