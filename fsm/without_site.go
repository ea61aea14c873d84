package fsm

import "slices"

// siteRequiredSchema is the first schema version in which declared sites keep requests from the workers that have
// neither a site nor an alias.
const siteRequiredSchema = 11

// RequiresSite reports whether a worker gets requests only through a site, an alias or a rule that names its balancer.
// A worker that has lost its balancer setting would otherwise serve its site's application without the site's rules.
func (s *State) RequiresSite() bool {
	return s.Schema() >= siteRequiredSchema && len(s.Settings().Sites) > 0 && !s.Settings().ServeWithoutSite
}

// IsLeftOut reports whether the virtual host v of n gets no requests, because s requires a site.
func (s *State) IsLeftOut(n *Node, v *VHost) bool {
	return s.RequiresSite() && n.needsSiteOrAlias() && s.lacksSiteAndAlias(n.Config.Balancer, v.Aliases) && !s.hasRuleFor(n.Config.Balancer)
}

// Apply depends on the remaining functions, so a change requires a new schema version.

// needsServeWithoutSite reports whether s, whose schema version requires no site yet, has an application that would then
// lose requests. That includes the applications whose workers are down or starting.
func (s *State) needsServeWithoutSite() bool {
	if s.Schema() >= siteRequiredSchema || len(s.Settings().Sites) == 0 {
		return false
	}
	losesRequests := func(balancer string, aliases []string) bool {
		// The default balancer also gets the requests that no rule sends to it.
		return s.lacksSiteAndAlias(balancer, aliases) && (balancer == Lower(s.Settings().DefaultBalancer) || !s.hasRuleFor(balancer))
	}
	for _, n := range filtered(s.Nodes(), (*Node).needsSiteOrAlias) {
		isStarting := len(n.VHosts) == 0 && losesRequests(n.Config.Balancer, nil)
		if isStarting || slices.ContainsFunc(n.VHosts, func(v VHost) bool { return losesRequests(n.Config.Balancer, v.Aliases) }) {
			return true
		}
	}
	return slices.ContainsFunc(s.Outages(), func(o *Outage) bool { return !s.isTCPPath(o.Path) && losesRequests(o.Balancer, o.Aliases) })
}

// needsSiteOrAlias is false for a worker that an operator has published: a static one, or one behind a TCP listener.
func (n *Node) needsSiteOrAlias() bool { return !n.Config.Fixed && !n.Config.IsTCP() }

func (s *State) lacksSiteAndAlias(balancer string, aliases []string) bool {
	if s.hasSites(balancer) || slices.Contains(aliases, "*") {
		return false
	}
	return s.Settings().UseAlias == "false" || !ListsNames(aliases)
}

func (s *State) hasRuleFor(balancer string) bool {
	return slices.ContainsFunc(s.Settings().Rules, func(r Rule) bool { return Lower(r.Balancer) == balancer })
}
