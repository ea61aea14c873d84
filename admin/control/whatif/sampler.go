package whatif

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// maxSamples bounds the work, which is otherwise the product of all host names and paths.
const maxSamples = 100_000

// otherHosts, as the host of an address, stands for the names that nothing lists.
const otherHosts = ""

// An address stands for the requests for a host below a public path.
type address struct{ host, path string }

func (a address) String() string { return a.host + a.path }

// A pair says where the requests for an address go before and after a change.
type pair struct {
	address
	before, after route.Reach
}

// pairsAt routes the requests for the addresses before and after the change. samplesOf provides addresses.
func (c *Change) pairsAt(samples map[address]bool) iter.Seq[pair] {
	before, after := c.tables()
	return pairsIn(before, after, samples)
}

// pairsIn routes the requests for the addresses in two tables, ordered by host and path.
func pairsIn(before, after *route.Table, samples map[address]bool) iter.Seq[pair] {
	byHostAndPath := func(a, b address) int { return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.path, b.path)) }
	return func(yield func(pair) bool) {
		for _, a := range slices.SortedFunc(maps.Keys(samples), byHostAndPath) {
			if !yield(pair{a, before.Reach(a.host, a.path), after.Reach(a.host, a.path)}) {
				return
			}
		}
	}
}

// losesClients reports whether the requests reached a worker, and are now forwarded to none.
func (p pair) losesClients() bool {
	return len(p.before.Contexts) > 0 && p.after.IsForwarded && len(p.after.Contexts) == 0
}

// ownAddresses yields the addresses that the sites, rules and workers of a state list, some of them repeatedly.
func ownAddresses(s *fsm.State) iter.Seq[address] {
	return func(yield func(address) bool) {
		more := true
		visit := func(path string, hosts ...string) {
			for i := 0; more && i < len(hosts); i++ {
				more = yield(address{hosts[i], path})
			}
		}
		for _, site := range s.Settings().Sites {
			visit(site.Path, site.Hosts...)
		}
		for _, r := range s.Settings().Rules {
			if directsRequests(&r) {
				visit(prefixOf(&r), r.Hosts...)
				visit(prefixOf(&r), otherHosts)
			}
		}
		for _, n := range s.Nodes() {
			if n.Config.IsTCP() {
				continue
			}
			for _, v := range n.VHosts {
				hosts := namesOf(s, n, v.Aliases)
				if len(hosts) == 0 {
					hosts = append([]string{otherHosts}, v.Aliases...)
				}
				for _, c := range v.Contexts {
					visit(string(c.Path), hosts...)
				}
			}
		}
	}
}

// namesOf returns the aliases of a worker's virtual host that name a site.
func namesOf(s *fsm.State, n *fsm.Node, aliases []string) []string {
	if len(s.SitesOf(n.Config.Balancer)) > 0 {
		return aliases
	}
	names := slices.Clone(s.SiteNames(aliases, n.Route, n.Config.Host))
	return slices.DeleteFunc(names, func(name string) bool { return appid.IsMachineName(s, name, n.Route, n.Config.Host) })
}

// directsRequests reports whether a rule selects an application, by its balancer or its path.
func directsRequests(r *fsm.Rule) bool {
	return r.Balancer != "" || r.ReplacePrefix != "" || r.RewritePath != ""
}

func prefixOf(r *fsm.Rule) string { return cmp.Or(strings.TrimRight(r.PathPrefix, "/*"), "/") }

// changedHosts returns the sorted hosts whose declarations differ between two lists.
func changedHosts(before, after []fsm.Site) (hosts []string) {
	was, is := balancersByAddress(before), balancersByAddress(after)
	for _, declared := range []map[address]string{was, is} {
		for a := range declared {
			if was[a] != is[a] {
				hosts = append(hosts, a.host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func balancersByAddress(sites []fsm.Site) map[address]string {
	balancers := map[address]string{}
	for _, site := range sites {
		for _, host := range site.Hosts {
			balancers[address{host, site.Path}] = site.Balancer
		}
	}
	return balancers
}

// samplesOf returns the addresses to compare: those that either state lists, and then all of their paths
// under each host whose declaration changes. It omits the listed addresses of the given hosts.
func samplesOf(before, after *fsm.State, omitted map[string]bool) (samples map[address]bool, isComplete bool) {
	samples = map[address]bool{}
	paths := map[string]bool{}
	for _, s := range []*fsm.State{after, before} {
		for a := range ownAddresses(s) {
			if len(samples) == maxSamples {
				return samples, false
			}
			paths[a.path] = true
			if !omitted[a.host] {
				samples[a] = true
			}
		}
	}
	sortedPaths := slices.Sorted(maps.Keys(paths))
	for _, host := range changedHosts(before.Settings().Sites, after.Settings().Sites) {
		for _, path := range sortedPaths {
			if len(samples) == maxSamples {
				return samples, false
			}
			samples[address{host, path}] = true
		}
	}
	return samples, true
}
