package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// takesPrecedence reports whether a request for host would go to a instead of g if a had a worker.
func (t *Table) takesPrecedence(a *expectedApp, host string, g *pathGroup) bool {
	longer := g == nil || len(a.path) > len(g.path)
	switch {
	case a.outage == nil && len(a.hosts) > 0 && !hostname.Matches(a.hosts, host):
		return false
	case a.outage == nil && len(a.hosts) == 0:
		// If workers have the application for other hosts, their aliases determine its hosts.
		if !longer {
			return false
		}
		own, deployed := t.paths.get(a.path)
		return !deployed || (a.balancer != "" && !t.admitsGroup(own, &contextFilter{balancer: a.balancer}))
	case t.useAlias == aliasNever:
		return longer
	}
	if !hostname.Matches(a.hosts, host) {
		_, known := t.aliasForHost(host)
		return longer && (t.ignoresHost(known) || slices.Contains(a.hosts, "*"))
	}
	if longer {
		return g == nil || !t.hasCloserSite(a, host)
	}
	// If the host is neither registered nor remembered, g may be another host's application.
	return !t.belongsToHost(host, g)
}

// hasCloserSite reports whether host resolves to a listed alias that is more specific than the wildcard by
// which a matches it.
func (t *Table) hasCloserSite(a *expectedApp, host string) bool {
	if slices.Contains(a.hosts, "*") {
		return false
	}
	for name := host; name != "" && !slices.Contains(a.hosts, name); name = parentWildcard(name) {
		if t.isKnownAlias(name) {
			return t.expected.byHost[name] != nil
		}
	}
	return false
}

// missingSite returns an item that names host, if no worker has that name and g belongs to another site.
// The item then protects the name at every path, unless a rule requires another balancer. Workers without a
// site name count as another site only with min_workers, because they usually are the site.
func (t *Table) missingSite(host string, g *pathGroup, balancer string) *expectedApp {
	if g == nil || t.useAlias != aliasAuto {
		return nil
	}
	a := t.expected.itemListing(host)
	if a == nil || !a.isIn(balancer) || t.belongsToHost(host, g) {
		return nil
	}
	if a.required == 0 && !t.hasRival(a, g, balancer) {
		return nil
	}
	return a
}

// itemListing returns an item that names host, exactly or with a wildcard, or nil.
func (e *expectedApps) itemListing(host string) *expectedApp {
	if len(e.byHost) == 0 || len(host) > maxDomainLength {
		return nil
	}
	a := e.byHost[host]
	for dot := 0; a == nil && dot < len(host); dot++ {
		if host[dot] == '.' {
			a = e.byHost[host[dot:]]
		}
	}
	return a
}

// hasRival reports whether g has a site that unknown hosts can reach, and that has none of the hosts of a,
// with or without "www".
func (t *Table) hasRival(a *expectedApp, g *pathGroup, balancer string) bool {
	filter := contextFilter{checkExclusive: true, balancer: balancer}
	isOwn := func(name string) bool {
		isVariant := func(host string) bool { return strings.TrimPrefix(host, "www.") == strings.TrimPrefix(name, "www.") }
		return hostname.Matches(a.hosts, name) || slices.ContainsFunc(a.hosts, isVariant)
	}
	return slices.ContainsFunc(g.hostGroups, func(p hostGroup) bool {
		site := p.anyContext().ID().Host
		isReachableSite := filter.admits(&p) && site != "" && !t.isUnclaimed(site)
		return isReachableSite && !slices.ContainsFunc(p.aliases.names, isOwn)
	})
}

// belongsToHost reports whether g, which has matched a request, is meant for host: the name is a known
// alias, or g serves all hosts.
func (t *Table) belongsToHost(host string, g *pathGroup) bool {
	if _, known := t.aliasForHost(host); known {
		return true
	}
	_, hasCatchAll := t.aliases.get("*")
	return hasCatchAll && slices.ContainsFunc(g.hostGroups, func(p hostGroup) bool { return p.aliases.matchesAll })
}
