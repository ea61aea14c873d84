package whatif

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// maxHazards limits the hazards of each kind that are reported for one change.
const maxHazards = 10

// unprotectedHosts reports the new hosts of sites under which an access rule does not apply.
func unprotectedHosts(c *Change) []finding {
	return c.newHosts.get(func() (list []finding) {
		if c.canMisrouteSites() {
			for _, x := range findBypasses(c.tables()) {
				list = append(list, refuseBypass(c.After(), x))
			}
		}
		return list
	})
}

// newMismatches reports the requests of declared sites that the change sends to another application.
//
// The static workers that the change adds do not count, so that a stored configuration can be applied to an
// empty cluster. mismatchWarnings reports them.
func newMismatches(c *Change) (list []finding) {
	added := c.addedMismatches()
	for _, m := range added[:min(len(added), maxHazards)] {
		list = append(list, hazard(fieldOf(c.After(), m.Site), m.Effect(), m.remedy()))
	}
	return list
}

// leftOutWorkers reports the workers that the change leaves out, and that could get requests before.
// The workers of a former site do not count, because the setting would publish them without its access rules. The
// impact of the change names them instead.
func leftOutWorkers(c *Change) []finding {
	before, after := c.Before, c.After()
	if !c.canMisrouteSites() || !after.RequiresSite() {
		return nil
	}
	keyOf := func(h fsm.HostWithoutSite) string { return string(h.Worker) + " " + strings.Join(h.Aliases, ",") }
	wasLeftOut := map[string]bool{}
	for _, h := range before.HostsWithoutSite() {
		wasLeftOut[keyOf(h)] = before.RequiresSite()
	}
	var routes []string
	for _, h := range after.HostsWithoutSite() {
		if h.Aliases != nil && !wasLeftOut[keyOf(h)] && len(before.SitesOf(h.Balancer)) == 0 {
			routes = append(routes, string(h.Worker))
		}
	}
	if len(routes) == 0 {
		return nil
	}
	slices.Sort(routes)
	routes = slices.Compact(routes)
	effect := fmt.Sprintf("the applications without a site or an alias on %s would no longer be served", textfmt.Some(routes, maxHazards))
	remedy := "To keep them in service under the undeclared host names, set shared.serve_without_site: true. Or declare a site for the balancer of each"
	return []finding{hazard("shared.sites", effect, remedy)}
}

// mismatchWarnings describes the mismatches after a change that are no reason to refuse it.
func mismatchWarnings(c *Change) (list []string) {
	if len(c.After().Settings().Sites) == 0 {
		return nil
	}
	all := Mismatches(proxy.PreviewTableOf(c.After()))
	if len(all) == 0 {
		return nil
	}
	tolerated := without(all, c.addedMismatches())
	for _, m := range tolerated[:min(len(tolerated), maxHazards)] {
		list = append(list, fieldOf(c.After(), m.Site)+": "+m.Effect()+". "+m.remedy())
	}
	return list
}

// canMisrouteSites reports whether there are sites after the change, and it affects where their requests go.
func (c *Change) canMisrouteSites() bool {
	was, is := c.Before.Settings(), c.After().Settings()
	changesPublication := was.ServeWithoutSite != is.ServeWithoutSite || was.UseAlias != is.UseAlias
	return len(is.Sites) > 0 && (c.changesSites() || changesPublication || !reflect.DeepEqual(was.Rules, is.Rules))
}

// addedMismatches returns the mismatches that exist only after the change, among the workers that it keeps.
func (c *Change) addedMismatches() []Mismatch {
	if !c.canMisrouteSites() {
		return nil
	}
	old, next := c.tables()
	existed := func(n *fsm.Node) bool {
		earlier := old.State().Node(n.Route)
		return earlier != nil && earlier.Removed == 0
	}
	return without(mismatchesAmong(next, existed), Mismatches(old))
}

// without returns the mismatches that are not among the known ones.
func without(list, known []Mismatch) []Mismatch {
	isKnown := map[mismatchKey]bool{}
	for _, m := range known {
		isKnown[m.key()] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(m Mismatch) bool {
		for name := range appid.AliasesFor(m.Host) { // a known wildcard covers its hosts
			m.Host = name
			if isKnown[m.key()] {
				return true
			}
		}
		return false
	})
}

// fieldOf returns the key of a site of s, such as shared.sites[2].
func fieldOf(s *fsm.State, site *fsm.Site) string {
	at := slices.IndexFunc(s.Settings().Sites, func(other fsm.Site) bool {
		return other.Hosts[0] == site.Hosts[0] && other.Path == site.Path
	})
	return fmt.Sprintf("shared.sites[%d]", at)
}

