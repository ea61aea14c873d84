package fsm

import "slices"

// An outer context serves a declared site from outside the site's path: it encloses that path, or a rule
// rewrites to it. Its host and path can therefore be the name of another site's application.

// IsNameOfAnotherSite reports whether a host and context path belong to a declared site other than the one with
// the given hosts and balancer. It returns false for a balancer without sites.
func (s *State) IsNameOfAnotherSite(host string, context Path, hosts []string, balancer string) bool {
	if !s.hasSites(balancer) {
		return false
	}
	owner := s.SiteAt(host, context)
	return owner != nil && (owner.Balancer != balancer || !slices.Equal(owner.Hosts, hosts))
}

// OuterContexts returns the sorted paths of the deployed contexts that serve a declared site from outside its
// path. It returns nil unless the arguments are a host and the exact path of a site.
func (s *State) OuterContexts(host string, path Path) (paths []Path) {
	site := s.SiteAt(host, path)
	if site == nil || site.Path != string(path) || path == "/" {
		return nil
	}
	alone := siteVHost{hosts: site.Hosts, paths: []string{site.Path}, balancer: site.Balancer}
	rules := s.Settings().Rules
	for i := range rules {
		if rules[i].rewriteTarget() != "" {
			alone.addRewrite(&rules[i], s.sites)
		}
	}
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			if n.Config.Balancer != site.Balancer || !slices.Equal(v.Aliases, site.Hosts) {
				continue
			}
			for _, c := range v.Contexts {
				if !isWithin(string(c.Path), site.Path) && alone.routesTo(c.Path, s.sites) {
					paths = append(paths, c.Path)
				}
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}
