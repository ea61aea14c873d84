package stateview

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// SiteThatTakes returns the declared site that keeps the requests for a host and path from a balancer. It returns
// nil if there is none, or if a rule for that host selects the balancer.
func SiteThatTakes(s *fsm.State, balancer, host string, path fsm.Path) *fsm.Site {
	site := s.SiteAt(host, path)
	if site == nil || site.Balancer == balancer {
		return nil
	}
	id := appid.ID{Host: fsm.CanonicalHost(host), Path: path}
	rules := s.Settings().Rules
	for i := range rules {
		if r := &rules[i]; fsm.Lower(r.Balancer) == balancer && (len(r.Hosts) == 0 || id.Selects(r.Hosts, path)) {
			return nil
		}
	}
	return site
}

// isSelectedByAlias reports whether there are declared sites, but none for the balancer of the HTTP worker n.
func isSelectedByAlias(s *fsm.State, n *fsm.Node) bool {
	return len(s.Settings().Sites) > 0 && len(s.SitesOf(n.Config.Balancer)) == 0 && !n.Config.IsTCP()
}

// isDisplaced reports whether a context has site names, and declared sites of other balancers take all of them.
func isDisplaced(s *fsm.State, n *fsm.Node, aliases []string, path fsm.Path) bool {
	if !isSelectedByAlias(s, n) {
		return false
	}
	names := s.SiteNames(aliases[:min(len(aliases), api.MostAliases)], n.Route, n.Config.Host)
	isFree := func(name string) bool { return SiteThatTakes(s, n.Config.Balancer, name, path) == nil }
	return len(names) > 0 && !slices.ContainsFunc(names, isFree)
}

// WhyDisplaced returns why declared sites keep all requests for the selected applications from a worker, or "". An
// empty path selects all of its applications.
func WhyDisplaced(s *fsm.State, worker fsm.JVMRoute, id appid.ID) string {
	n := s.Node(worker)
	if n == nil || !isSelectedByAlias(s, n) {
		return ""
	}
	hasApplication := false
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if id.Path != "" && !id.Selects(v.Aliases, c.Path) {
				continue
			}
			isHostTaken := id.Host != "" && SiteThatTakes(s, n.Config.Balancer, id.Host, c.Path) != nil
			if !isHostTaken && !isDisplaced(s, n, v.Aliases, c.Path) {
				return ""
			}
			hasApplication = true
		}
	}
	if !hasApplication {
		return ""
	}
	return "is in the balancer " + n.Config.Balancer + ", but shared.sites gives its requests to another; see `quorate contexts`"
}

// countsFor reports whether a context that matches an item of shared.applications counts towards its min_workers.
func countsFor(s *fsm.State, item *fsm.Application, n *fsm.Node, aliases []string) bool {
	if len(s.SitesOf(item.Balancer)) > 0 {
		return true // even if the name of the context belongs to another site
	}
	path := fsm.Path(item.Context)
	isTaken := func(host string) bool { return SiteThatTakes(s, n.Config.Balancer, host, path) != nil }
	if !slices.ContainsFunc(item.Hosts, isTaken) {
		return !isDisplaced(s, n, aliases, path)
	}
	return slices.ContainsFunc(item.Hosts, func(host string) bool {
		return !isTaken(host) && appid.ID{Host: host, Path: path}.Selects(aliases, path)
	})
}

// unroutedOf lists the contexts of n that shared.sites keeps requests from.
func unroutedOf(s *fsm.State, n *fsm.Node) (list []api.Unrouted) {
	if isSelectedByAlias(s, n) {
		return takenContextsOf(s, n)
	}
	for _, v := range s.UnroutedContexts(n) {
		for _, c := range v.Contexts {
			list = append(list, api.Unrouted{Path: string(c.Path), Aliases: v.Aliases[:min(len(v.Aliases), api.MostAliases)],
				Why: "no site of the balancer " + n.Config.Balancer + " routes to it"})
		}
	}
	return list
}

// takenContextsOf lists the contexts of n with those of their aliases that declared sites take.
func takenContextsOf(s *fsm.State, n *fsm.Node) (list []api.Unrouted) {
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			var taken, owners []string
			for _, alias := range v.Aliases[:min(len(v.Aliases), api.MostAliases)] {
				if site := SiteThatTakes(s, n.Config.Balancer, alias, c.Path); site != nil {
					taken, owners = append(taken, alias), append(owners, site.Balancer)
				}
			}
			if taken != nil {
				slices.Sort(owners)
				why := "shared.sites gives these requests to the balancer " + textfmt.Some(slices.Compact(owners), 3)
				list = append(list, api.Unrouted{Path: string(c.Path), Aliases: taken, Why: why})
			}
		}
	}
	return list
}
