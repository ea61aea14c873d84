package fsm

import "slices"

// SiteOfContext resolves an operator's selector for an application. If it belongs to a declared site, the results
// are the host under which its holds and deployments are stored, and the site's balancer. Otherwise, they are the
// given host and "".
func (s *State) SiteOfContext(host string, context Path) (name, balancer string) {
	v := s.sites.vhostOfContext(host, context)
	if v == nil {
		return host, ""
	}
	return s.sites.nameOf(v, context), v.balancer
}

// AppHoldAlias returns the alias under which the drain or hold of an application on all workers is stored. Unlike
// SiteOfContext, it keeps a host that only a wildcard matches, so that one tenant can be held.
func (s *State) AppHoldAlias(host string, context Path) string {
	if v := s.sites.vhostOfName(CanonicalHost(host), context); v != nil {
		return s.sites.nameOf(v, context)
	}
	return host
}

// vhostOfContext is like siteAt, but also finds a context outside the path of its site, such as the target of a rewrite.
func (x *siteIndex) vhostOfContext(host string, context Path) *siteVHost {
	host = CanonicalHost(host)
	v := x.vhostOfName(host, context)
	for dot := 0; v == nil && dot < len(host); dot++ {
		if host[dot] == '.' {
			v = x.vhostOfName("*"+host[dot:], context)
		}
	}
	return v
}

func (x *siteIndex) vhostOfName(name string, context Path) *siteVHost {
	if site := x.longestPathOf(name, string(context)); site != nil {
		return x.vhostOfSite(site)
	}
	if x.siteAt(name, string(context)) != nil {
		return nil // the name belongs to a site with a wildcard
	}
	for _, site := range x.byHost.get(name) {
		if v := x.vhostOfSite(site); v.routesTo(context, x) {
			return v
		}
	}
	return nil
}

func (x *siteIndex) vhostOfSite(site *Site) *siteVHost {
	return x.vhostWithHosts(site.Balancer, site.Hosts)
}

// vhostWithHosts returns the virtual host of a balancer that has exactly these hosts, or nil.
func (x *siteIndex) vhostWithHosts(balancer string, hosts []string) *siteVHost {
	if len(hosts) == 0 {
		return nil
	}
	for _, v := range x.vhostsNamed(balancer, hosts[0]) {
		if slices.Equal(v.hosts, hosts) {
			return v
		}
	}
	return nil
}

// vhostsNamed returns the virtual hosts of a balancer that have a host.
func (x *siteIndex) vhostsNamed(balancer, host string) []*siteVHost {
	list := x.vhostsByHost.get(host)
	return filtered(list, func(v *siteVHost) bool { return v.balancer == balancer })
}

// nameOf returns the first host of v, unless the context belongs to another site under that host.
func (x *siteIndex) nameOf(v *siteVHost, context Path) string {
	at := slices.IndexFunc(v.hosts, func(host string) bool { return x.vhostOfName(host, context) == v })
	return v.hosts[max(at, 0)]
}

// vhostsWith returns the virtual hosts of a balancer's sites that can have a context.
func (x *siteIndex) vhostsWith(balancer string, context Path) []*siteVHost {
	planned, _ := x.vhosts.Get(balancer)
	return filtered(planned, func(v *siteVHost) bool { return v.canHave(context, x) })
}

func filtered[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(element T) bool { return !keep(element) })
}
