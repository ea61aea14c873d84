package appid

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// Encloses reports whether the context path inner is below outer, so that browsers send it the cookies of outer.
func Encloses[P ~string](outer, inner P) bool {
	return outer != inner && (outer == "/" || strings.HasPrefix(string(inner), string(outer)+"/"))
}

// NamesOfOthers returns the sorted host names under which a path belongs to another application: those of the declared
// sites that lack it, those that a rule sends to a balancer that lacks it, and those under which a worker has a context above
// it. fsm.AnyName stands for the unlisted names.
// The result is nil if it is unknown which site has the path.
func NamesOfOthers(s *fsm.State, path fsm.Path) (names []string) {
	if len(SitesAt(s, path)) == 0 {
		return nil
	}
	own, allAliasesHavePath := namesWith(s, path)
	for _, site := range s.Settings().Sites {
		if !slices.ContainsFunc(site.Hosts, func(host string) bool { return own[host] }) {
			names = append(names, site.Hosts...)
		}
	}
	for _, r := range s.Settings().Rules {
		if selectsBalancerByHost(r) {
			names = append(names, fsm.ListedNames(r.Hosts)...)
		}
	}
	enclosesPath := func(c fsm.Context) bool { return Encloses(c.Path, path) }
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			if allAliasesHavePath || s.AreSiteHosts(v.Aliases) || !slices.ContainsFunc(v.Contexts, enclosesPath) {
				continue
			}
			names = append(names, servedNames(v.Aliases)...)
			if slices.Contains(v.Aliases, "*") || s.Settings().UseAlias == "false" {
				names = append(append(names, fsm.AnyName), s.Hosts()...)
			}
		}
	}
	// With use_alias true, the application's own names are unlisted while its workers are stopped.
	own[fsm.AnyName] = own[fsm.AnyName] || s.Settings().UseAlias == "true"
	return slices.DeleteFunc(sortedSet(names), func(name string) bool { return own[name] })
}

// namesWith returns the host names under which a worker has or has recently had a path, or the settings list it.
// allAliases is set if that applies to all names without a declared site.
func namesWith(s *fsm.State, path fsm.Path) (isOwn map[string]bool, allAliases bool) {
	var names []string
	addSitesOf := func(balancer string) {
		for _, site := range s.SitesOf(balancer) {
			names = append(names, site.Hosts...)
		}
	}
	for _, d := range recentAt(s, path) {
		for _, r := range s.Settings().Rules {
			if r.Balancer != "" && strings.EqualFold(r.Balancer, d.balancer) {
				names = append(names, fsm.ListedNames(r.Hosts)...)
			}
		}
		if d.predatesSites(s) {
			addSitesOf(d.balancer)
			continue
		}
		names = append(names, servedNames(d.Aliases)...)
		servesAllAliases := d.hasAlias("*") || s.Settings().UseAlias == "false"
		allAliases = allAliases || (servesAllAliases && !s.AreSiteHosts(d.Aliases))
	}
	for _, site := range s.Settings().Sites {
		if site.Path == string(path) {
			names = append(names, site.Hosts...)
		}
	}
	for _, item := range s.Settings().Applications {
		if item.Context == string(path) {
			names = append(names, item.Hosts...)
			addSitesOf(item.Balancer)
		}
	}
	isOwn = map[string]bool{}
	for _, name := range names {
		isOwn[name] = true
	}
	return isOwn, allAliases
}

// servedNames returns the names that a virtual host lists, or else fsm.AnyName.
func servedNames(aliases []string) []string {
	if names := fsm.ListedNames(aliases); len(names) > 0 {
		return names
	}
	return []string{fsm.AnyName}
}
