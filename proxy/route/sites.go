package route

import (
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// The state gives the workers of a declared site a virtual host with the site's hosts. This file assigns requests
// to those virtual hosts. Their names are not in Table.aliases, so they influence no other request.

// A declaredSite is a compiled element of shared.sites.
type declaredSite struct {
	*fsm.Site
	position int
	vhost    *aliasSet
	usageKey string // in Table.siteUsage
}

// siteTable holds the declared sites. It is immutable.
type siteTable struct {
	byHost       map[string][]*declaredSite // by normalized host; sorted by path
	byBalancer   map[string][]*declaredSite
	hasWildcards bool
	hasPaths     bool // some site has another path than /
}

// compileSites returns nil for an empty list.
func compileSites(list []fsm.Site) *siteTable {
	if len(list) == 0 {
		return nil
	}
	x := &siteTable{byHost: map[string][]*declaredSite{}, byBalancer: map[string][]*declaredSite{}}
	for i := range list {
		s := &declaredSite{Site: &list[i], position: i, vhost: newSiteAliases(list[i].Hosts, list[i].Balancer)}
		s.usageKey = usageKeyOf(s.vhost, s.Path)
		x.hasPaths = x.hasPaths || s.Path != "/"
		x.byBalancer[s.Balancer] = append(x.byBalancer[s.Balancer], s)
		for _, name := range s.vhost.names {
			x.byHost[name] = append(x.byHost[name], s)
			x.hasWildcards = x.hasWildcards || strings.HasPrefix(name, ".")
		}
	}
	for _, sites := range x.byHost {
		slices.SortFunc(sites, func(a, b *declaredSite) int { return a.comparePath(b.Path) })
	}
	return x
}

// newSiteAliases returns the alias set of a declared site. It equals no set that a worker can register.
func newSiteAliases(hosts []string, balancer string) *aliasSet {
	a := newAliases(hosts, true)
	a.owner, a.key = balancer, a.key+","+hosts[0]+",,"+balancer
	return a
}

// aliasesOf is like newSiteAliases, but shares the set of the site.
func (x *siteTable) aliasesOf(hosts []string, balancer string) *aliasSet {
	for _, s := range x.byHost[hostname.NormalizeAlias(hosts[0])] {
		if s.Balancer == balancer && slices.Equal(s.Hosts, hosts) {
			return s.vhost
		}
	}
	return newSiteAliases(hosts, balancer)
}

// find is fsm.State.SiteAt for a normalized host. It allocates nothing, and accepts a nil table.
func (x *siteTable) find(host, path string) *declaredSite {
	if x == nil {
		return nil
	}
	s := x.longestPathOf(host, path)
	if s != nil || !x.hasWildcards {
		return s
	}
	for dot := max(0, len(host)-maxDomainLength); s == nil && dot < len(host); dot++ {
		if host[dot] == '.' {
			s = x.longestPathOf(host[dot:], path)
		}
	}
	return s
}

func (x *siteTable) longestPathOf(name, path string) *declaredSite {
	for sites := x.byHost[name]; len(sites) > 0; {
		if last := sites[len(sites)-1]; isWithinContext(path, last.Path) {
			return last
		}
		// Only a site that sorts before the path can enclose it.
		at, found := slices.BinarySearchFunc(sites, path, (*declaredSite).comparePath)
		if found {
			return sites[at]
		}
		end := strings.LastIndexByte(path[:min(len(path), fsm.MaxContext+1)], '/')
		if len(path) <= 1 {
			return nil
		}
		sites, path = sites[:at], path[:max(1, end)]
	}
	return nil
}

func (s *declaredSite) comparePath(path string) int { return strings.Compare(s.Path, path) }

// of returns the sites of a balancer. It accepts a nil table.
func (x *siteTable) of(balancer string) []*declaredSite {
	if x == nil {
		return nil
	}
	return x.byBalancer[balancer]
}

// ownerOf returns the balancer of n if it has declared sites, and otherwise "".
func (t *Table) ownerOf(n *fsm.Node) string {
	if t.sites.of(n.Config.Balancer) == nil {
		return ""
	}
	return n.Config.Balancer
}

// siteOf returns the declared site of a request, or nil.
func (t *Table) siteOf(f *Request) *declaredSite {
	if t.sites == nil || f.isTCP {
		return nil
	}
	return t.sites.find(f.host, f.OriginalPath())
}

// outerSite returns own, the site of a request, if the filter admits its contexts, and the given one is outside
// its path. The name of that context can be another site's, so the site's URL names the application. Otherwise it
// returns nil.
func (x *siteTable) outerSite(own *declaredSite, s *contextFilter, host, context string) *declaredSite {
	if own == nil || own != s.site || isWithinContext(context, own.Path) {
		return nil
	}
	if owner := x.find(host, context); owner != nil && owner.vhost.key == own.vhost.key {
		return nil // the context is named after a site with the same hosts and balancer
	}
	return own
}

func (s *declaredSite) id() appid.ID { return appid.ID{Host: s.Hosts[0], Path: fsm.Path(s.Path)} }

// isDeclaredRoute reports whether shared.sites decides where a request goes, given its site, which can be nil,
// and the balancer that a rule requires, or "".
func (t *Table) isDeclaredRoute(own *declaredSite, balancer string) bool {
	return own != nil || t.sites.of(balancer) != nil
}

// findSiteGroup implements findGroupIn if isDeclaredRoute is true.
func (t *Table) findSiteGroup(s *contextFilter, own *declaredSite, host, path, balancer string) *pathGroup {
	if own != nil && (balancer == "" || balancer == own.Balancer) {
		*s = own.filter()
		return t.longestMatchOfSite(path, s)
	}
	if others := t.sites.of(balancer); others != nil {
		return t.findAmongSites(s, others, host, path)
	}
	// A rule has selected a balancer without sites. Its own aliases count, but not those of other balancers.
	name, _ := t.aliasForHost(host)
	*s = contextFilter{balancer: balancer, alias: name, byHost: true, checkExclusive: true}
	if g := t.longestMatch(path, s); g != nil {
		return g
	}
	s.byHost = false
	s.unlisted = t.withholdsUnlisted(s, host)
	return t.longestMatch(path, s)
}

// longestMatchOfSite is like longestMatch for the filter of a site. It returns a group without an index, which
// saves each request a second lookup.
func (t *Table) longestMatchOfSite(path string, s *contextFilter) *pathGroup {
	end := 0
	if len(t.depths) > 0 && len(path) > 1 {
		end = t.deepestEnd(path)
	}
	for ; end > 0; end = strings.LastIndexByte(path[:end], '/') {
		if g := t.groupOfSite(path[:end], s); g != nil {
			return g
		}
	}
	return t.groupOfSite("/", s)
}

// groupOfSite returns a group with the site's contexts at a path, or nil if it has none.
func (t *Table) groupOfSite(path string, s *contextFilter) *pathGroup {
	g, exists := t.paths.get(path)
	switch {
	case exists && g.index != nil:
		own, _ := g.index.exclusive.get(s.site.vhost.key)
		return own
	case exists && s.admitsAny(g):
		return g
	}
	return nil
}

// findAmongSites finds the longest context among the sites of a balancer that a rule has selected. Of several
// sites with that context, it prefers one with the request's host, and then the first.
func (t *Table) findAmongSites(s *contextFilter, sites []*declaredSite, host, path string) (best *pathGroup) {
	*s = sites[0].filter()
	for _, other := range sites {
		filter := other.filter()
		g := t.longestMatch(path, &filter)
		if g == nil {
			continue
		}
		isLonger := best == nil || len(g.path) > len(best.path)
		if isLonger || (g == best && hostname.Matches(other.vhost.names, host)) {
			*s, best = filter, g
		}
	}
	return best
}

func (s *declaredSite) filter() contextFilter { return contextFilter{site: s, balancer: s.Balancer} }

func usageKeyOf(vhost *aliasSet, path string) string {
	if path == "/" {
		return vhost.key
	}
	return vhost.key + path
}

// isAnyBelowRoot reports whether some site has another path than /. x can be nil.
func (x *siteTable) isAnyBelowRoot() bool { return x != nil && x.hasPaths }

// setSites replaces the declared sites.
func (b *builder) setSites(sites *siteTable) {
	needsRecount := sites.isAnyBelowRoot() != b.sites.isAnyBelowRoot()
	b.sites = sites
	if !needsRecount {
		return
	}
	b.siteUsage = counterMap{}
	b.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			b.countSiteUsage(&w.entries[i], +1)
		}
	})
}

