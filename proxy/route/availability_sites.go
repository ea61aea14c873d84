package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// This file adds the declared sites to the samples; see availability.go.

// checkVacantSites routes samples for the declared sites that have no worker, unless they are in maintenance.
func (s *survey) checkVacantSites() {
	t := s.table
	if t.sites == nil {
		return
	}
	var vacant []*declaredSite
	for _, list := range t.sites.byBalancer {
		for _, x := range list {
			if !t.hasWorkers(x) && !t.hasHoldWithin(x) {
				vacant = append(vacant, x)
			}
		}
	}
	slices.SortFunc(vacant, func(a, b *declaredSite) int { return cmp.Compare(a.position, b.position) })
	for _, x := range vacant {
		s.checkSite(origin{}, s.representatives(x.vhost.inDeclaredOrder()), x.Path)
	}
}

// hasHoldWithin reports whether an application of x is drained or held under one of the hosts of x.
func (t *Table) hasHoldWithin(x *declaredSite) bool {
	return slices.ContainsFunc(t.maintenance.list, func(h heldApp) bool {
		return len(h.hosts) > 0 && t.sites.find(h.hosts[0], string(h.Path)) == x
	})
}

// vacantSiteFailure returns the result of a sample for a site that has no worker.
func (s *survey) vacantSiteFailure(x *declaredSite) sampleResult {
	key := findingKey{vacant: x}
	s.findings[key] = cmp.Or(s.findings[key], &Unserved{Path: x.Path, Site: x.Site, Balancer: x.Balancer})
	return sampleResult{failure: s.findings[key]}
}

// pathOr returns the path of s, or the given one if s is nil.
func (s *declaredSite) pathOr(context string) string {
	if s == nil {
		return context
	}
	return s.Path
}

// classOf returns a number that is equal for normalized hosts that match the same sites, and 0 if there are none.
// It accepts a nil table.
func (x *siteTable) classOf(host string) (sum uint64) {
	for i := 0; x != nil && i < len(host); i++ {
		if i == 0 || host[i] == '.' {
			for _, s := range x.byHost[host[i:]] {
				sum += hashOf(s.usageKey)
			}
		}
	}
	return sum
}

// hostsOfRequired returns the hosts of an item of shared.applications, or else those of its balancer's sites.
func (t *Table) hostsOfRequired(a *expectedApp) (hosts []string) {
	if len(a.hosts) > 0 {
		return a.hosts
	}
	for _, x := range t.sites.of(a.balancer) {
		hosts = append(hosts, x.vhost.inDeclaredOrder()...)
	}
	return hosts
}

// inDeclaredOrder returns the normalized hosts of a site, so that the one that names it is sampled first.
func (a *aliasSet) inDeclaredOrder() (names []string) {
	for _, host := range a.raw {
		names = append(names, hostname.NormalizeAlias(host))
	}
	return names
}
