package fsm

import (
	"slices"
	"strings"
)

// This file tells the names of a site from the aliases that a server has by default. Apply depends on
// the result, so a change requires a new schema version.

// SiteNames returns the names by which operators know the site of a worker's virtual host, in the form of
// CanonicalHost. The address is the worker's host.
//
// They are the listed names without the machine's own. A machine's name remains only if the virtual host lists
// no other and aliases select workers, because its requests then reach no other worker. Routing depends on
// ListedNames instead.
func (s *State) SiteNames(aliases []string, route JVMRoute, address string) []string {
	guessed := guessSiteNames(aliases, route, address, s.listed)
	if !s.RoutesExplicitly() {
		return guessed
	}
	listed := ListedNames(aliases)
	names := filtered(listed, newHostSet(guessed).has)
	if len(names) == 0 && s.Settings().UseAlias != "false" {
		return listed
	}
	return names
}

// siteNames returns the aliases of a worker that the cluster can remember.
func (s *State) siteNames(aliases []string, route JVMRoute, address string) []string {
	if s.RoutesExplicitly() {
		return ListedNames(aliases)
	}
	return s.legacySiteNames(aliases, route, address)
}

// siteNamesOf returns the names by which n has a site. The worker of a declared site has none.
func (s *State) siteNamesOf(n *Node) (names []string) {
	if s.hasSites(n.Config.Balancer) {
		return nil
	}
	for i := range n.VHosts {
		names = append(names, s.siteNames(n.VHosts[i].Aliases, n.Route, n.Config.Host)...)
	}
	return names
}

// siteNamesOfOutage is like siteNamesOf.
func (s *State) siteNamesOfOutage(o *Outage) []string {
	if s.hasSites(o.Balancer) {
		return nil
	}
	return s.siteNames(o.Aliases, o.Worker, "")
}

func listedHosts(list []Application) hostSet {
	var names []string
	for i := range list {
		names = append(names, mapSlice(list[i].Hosts, CanonicalHost)...)
	}
	return newHostSet(slices.DeleteFunc(names, namesNoSite))
}

func namesNoSite(name string) bool { return name == "" || name == "*" || isDefaultAlias(name) }

func isDefaultAlias(name string) bool { return name == "localhost" || name == "default-host" }

// DistinctAliases returns the names by which to compare a worker's virtual host with others. Two virtual
// hosts serve the same requests if their results have a name in common.
func (s *State) DistinctAliases(aliases []string, route JVMRoute) []string {
	if s.RoutesExplicitly() {
		return servedNames(aliases)
	}
	return distinctAliases(aliases, route, s.listed)
}

// CanonicalHost returns an alias in lower case, without a port or trailing dots.
func CanonicalHost(alias string) string {
	if address, _, hasPort := strings.Cut(alias, "]:"); hasPort {
		alias = address + "]"
	}
	if strings.Count(alias, ":") == 1 {
		alias, _, _ = strings.Cut(alias, ":")
	}
	return Lower(strings.TrimRight(alias, "."))
}

// DeclaresHost reports whether shared.applications lists a site's name in the form of CanonicalHost.
func (s *State) DeclaresHost(name string) bool { return s.listed.has(name) }
