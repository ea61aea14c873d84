package appid

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// OtherNames returns the further host names of the application that a selector with a host names. They are those that
// its workers list, or listed before they left. The results are sorted. Both are nil only if no worker is known
// to have listed the host, or if it belongs to a declared site.
//
// A name is foreign instead of own if there is a sign that it belongs to another site. Without any such sign, the own
// names include fsm.AnyName.
func OtherNames(s *fsm.State, id ID) (own, foreign []string) {
	id.Host = fsm.CanonicalHost(id.Host)
	if id.Host == "" || id.Host == "*" || s.SiteAt(id.Host, id.Path) != nil {
		return nil, nil
	}
	var names, balancers []string
	var others []recent
	for _, d := range recentAt(s, id.Path) {
		if d.isNamed(id.Host) && !s.AreSiteHosts(d.Aliases) {
			names, balancers = append(names, fsm.ListedNames(d.Aliases)...), append(balancers, d.balancer)
		} else {
			others = append(others, d)
		}
	}
	if balancers == nil {
		return nil, nil
	}
	names, balancers = sortedSet(names), sortedSet(balancers)
	others = slices.DeleteFunc(others, func(d recent) bool { return d.isPartOf(names, balancers) })

	own = []string{}
	for _, name := range names {
		isOfOther := slices.ContainsFunc(others, func(d recent) bool { return d.hasAlias(name) })
		switch {
		case name == id.Host:
		case isOfOther || areSeparated(s, id, name):
			foreign = append(foreign, name)
		default:
			own = append(own, name)
		}
	}
	// Staging and production can have the same aliases, and any unlisted name can then lead to the other one.
	hasEnvironments := len(balancers) > 1 && slices.ContainsFunc(s.Settings().Rules, selectsBalancerByHost)
	isShared := slices.ContainsFunc(others, func(d recent) bool {
		return !s.AreSiteHosts(d.Aliases) && (IsSiteName(id.Host) || d.hasAlias("*"))
	})
	if foreign == nil && !isShared && !hasEnvironments {
		own = sortedSet(append(own, fsm.AnyName))
	}
	return own, foreign
}

func sortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// isNamed reports whether the host of a selector names the deployment itself, and not one name below its wildcard.
func (d recent) isNamed(host string) bool {
	if IsSiteName(host) {
		return d.hasAlias(host)
	}
	return d.MainHost() == "" && !d.hasAlias("*")
}

// isPartOf reports whether the deployment only shares the requests of the application with these names and balancers.
func (d recent) isPartOf(names, balancers []string) bool {
	listed := fsm.ListedNames(d.Aliases)
	hasOtherName := slices.ContainsFunc(listed, func(name string) bool { return !slices.Contains(names, name) })
	return slices.Contains(balancers, d.balancer) && !hasOtherName && (len(listed) > 0 || d.hasAlias("*"))
}

func selectsBalancerByHost(r fsm.Rule) bool { return r.Balancer != "" && len(r.Hosts) > 0 }

// areSeparated reports whether the settings treat a name as another site than the selector's: it is declared, a rule
// sends only one of the two to a balancer, or an item of shared.applications lists only one. An item often omits "www".
func areSeparated(s *fsm.State, id ID, name string) bool {
	listsOnlyOne := func(hosts []string) bool { return namesHost(hosts, id.Host) != namesHost(hosts, name) }
	isRoutedApart := func(r fsm.Rule) bool { return selectsBalancerByHost(r) && listsOnlyOne(r.Hosts) }
	if s.SiteAt(name, id.Path) != nil || slices.ContainsFunc(s.Settings().Rules, isRoutedApart) {
		return true
	}
	isListedApart := func(a fsm.Application) bool { return a.Context == string(id.Path) && listsOnlyOne(a.Hosts) }
	isVariant := strings.TrimPrefix(name, "www.") == strings.TrimPrefix(id.Host, "www.") || IsMachineName(s, name, "", "")
	return !isVariant && slices.ContainsFunc(s.Settings().Applications, isListedApart)
}
