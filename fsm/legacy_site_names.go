package fsm

import (
	"slices"
	"strings"
)

// This file has an effect only up to schema version 9, in which the spelling of an alias decides whether it
// is remembered, and whether it separates workers that share a default alias.

// legacySiteNames returns those of a worker's aliases that Apply takes for the names of a site.
func (s *State) legacySiteNames(aliases []string, route JVMRoute, address string) []string {
	return guessSiteNames(aliases, route, address, s.listedInSchema())
}

// listedInSchema returns the hosts of shared.applications that Apply honors.
func (s *State) listedInSchema() hostSet {
	if s.Schema() < claimsSchema {
		return nil
	}
	return s.listed
}

// DistinctAliases returns the aliases by which to compare a worker's virtual host with others. For a site,
// it omits the default aliases, because the servers of other sites have them too. Only a name that is
// hardly a machine's makes a site: it has a domain, and its first label is neither numbered nor the route.
func DistinctAliases(aliases []string, route JVMRoute) []string {
	return distinctAliases(aliases, route, nil)
}

// distinctAliases is like DistinctAliases, but a listed host always makes a site.
func distinctAliases(aliases []string, route JVMRoute, listed hostSet) []string {
	isSite := func(alias string) bool {
		name := CanonicalHost(alias)
		label, _, qualified := strings.Cut(name, ".")
		if listed.has(name) {
			return true
		}
		if !qualified {
			return false
		}
		isNumbered := strings.ContainsAny(label, "0123456789")
		namesMachine := isNumbered || label == Lower(string(route)) || label == "localhost"
		return !namesMachine
	}
	isDefault := func(alias string) bool { return isDefaultAlias(CanonicalHost(alias)) }
	if !slices.ContainsFunc(aliases, isDefault) || !slices.ContainsFunc(aliases, isSite) {
		return aliases
	}
	return slices.DeleteFunc(slices.Clone(aliases), isDefault)
}

// distinctAliases returns the aliases that Apply compares. Only schema versions 6 to 9 omit any.
func (s *State) distinctAliases(aliases []string, route JVMRoute) []string {
	if s.Schema() < sitesSchema || s.RoutesExplicitly() {
		return aliases
	}
	return distinctAliases(aliases, route, s.listedInSchema())
}

// legacySiteMatcher is siteMatcher for a worker whose aliases select it.
func (s *State) legacySiteMatcher(n *Node, aliases []string) func(*Node, *VHost) bool {
	hosts := s.hostsToKeep(n, s.claimedAliases(n, aliases))
	return func(_ *Node, v *VHost) bool {
		hasWildcard := slices.Contains(v.Aliases, "*") || slices.Contains(hosts, "*")
		return hasWildcard || shareAlias(v.Aliases, hosts)
	}
}

// hostsToKeep returns the aliases of a virtual host of n, one of which a substitute must have. A numbered
// name such as "shop2.example" could be a machine's, but is a site's if another worker has it too.
func (s *State) hostsToKeep(n *Node, aliases []string) []string {
	hosts := s.distinctAliases(aliases, n.Route)
	if s.Schema() < sitesSchema {
		return hosts
	}
	names := s.siteNames(aliases, n.Route, n.Config.Host)
	isShared := func(other *Node) bool { return other != n && shareAlias(s.siteNamesOf(other), names) }
	if len(names) == 0 || !slices.ContainsFunc(s.Nodes(), isShared) {
		return hosts
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(alias string) bool { return isDefaultAlias(CanonicalHost(alias)) })
}
