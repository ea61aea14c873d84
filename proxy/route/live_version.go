package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// A context that is not live is compiled as disabled, so it keeps its sessions and starts none. Unlike a drained
// one, it is no last resort for the sessions of another version either.

// isNotLive reports whether the live version of its application excludes c.
func (c *candidate) isNotLive() bool {
	if c.status == enabled {
		return false
	}
	record := c.contextRecord()
	return record != nil && record.NotLive != fsm.HoldNone
}

// isClosedToSession reports whether c is not live, and so must not take over the request's session. It may only
// stand in for another such worker of its domain, which can have replicated the session.
func (e *selection) isClosedToSession(c *candidate) bool {
	if e.startsSession() || !c.isNotLive() {
		return false
	}
	inDomain := e.domain != "" && c.node.domain() == e.domain
	return !inDomain || !e.isSessionNotLive(string(c.context.Path))
}

// isSessionNotLive reports whether the session's worker has a version of the request's application that has been
// replaced or rolled back. Its domain then has no future, so the session must be able to leave it.
func (e *selection) isSessionNotLive(path string) bool {
	state, route := e.table.state, fsm.JVMRoute(e.route)
	if r := e.rollout; r != nil && r.State != fsm.RolloutRolledBack && r.VersionIn(route, e.domain) == fsm.NewVersion {
		return false
	}
	return slices.ContainsFunc(state.LiveVersionsAt(fsm.Path(path)), func(v *fsm.LiveVersion) bool {
		return v.Balancer == e.balancer.Name && !e.isOfAnotherSite(v.Alias) && !v.Includes(route, e.domain)
	})
}

// isOfAnotherSite reports whether an alias belongs only to virtual hosts that the request cannot reach.
func (e *selection) isOfAnotherSite(alias string) (isKnown bool) {
	for i := range e.hostGroups {
		if g := &e.hostGroups[i]; alias != "" && g.aliases.has(hostname.NormalizeAlias(alias)) {
			if e.filter.admits(g) {
				return false
			}
			isKnown = true
		}
	}
	return isKnown
}

// describeNotLive says why a context that is not live gets no new sessions.
func describeNotLive(c *fsm.Context) string {
	if c.NotLive == fsm.HoldAll {
		return "its version of " + string(c.Path) + " was rolled back: no requests"
	}
	return "its version of " + string(c.Path) + " is not live: no new sessions"
}

// firstNotLive returns a context of n that is not live, or nil.
func firstNotLive(n *fsm.Node) *fsm.Context {
	for _, v := range n.VHosts {
		for i := range v.Contexts {
			if v.Contexts[i].NotLive != fsm.HoldNone {
				return &v.Contexts[i]
			}
		}
	}
	return nil
}