// countSiteUsage counts a context of a site for its path and for each enclosing one. While all sites are
// at /, it counts only that.
func (b *builder) countSiteUsage(x *entry, delta int) {
	switch {
	case x.aliases.owner == "":
	case b.sites.isAnyBelowRoot():
		for path := range contextPrefixes(string(x.id.path)) {
			b.siteUsage.add(b.cow, usageKeyOf(x.aliases, path), delta)
		}
	default:
		b.siteUsage.add(b.cow, usageKeyOf(x.aliases, "/"), delta)
	}
}

// hasWorkers reports whether a worker has a context within the path of s.
func (t *Table) hasWorkers(s *declaredSite) bool {
	_, has := t.siteUsage.get(s.usageKey)
	return has
}

// missingOfSite is missingApp for a request that goes to a declared site.
func (t *Table) missingOfSite(s *declaredSite, path string, g *pathGroup) *expectedApp {
	for g == nil || len(path) > len(g.path) {
		for _, chunk := range t.expected.outages {
			if a := s.expectedAt(chunk, path); a != nil {
				return a
			}
		}
		if a := s.expectedAt(t.expected.required, path); a != nil || len(path) <= 1 {
			return a
		}
		path = path[:max(1, strings.LastIndexByte(path, '/'))]
	}
	return nil
}

