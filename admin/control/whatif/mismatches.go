package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route"
)

// A Mismatch is a host of a declared site whose requests reach another application, going by the aliases that the
// workers have registered.
type Mismatch struct {
	Site   *fsm.Site
	Host   string
	Worker fsm.JVMRoute // the first of the workers that receive the requests

	// Alias is that of the worker's own site. It is "" if the requests reach the worker's default virtual host.
	Alias string
	// Registered is a host of the site that the worker has as an alias. It is set only if Alias is not.
	Registered string
}

// A mismatchKey is equal for a mismatch before and after a change. It has neither the position nor the first host
// of a site, which harmless changes alter.
type mismatchKey struct {
	balancer string
	host     string       // that reaches the default virtual host
	worker   fsm.JVMRoute // that receives the requests of another site
}

func (m Mismatch) key() mismatchKey {
	if m.Alias == "" {
		return mismatchKey{balancer: m.Site.Balancer, host: m.Host}
	}
	return mismatchKey{balancer: m.Site.Balancer, worker: m.Worker}
}

// Effect describes where the requests go.
func (m Mismatch) Effect() string {
	if m.Alias == "" {
		return fmt.Sprintf("the requests for %s reach the default virtual host of %s, which has several virtual hosts and lacks that alias", m.Host, m.Worker)
	}
	return fmt.Sprintf("the requests for %s also reach %s, which has the alias %s, because both sites have the balancer %s", m.Host, m.Worker, m.Alias, m.Site.Balancer)
}

// Mismatches lists each host that reaches a default virtual host, and each worker that receives the requests of
// another site. The cost is linear in the aliases of the workers, including those that they get from their sites.
func Mismatches(t *route.Table) []Mismatch {
	return mismatchesAmong(t, func(*fsm.Node) bool { return true })
}

