package route

import (
	"slices"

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
	if !t.hasName(a, host) {
		_, isListed := t.aliasForHost(host)
		return longer && (slices.Contains(a.hosts, "*") || t.wouldServe(a.aliases.listsNone, a.balancer, host, isListed))
	}
	if longer {
		return g == nil || !t.hasCloserSite(a, host)
	}
	// If the host is neither registered nor remembered, g may be another host's application.
	return !t.belongsToHost(host, g)
}

// hasName reports whether host is one of the names of a. The aliases of a stock server do not count.
func (t *Table) hasName(a *expectedApp, host string) bool {
	if !hostname.Matches(a.hosts, host) {
		return false
	}
	countsAllAliases := a.outage == nil || t.useAlias != aliasAuto
	return countsAllAliases || (!isStockName(host) && !a.aliases.listsNone)
}

// hasCloserSite reports whether host resolves to a listed alias that is more specific than the wildcard by
// which a matches it.
func (t *Table) hasCloserSite(a *expectedApp, host string) bool {
	if slices.Contains(a.hosts, "*") {
		return false
	}
	for name := host; name != "" && !slices.Contains(a.hosts, name); name = parentWildcard(name) {
		if t.isListed(name) {
			return t.expected.byHost[name] != nil
		}
	}
	return false
}

// missingSite returns an item with min_workers that names host, if no worker lists that name. The item then
// protects the name at every path, unless a rule requires another balancer.
func (t *Table) missingSite(host string, g *pathGroup, balancer string) *expectedApp {
	if g == nil || t.useAlias != aliasAuto {
		return nil
	}
	a := t.expected.itemListing(host)
	if a == nil || a.required == 0 || !a.isIn(balancer) || t.belongsToHost(host, g) {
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

// belongsToHost reports whether g, which has matched a request, is meant for host: the name is listed or
// is a stock server's, or g serves all hosts.
func (t *Table) belongsToHost(host string, g *pathGroup) bool {
	if _, isListed := t.aliasForHost(host); isListed || (isStockName(host) && t.hasAlias(host)) {
		return true
	}
	_, hasCatchAll := t.aliases.get("*")
	return hasCatchAll && slices.ContainsFunc(g.hostGroups, func(p hostGroup) bool { return p.aliases.matchesAll })
}