// expectedAt returns the application of s at a path in a sorted list, or nil. An item of shared.applications
// must name the site by a host or by its balancer.
func (s *declaredSite) expectedAt(list []*expectedApp, path string) *expectedApp {
	at, _ := slices.BinarySearchFunc(list, path, func(a *expectedApp, path string) int { return strings.Compare(a.path, path) })
	for ; at < len(list) && list[at].path == path; at++ {
		a := list[at]
		namesSite := slices.ContainsFunc(a.hosts, s.vhost.has) || (len(a.hosts) == 0 && a.balancer != "")
		if !namesSite || !a.isIn(s.Balancer) {
			continue
		}
		if a.outage != nil || isWithinContext(path, s.Path) {
			return a
		}
	}
	return nil
}

// isHeldBy reports whether a hold on a path of a request applies to it, given that it goes to s. The hold can name
// any host of s, or one tenant of a wildcard. isDeployed is set if the site has a context at the held path.
func (s *declaredSite) isHeldBy(h *heldApp, host string, isDeployed bool) bool {
	if !isDeployed && !isWithinContext(string(h.Path), s.Path) {
		return false
	}
	return len(h.hosts) == 0 || s.vhost.has(h.hosts[0]) || h.hosts[0] == host
}

// respondWithoutSiteWorker sets d to the response for a declared site that has no worker.
func (d *Decision) respondWithoutSiteWorker(s *declaredSite, tr *trace) {
	d.Path, d.RetryAfter = s.Path, 1
	d.respondLocally(NoWorker, http.StatusServiceUnavailable)
	if tr != nil {
		tr.add("choose", "no worker of the balancer %s has an application for this site; see `quorate contexts`", s.Balancer)
	}
}

// addSite explains which site a request belongs to, and which one it goes to.
func (tr *trace) addSite(t *Table, f *Request, s *contextFilter) {
	switch own := t.siteOf(f); {
	case own != nil && own == s.site:
		tr.add("site", "%s%s (shared.sites[%d]): only the balancer %s is considered", own.Hosts[0], own.Path, own.position, own.Balancer)
	case own != nil:
		tr.add("site", "%s%s (shared.sites[%d]), but a rule selects the balancer %s", own.Hosts[0], own.Path, own.position, s.balancer)
	case s.site != nil:
		tr.add("site", "none, but a rule selects the balancer %s", s.balancer)
	case t.sites != nil:
		tr.add("site", "none in shared.sites has this host and path, so only balancers without a site are considered")
	}
}
