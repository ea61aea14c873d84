package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// Once a site is declared, a worker is left out unless a site, an alias or a rule that names its balancer publishes
// it; see fsm.State.RequiresSite.

// An aliasRequirement determines which virtual hosts without a site can get a request for which no rule names a balancer.
type aliasRequirement uint8

const (
	needsNoAlias aliasRequirement = iota
	needsListedAlias
	needsStaticAlias // shared.use_alias is false, so the names that workers list do not count
)

func aliasRequirementOf(s *fsm.State, mode aliasMode) aliasRequirement {
	switch {
	case !s.RequiresSite():
		return needsNoAlias
	case mode == aliasNever:
		return needsStaticAlias
	}
	return needsListedAlias
}

// leavesOut reports whether s admits no virtual host with these aliases in a balancer that has no site.
func (s *contextFilter) leavesOut(balancer string, a *aliasSet) bool {
	if s.requirement == needsNoAlias || a.matchesAll || a.exclusive {
		return false
	}
	hasAlias := a.listsNames && s.requirement == needsListedAlias
	return !hasAlias && !s.named.IsReserved(balancer)
}

// describeLeftOut returns the cause and the remedy for a worker that is left out.
func (t *Table) describeLeftOut(n *Node) (cause, remedy string) {
	cause = n.Route + " has neither a site nor an alias"
	remedy = "Start the worker with the balancer of its site, declare a site for its balancer, or give it an alias."
	if t.useAlias == aliasNever {
		cause = n.Route + " has no site, and shared.use_alias is false"
		remedy = "Start the worker with the balancer of its site, or declare a site for its balancer."
	}
	return cause, remedy + " To let such workers serve the undeclared host names, set shared.serve_without_site to true."
}

// LeftOutWorkers lists the workers that have contexts, none of which gets requests; see fsm.State.IsLeftOut.
func (t *Table) LeftOutWorkers() []*Node {
	if t.requirement == needsNoAlias {
		return nil
	}
	return t.NodesThat(func(n *Node) bool {
		record := n.Record()
		hasContexts := func(v fsm.VHost) bool { return len(v.Contexts) > 0 }
		getsRequests := func(v fsm.VHost) bool { return hasContexts(v) && !t.state.IsLeftOut(record, &v) }
		return slices.ContainsFunc(record.VHosts, hasContexts) && !slices.ContainsFunc(record.VHosts, getsRequests)
	})
}