// mismatchesAmong is Mismatches for some of the workers.
func mismatchesAmong(t *route.Table, includes func(*fsm.Node) bool) (list []Mismatch) {
	s := t.State()
	if len(s.Settings().Sites) == 0 {
		return nil
	}
	byBalancer := map[string][]*fsm.Node{}
	for _, n := range s.Nodes() {
		if name := n.Config.Balancer; n.Removed == 0 && s.ServesSites(n) && includes(n) {
			byBalancer[name] = append(byBalancer[name], n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byBalancer)) {
		workers := byBalancer[name]
		slices.SortFunc(workers, func(a, b *fsm.Node) int { return cmp.Compare(a.Route, b.Route) })
		sites := indexSites(s.SitesOf(name))
		list = append(list, findUnknownHosts(t, sites, workers)...)
		list = append(list, findMixedWorkers(s, sites, workers)...)
	}
	return list
}

// A siteIndex holds the sites of one balancer. Sites with the same first host count as one, under that name.
type siteIndex struct {
	byName  map[string][]*fsm.Site
	byHost  map[string][]string // the names of the sites that list a host
	byAlias map[string][]string // like byHost, but also by each wildcard that covers a host
}

func indexSites(sites []*fsm.Site) siteIndex {
	x := siteIndex{byName: map[string][]*fsm.Site{}, byHost: map[string][]string{}, byAlias: map[string][]string{}}
	for _, site := range sites {
		name := site.Hosts[0]
		x.byName[name] = append(x.byName[name], site)
		for _, host := range site.Hosts {
			x.byHost[host] = append(x.byHost[host], name)
			for alias := range appid.AliasesFor(host) {
				x.byAlias[alias] = append(x.byAlias[alias], name)
			}
		}
	}
	return x
}

// sitesOf returns the sites from which a virtual host of a worker is resolved.
func (x siteIndex) sitesOf(v *fsm.VHost) []*fsm.Site {
	hasOtherHosts := func(site *fsm.Site) bool { return !slices.Equal(site.Hosts, v.Aliases) }
	return slices.DeleteFunc(slices.Clone(x.byName[v.Aliases[0]]), hasOtherHosts)
}

// findUnknownHosts returns the hosts for which a worker has none of its several virtual hosts. One alias is enough
// to assign a virtual host to a site, but the worker itself selects one by the Host header.
func findUnknownHosts(t *route.Table, sites siteIndex, workers []*fsm.Node) (list []Mismatch) {
	isChecked := map[string]bool{}
	for _, n := range workers {
		registered := n.AsRegistered().VHosts
		if len(registered) < 2 || n.ServesSitesAlike() {
			continue
		}
		aliases := indexAliases(registered)
		for i := range n.VHosts {
			v := &n.VHosts[i]
			if slices.ContainsFunc(v.Aliases, aliases.selectsDefault) {
				continue // the site's virtual host is the default one
			}
			for _, host := range v.Aliases {
				if isChecked[host] || aliases.find(host) != nil {
					continue
				}
				isChecked[host] = true
				candidates := sites.sitesOf(v)
				at := slices.IndexFunc(candidates, func(site *fsm.Site) bool { return t.ForwardsHost(site, host) })
				if at >= 0 {
					list = append(list, Mismatch{Site: candidates[at], Host: host, Worker: n.Route, Registered: aliases.exampleAmong(v.Aliases)})
				}
			}
		}
	}
	return list
}

// An aliasIndex holds the virtual hosts that a worker has registered, by canonical alias.
type aliasIndex map[string]*fsm.VHost

func indexAliases(vhosts []fsm.VHost) aliasIndex {
	x := aliasIndex{}
	for i := range vhosts {
		for _, alias := range vhosts[i].Aliases {
			x[fsm.CanonicalHost(alias)] = &vhosts[i]
		}
	}
	return x
}

// find returns the virtual host whose aliases match a host, or nil.
func (x aliasIndex) find(host string) *fsm.VHost {
	for alias := range appid.AliasesFor(host) {
		if v := x[alias]; v != nil {
			return v
		}
	}
	return x["*"]
}

// exampleAmong returns a name that one of the hosts and an alias both match, or "".
func (x aliasIndex) exampleAmong(hosts []string) string {
	for _, host := range hosts {
		if x.find(host) != nil {
			return ruletext.SampleHost(host)
		}
	}
	return ""
}

// selectsDefault reports whether a host selects the virtual host that Tomcat or WildFly has by default.
func (x aliasIndex) selectsDefault(host string) bool {
	v := x.find(host)
	return v != nil && (v == x["localhost"] || v == x["default-host"])
}

// A claim maps the names of the sites that the aliases of a virtual host refer to, to one of those aliases.
type claim map[string]string

func (c claim) overlaps(other claim) bool {
	if len(other) < len(c) {
		return other.overlaps(c)
	}
	for name := range c {
		if other[name] != "" {
			return true
		}
	}
	return false
}

// claimOf returns the claim of a virtual host that n has registered.
func (x siteIndex) claimOf(s *fsm.State, n *fsm.Node, v *fsm.VHost) claim {
	c := claim{}
	for _, alias := range v.Aliases {
		alias = fsm.CanonicalHost(alias)
		if alias == "*" {
			return nil // the worker is meant for all sites
		}
		names := x.byAlias[alias]
		if names == nil && !appid.IsMachineName(s, alias, n.Route, n.Config.Host) {
			names = x.sitesCovering(alias)
		}
		for _, name := range names {
			c[name] = cmp.Or(c[name], alias)
		}
	}
	return c
}

// sitesCovering returns the names of the sites with the most specific wildcard for a host.
func (x siteIndex) sitesCovering(host string) []string {
	for wildcard := range appid.AliasesFor(host) {
		if names := x.byHost[wildcard]; names != nil {
			return names
		}
	}
	return nil
}

// findMixedWorkers returns the workers that have the aliases of some sites, and receive the requests of another
// site whose workers have none of those. Overlapping aliases mean that the workers run the same application, as
// while a rolling deployment adds an alias.
func findMixedWorkers(s *fsm.State, sites siteIndex, workers []*fsm.Node) (list []Mismatch) {
	if len(sites.byName) < 2 {
		return nil
	}
	ownClaims := map[*fsm.Node]claim{} // of the workers on which one virtual host serves all sites
	claimsBySite := map[string][]claim{}
	isKnown := map[string]bool{}
	for _, n := range workers {
		registered := n.AsRegistered().VHosts
		for i := range registered {
			c := sites.claimOf(s, n, &registered[i])
			if len(c) == 0 {
				continue
			}
			if len(registered) == 1 || n.ServesSitesAlike() {
				ownClaims[n] = c
			}
			names := slices.Sorted(maps.Keys(c))
			if key := fmt.Sprint(names); !isKnown[key] {
				isKnown[key] = true
				for _, name := range names {
					claimsBySite[name] = append(claimsBySite[name], c)
				}
			}
		}
	}
	if len(isKnown) < 2 {
		return nil
	}
	for _, n := range workers {
		own := ownClaims[n]
		if own == nil {
			continue
		}
		isForeign := func(other claim) bool { return !own.overlaps(other) }
		at := slices.IndexFunc(n.VHosts, func(v fsm.VHost) bool {
			name := v.Aliases[0]
			return own[name] == "" && slices.ContainsFunc(claimsBySite[name], isForeign)
		})
		if at >= 0 {
			name := n.VHosts[at].Aliases[0]
			alias := slices.Min(slices.Collect(maps.Values(own)))
			list = append(list, Mismatch{Site: sites.byName[name][0], Host: name, Worker: n.Route, Alias: alias})
		}
	}
	return list
}
