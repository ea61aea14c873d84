package whatif

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// A change of shared.sites renames applications, so their identities cannot be compared. Instead, this file compares
// the workers that the same requests reach.

// A siteImpact is the effect of a change of sites.
type siteImpact struct {
	// lost lists the applications that lose one of their own names, or that no request reaches any more, sorted.
	lost []appid.ID
	// warnings describes all requests that no longer reach their application. For those that are not in lost,
	// only the operator knows whether clients send them.
	warnings []string
}

// changesSites reports whether the change affects shared.sites.
func (c *Change) changesSites() bool {
	return !slices.EqualFunc(c.Before.Settings().Sites, c.After().Settings().Sites, func(a, b fsm.Site) bool {
		return slices.Equal(a.Hosts, b.Hosts) && a.Path == b.Path && a.Balancer == b.Balancer
	})
}

// siteImpact is empty unless the sites change.
func (c *Change) siteImpact() siteImpact {
	if !c.changesSites() {
		return siteImpact{}
	}
	return c.sites.get(func() siteImpact { return compareSites(c.Before, c.After()) })
}

func lostSites(c *Change) []finding {
	lost := appid.Strings(c.siteImpact().lost)
	if len(lost) == 0 {
		return nil
	}
	list := objection("after this change of shared.sites, clients would no longer reach %s", textfmt.Some(lost, 20))
	list[0].Hint = "Declare a site for each of them, or first move their workers to the site's balancer"
	return list
}

func diversionWarnings(c *Change) []string { return c.siteImpact().warnings }

func compareSites(before, after *fsm.State) siteImpact {
	if settled := settledHosts(before, after); len(settled) > 0 {
		samples, isComplete := samplesOf(before, after, settled)
		c := compareSamples(tableWithout(before, settled), tableWithout(after, settled), samples)
		if len(c.diversions) == 0 { // otherwise, whether they are losses depends on what all hosts still reach
			return siteImpact{warnings: c.warnings(isComplete)}
		}
	}
	return compareAllHosts(before, after)
}

func compareAllHosts(before, after *fsm.State) siteImpact {
	samples, isComplete := samplesOf(before, after, nil)
	c := compareSamples(proxy.PreviewTableOf(before), proxy.PreviewTableOf(after), samples)
	return siteImpact{lost: c.losses(), warnings: c.warnings(isComplete)}
}

func compareSamples(before, after *route.Table, samples map[address]bool) *comparison {
	c := &comparison{before: before, after: after, stillReached: map[workerContext]bool{}}
	for p := range pairsIn(before, after, samples) {
		c.compare(p)
	}
	return c
}

// losses returns siteImpact.lost. An application appears under its identity only if it loses none of its own addresses.
func (c *comparison) losses() (lost []appid.ID) {
	isListed := map[workerContext]bool{}
	var unreached []route.Deployment
	for _, d := range c.diversions {
		switch {
		case c.isSpare(d):
		case c.isOwnAddress(d) && !c.isRetired(d):
			lost = append(lost, appid.ID{Host: d.host, Path: fsm.Path(d.path)})
			isListed[keyOf(d.from[0])] = true
		case !slices.ContainsFunc(d.from, c.isStillReached) && !c.keepsOtherHosts(d):
			unreached = append(unreached, d.from[0])
		}
	}
	for _, d := range unreached {
		if !isListed[keyOf(d)] {
			lost = append(lost, d.Context.ID())
		}
	}
	slices.SortFunc(lost, appid.ID.Compare)
	return slices.Compact(lost)
}

// A comparison holds the state of one call of compareSamples.
type comparison struct {
	before, after *route.Table
	diversions    []diversion
	stillReached  map[workerContext]bool // by some sample, after the change
}

type workerContext struct {
	worker string
	path   fsm.Path
}

func keyOf(d route.Deployment) workerContext { return workerContext{d.Node.Route, d.Context.Path} }

// A diversion is an address whose requests no longer reach their application.
type diversion struct {
	address
	from, to []route.Deployment // only the latter can be empty
	byRule   bool               // a rule responds after the change, for example with a redirect
}

func (d diversion) balancer() string { return d.from[0].Balancer() }
func (d diversion) context() string  { return string(d.from[0].Context.Path) }

