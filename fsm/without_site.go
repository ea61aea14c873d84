package fsm

import "slices"

// Apply depends on this file, so a change requires a new schema version.

// siteRequiredSchema is the first schema version in which declared sites keep requests from the workers that have
// neither a site nor an alias.
const siteRequiredSchema = 11

// RequiresSite reports whether a worker gets requests only through a site, an alias or a rule that names its balancer.
// A worker that has lost its balancer setting would otherwise serve its site's application without the site's rules.
func (s *State) RequiresSite() bool {
	return s.Schema() >= siteRequiredSchema && len(s.Settings().Sites) > 0 && !s.Settings().ServeWithoutSite
}

// PredatesSiteRequirement reports whether s serves the workers without a site, although its settings cannot express that.
func (s *State) PredatesSiteRequirement() bool { return s.Schema() < siteRequiredSchema }

// IsLeftOut reports whether the virtual host v of n gets no requests at all, because s requires a site.
func (s *State) IsLeftOut(n *Node, v *VHost) bool {
	return s.RequiresSite() && n.needsSiteOrAlias() && s.lacksSiteAndAlias(n.Config.Balancer, v.Aliases) && !s.hasRuleFor(n.Config.Balancer)
}

// A HostWithoutSite is a virtual host that loses requests while a site is required.
type HostWithoutSite struct {
	Worker   JVMRoute
	Balancer string
	Aliases  []string // nil if the worker has yet to register them
}

// HostsWithoutSite lists these virtual hosts, whether or not s requires a site. It includes those whose
// workers are down or starting.
func (s *State) HostsWithoutSite() (list []HostWithoutSite) {
	add := func(worker JVMRoute, balancer string, aliases []string) {
		if s.losesRequests(balancer, aliases) {
			list = append(list, HostWithoutSite{worker, balancer, aliases})
		}
	}
	for _, n := range filtered(s.Nodes(), (*Node).needsSiteOrAlias) {
		if len(n.VHosts) == 0 {
			add(n.Route, n.Config.Balancer, nil)
		}
		for _, v := range n.VHosts {
			add(n.Route, n.Config.Balancer, v.Aliases)
		}
	}
	for _, o := range s.Outages() {
		if !s.isTCPPath(o.Path) {
			add(o.Worker, o.Balancer, o.Aliases)
		}
	}
	return list
}

// needsServeWithoutSite reports whether a raise of the schema version would take requests from an application.
func (s *State) needsServeWithoutSite() bool {
	if !s.PredatesSiteRequirement() || len(s.Settings().Sites) == 0 {
		return false
	}
	for d := range s.Departures() { // a worker that has been stopped can return
		isAbsent := !d.Static && s.registeredNode(d.Worker) == nil && !s.isTCPPath(d.Contexts[0].Path)
		if isAbsent && s.losesRequests(d.Balancer, d.Aliases) {
			return true
		}
	}
	return len(s.HostsWithoutSite()) > 0
}

// losesRequests reports whether a virtual host gets fewer requests while a site is required. The default balancer
// otherwise also gets the requests that no rule sends to it.
func (s *State) losesRequests(balancer string, aliases []string) bool {
	return s.lacksSiteAndAlias(balancer, aliases) && (balancer == Lower(s.Settings().DefaultBalancer) || !s.hasRuleFor(balancer))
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