func (m Mismatch) remedy() string {
	if m.Alias != "" {
		return "Give each site a balancer of its own, by moving its workers (see \"Moving workers to another balancer\" in docs/deploying.md). If the workers run the same application, list the hosts in one site"
	}
	return fmt.Sprintf("Add the alias to the site's virtual host on all workers, or add the rule {hosts: [%q], request_headers: {set: {Host: %s}}}, "+
		"or a rule that redirects the host", m.Host, m.Registered)
}

func refuseBypass(s *fsm.State, x bypass) finding {
	rule := ruleName(x.Rule)
	effect := fmt.Sprintf("%s.%s restricts %s of a site, but not under its new host %s", rule, x.Key, x.Path, x.Host)
	refusal := hazard(rule, effect, "Make the rule match that host too, or redirect the host")
	// The condition would miss a path that has an application only after a rewrite.
	rewritesPath := func(r fsm.Rule) bool { return r.ReplacePrefix != "" || r.RewritePath != "" }
	if !slices.ContainsFunc(s.Settings().Rules, rewritesPath) {
		refusal.Hint += fmt.Sprintf(". To let the rule follow all names, replace its hosts with when: [{field: registered_balancer, equals: %s}]", x.balancer)
	}
	return refusal
}

// A bypass is a new host of a site under which an access rule does not apply.
type bypass struct {
	route.RuleBypass
	balancer string
}

// findBypasses returns one bypass for each rule and host. A site continues the old ones with its path and one of
// its hosts. If it has only new hosts, it can be the new name of a site that its balancer loses.
func findBypasses(old, next *route.Table) (list []bypass) {
	before, after := old.State(), next.State()
	was, is := sitesByAddress(before), sitesByAddress(after)
	compare := func(from, to *fsm.Site) []route.RuleBypass {
		added := addedHosts(before, to)
		if len(added) == 0 {
			return nil
		}
		return old.BypassesByHosts(from, next, to, added)
	}
	record := func(found []route.RuleBypass, balancer string) {
		for _, x := range found {
			isListed := slices.ContainsFunc(list, func(other bypass) bool { return other.Rule == x.Rule && other.Host == x.Host })
			if !isListed && len(list) < maxHazards {
				list = append(list, bypass{x, balancer})
			}
		}
	}
	newSites := map[string][]*fsm.Site{} // by balancer
	for i := range after.Settings().Sites {
		site := &after.Settings().Sites[i]
		predecessors := relatives(site, was)
		if len(predecessors) == 0 {
			newSites[site.Balancer] = append(newSites[site.Balancer], site)
		}
		for _, from := range predecessors {
			record(compare(from, site), site.Balancer)
		}
	}
	lostSites := map[string]int{} // by balancer
	for i := range before.Settings().Sites {
		from := &before.Settings().Sites[i]
		candidates := newSites[from.Balancer]
		if len(candidates) == 0 || len(relatives(from, is)) > 0 || len(list) == maxHazards {
			continue
		}
		// One new site that keeps the restrictions is enough. It is usually the one in the same position.
		likeliest := lostSites[from.Balancer] % len(candidates)
		lostSites[from.Balancer]++
		found := compare(from, candidates[likeliest])
		keepsRestrictions := func(to *fsm.Site) bool { return len(compare(from, to)) == 0 }
		if len(found) > 0 && !slices.ContainsFunc(candidates, keepsRestrictions) {
			record(found, from.Balancer)
		}
	}
	return list
}

func sitesByAddress(s *fsm.State) map[address]*fsm.Site {
	sites := map[address]*fsm.Site{}
	for i := range s.Settings().Sites {
		site := &s.Settings().Sites[i]
		for _, host := range site.Hosts {
			sites[address{host, site.Path}] = site
		}
	}
	return sites
}

// relatives returns the sites of another state that have the path and one of the hosts of a site.
func relatives(site *fsm.Site, others map[address]*fsm.Site) (list []*fsm.Site) {
	for _, host := range site.Hosts {
		if other := others[address{host, site.Path}]; other != nil && !slices.Contains(list, other) {
			list = append(list, other)
		}
	}
	return list
}

// addedHosts returns the hosts of a site whose requests did not go to its balancer in an earlier state.
func addedHosts(before *fsm.State, site *fsm.Site) []string {
	return slices.DeleteFunc(slices.Clone(site.Hosts), func(host string) bool {
		earlier := before.SiteAt(host, fsm.Path(site.Path))
		return earlier != nil && earlier.Balancer == site.Balancer
	})
}