// compare records the diversions of a pair.
func (c *comparison) compare(p pair) {
	from, to := p.before.Contexts, p.after.Contexts
	for _, d := range to {
		c.stillReached[keyOf(d)] = true
	}
	// During a roll to another balancer, two balancers share the requests.
	byBalancer := map[string][]route.Deployment{}
	for _, d := range from {
		byBalancer[d.Balancer()] = append(byBalancer[d.Balancer()], d)
	}
	for _, name := range slices.Sorted(maps.Keys(byBalancer)) {
		if !c.isSameApplication(byBalancer[name], to) {
			c.diversions = append(c.diversions, diversion{address: p.address, from: byBalancer[name], to: to, byRule: !p.after.IsForwarded})
		}
	}
}

// isSameApplication reports whether the contexts have the same path and a worker in common. A static worker that
// the same change adds counts as a replacement.
func (c *comparison) isSameApplication(from, to []route.Deployment) bool {
	return slices.ContainsFunc(to, func(next route.Deployment) bool {
		isReplacement := c.before.Node(next.Node.Route) == nil && c.after.Node(from[0].Node.Route) == nil
		return isReplacement || slices.ContainsFunc(from, func(d route.Deployment) bool { return keyOf(d) == keyOf(next) })
	})
}

func (c *comparison) isStillReached(d route.Deployment) bool { return c.stillReached[keyOf(d)] }

// keepsOtherHosts reports whether the names that nothing lists still reach the application of d. The samples have
// those names only for workers without a site name.
func (c *comparison) keepsOtherHosts(d diversion) bool {
	return c.isSameApplication(d.from, c.after.Reach(otherHosts, d.context()).Contexts)
}

// isOwnAddress reports whether a site, a rule or an alias has assigned the address of d to its application. Other
// addresses reached it as an unknown host, through a wildcard, or as a part of its path.
func (c *comparison) isOwnAddress(d diversion) bool {
	s := c.before.State()
	if site := listingSite(s, d); site != nil && site.Path == d.path {
		return true
	}
	hasAlias := func(x route.Deployment) bool {
		return slices.Contains(namesOf(s, x.Node.Record(), x.Aliases()), d.host)
	}
	if d.path == d.context() && slices.ContainsFunc(d.from, hasAlias) {
		return true
	}
	return d.host != "*" && slices.ContainsFunc(s.Settings().Rules, func(r fsm.Rule) bool {
		return directsRequests(&r) && prefixOf(&r) == d.path && slices.Contains(r.Hosts, d.host)
	})
}

// listingSite returns the site of the address of d, if that lists its host and has its balancer. Otherwise it returns nil.
func listingSite(s *fsm.State, d diversion) *fsm.Site {
	site := s.SiteAt(d.host, fsm.Path(d.path))
	if site == nil || site.Balancer != d.balancer() || !slices.Contains(site.Hosts, d.host) {
		return nil
	}
	return site
}

// isRetired reports whether the operator has given the host of d to a rule, or has taken it out of a site that
// keeps another of its names.
func (c *comparison) isRetired(d diversion) bool {
	old := listingSite(c.before.State(), d)
	if old == nil || d.byRule {
		return d.byRule
	}
	wasListed := func(host string) bool { return slices.Contains(old.Hosts, host) }
	return slices.ContainsFunc(c.after.State().SitesOf(old.Balancer), func(site *fsm.Site) bool {
		return site.Path == old.Path && !slices.Contains(site.Hosts, d.host) && slices.ContainsFunc(site.Hosts, wasListed)
	})
}

// isSpare reports whether d concerns a context outside the new sites of its balancer, whose path other workers
// serve under the hosts of these sites. An example is WildFly's welcome page.
func (c *comparison) isSpare(d diversion) bool {
	hasSamePath := func(list []route.Deployment) bool {
		return len(list) > 0 && string(list[0].Context.Path) == d.context()
	}
	hadSites := len(c.before.State().SitesOf(d.balancer())) > 0
	if hadSites || slices.ContainsFunc(d.from, c.isStillReached) {
		return false
	}
	isOwn := c.isOwnAddress(d)
	return slices.ContainsFunc(c.after.State().SitesOf(d.balancer()), func(site *fsm.Site) bool {
		if isOwn {
			return slices.Contains(site.Hosts, d.host) && hasSamePath(d.to)
		}
		return hasSamePath(c.after.Reach(site.Hosts[0], d.context()).Contexts)
	})
}
