package whatif

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// settledHosts returns hosts whose requests a change of sites cannot divert: those of the sites at / that
// keep their declaration and their workers' contexts. It returns none if anything else decides where
// requests go and may have changed.
func settledHosts(before, after *fsm.State) map[string]bool {
	was, is := before.Settings(), after.Settings()
	changesOnlySites := slices.Equal(was.ChangedKeys(is), []string{"shared.sites"})
	hasDirectingRule := slices.ContainsFunc(is.Rules, func(r fsm.Rule) bool { return directsRequests(&r) })
	if !changesOnlySites || hasDirectingRule {
		return nil
	}
	changed := slices.Concat(changedHosts(was.Sites, is.Sites), aliasesOnlyIn(before, after), aliasesOnlyIn(after, before))
	if slices.ContainsFunc(changed, func(host string) bool { return strings.Contains(host, "*") }) {
		return nil
	}
	settled := map[string]bool{}
	for _, site := range is.Sites {
		for _, host := range site.Hosts {
			settled[host] = settled[host] || site.Path == "/"
		}
	}
	for _, host := range changed {
		delete(settled, host)
	}
	return settled
}

// tableWithout returns a table that routes only the hosts correctly that are not settled. It lacks the sites
// that none of those can reach, because compiling thousands is most of the cost of a change.
func tableWithout(s *fsm.State, settled map[string]bool) *route.Table {
	mayServeOthers := func(host string) bool { return !settled[host] || strings.Contains(host, "*") }
	return proxy.TableOf(s.WithoutSiteVHosts(func(v fsm.VHost) bool { return !slices.ContainsFunc(v.Aliases, mayServeOthers) }))
}

// aliasesOnlyIn returns the aliases of the virtual hosts in s that the other state lacks, or has in another form.
func aliasesOnlyIn(s, other *fsm.State) (aliases []string) {
	for _, n := range s.Nodes() {
		others := map[int]fsm.VHost{}
		if same := other.Node(n.Route); same != nil && same.Config == n.Config {
			for _, v := range same.VHosts {
				others[v.ID] = v
			}
		}
		for _, v := range n.VHosts {
			if !slices.Equal(v.Aliases, others[v.ID].Aliases) || !slices.Equal(v.Contexts, others[v.ID].Contexts) {
				aliases = append(aliases, v.Aliases...)
			}
		}
	}
	return aliases
}
