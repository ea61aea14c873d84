// Package whatif finds what a change of shared.sites takes from clients, and where it sends their requests by mistake.
//
// Such a change renames applications, so their identities cannot be compared. Instead, the package routes the
// same sample requests before and after the change, and compares the workers that they reach.
package whatif

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"weak"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// An Impact is the effect of a change of sites.
type Impact struct {
	// Lost lists the applications that lose one of their own names, or that no request reaches any more, sorted.
	Lost []appid.ID
	// Warnings describes all requests that no longer reach their application. For those that are not in Lost,
	// only the operator knows whether clients send them.
	Warnings []string
}

// ChangesSites reports whether two states differ in shared.sites.
func ChangesSites(before, after *fsm.State) bool {
	return !slices.EqualFunc(before.Settings().Sites, after.Settings().Sites, func(a, b fsm.Site) bool {
		return slices.Equal(a.Hosts, b.Hosts) && a.Path == b.Path && a.Balancer == b.Balancer
	})
}

// latest is the last result of Of, because both the warnings and the refusal of a change need it.
var latest atomic.Pointer[knownImpact]

type knownImpact struct {
	before, after weak.Pointer[fsm.State]
	Impact
}

// Of returns the impact of a change from one state to another. It is empty if their sites are equal. The
// caller must not modify its lists.
func Of(before, after *fsm.State) Impact {
	if !ChangesSites(before, after) {
		return Impact{}
	}
	known := latest.Load()
	if known == nil || known.before.Value() != before || known.after.Value() != after {
		known = &knownImpact{weak.Make(before), weak.Make(after), compareSites(before, after)}
		latest.Store(known)
	}
	return known.Impact
}

func compareSites(before, after *fsm.State) Impact {
	if settled := settledHosts(before, after); len(settled) > 0 {
		samples, isComplete := samplesOf(before, after, settled)
		c := compareSamples(tableWithout(before, settled), tableWithout(after, settled), samples)
		if len(c.diversions) == 0 { // otherwise, whether they are losses depends on what all hosts still reach
			return Impact{Warnings: c.warnings(isComplete)}
		}
	}
	return compareAllHosts(before, after)
}

func compareAllHosts(before, after *fsm.State) Impact {
	samples, isComplete := samplesOf(before, after, nil)
	c := compareSamples(proxy.PreviewTableOf(before), proxy.PreviewTableOf(after), samples)
	return Impact{Lost: c.losses(), Warnings: c.warnings(isComplete)}
}

func compareSamples(before, after *route.Table, samples map[address]bool) *comparison {
	c := &comparison{before: before, after: after, stillReached: map[workerContext]bool{}}
	byHostAndPath := func(a, b address) int { return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.path, b.path)) }
	for _, a := range slices.SortedFunc(maps.Keys(samples), byHostAndPath) {
		c.compare(a)
	}
	return c
}

// losses returns Impact.Lost. An application appears under its identity only if it loses none of its own addresses.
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

// A comparison holds the state of one call of Of.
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

// compare routes the requests for an address in both tables.
func (c *comparison) compare(a address) {
	from, _ := c.before.Reached(a.host, a.path)
	to, isForwarded := c.after.Reached(a.host, a.path)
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
			c.diversions = append(c.diversions, diversion{address: a, from: byBalancer[name], to: to, byRule: !isForwarded})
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
	to, _ := c.after.Reached(otherHosts, d.context())
	return c.isSameApplication(d.from, to)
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
		others, _ := c.after.Reached(site.Hosts[0], d.context())
		return hasSamePath(others)
	})
}

// After returns the state after an operator's commands.
func After(st *fsm.State, commands []fsm.Command) *fsm.State {
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i].Origin = fsm.FromOperator
	}
	return st.PreviewAll(commands)
}
