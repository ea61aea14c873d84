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

// needsServeWithoutSite reports whether s, whose schema version requires no site yet, has an application that would then
// lose requests. That includes the applications whose workers are down or starting.
//
// Apply depends on the result, so a change requires a new schema version.
func (s *State) needsServeWithoutSite() bool {
	settings := s.Settings()
	if s.Schema() >= siteRequiredSchema || len(settings.Sites) == 0 {
		return false
	}
	isLeftOut := func(balancer string, aliases []string) bool {
		hasAlias := slices.Contains(aliases, "*") || (ListsNames(aliases) && settings.UseAlias != "false")
		namesBalancer := func(r Rule) bool { return Lower(r.Balancer) == balancer }
		hasRule := balancer != Lower(settings.DefaultBalancer) && slices.ContainsFunc(settings.Rules, namesBalancer)
		return !s.hasSites(balancer) && !hasAlias && !hasRule
	}
	for _, n := range s.Nodes() {
		if n.Config.Fixed || n.Config.IsTCP() {
			continue
		}
		isStarting := len(n.VHosts) == 0 && isLeftOut(n.Config.Balancer, nil)
		if isStarting || slices.ContainsFunc(n.VHosts, func(v VHost) bool { return isLeftOut(n.Config.Balancer, v.Aliases) }) {
			return true
		}
	}
	return slices.ContainsFunc(s.Outages(), func(o *Outage) bool { return !s.isTCPPath(o.Path) && isLeftOut(o.Balancer, o.Aliases) })
}
