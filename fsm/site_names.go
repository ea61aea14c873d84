package fsm

import (
	"slices"
	"strings"
)

// This file tells the names of a site from the aliases that a server has by default. Apply depends on
// the result, so a change requires a new schema version.

// SiteNames returns the aliases of n that belong to a site, in the form of CanonicalHost. The list
// can contain duplicates.
func (n *Node) SiteNames() []string { return n.siteNames(nil) }

func (n *Node) siteNames(listed hostSet) (names []string) {
	for i := range n.VHosts {
		names = append(names, siteNames(n.VHosts[i].Aliases, n.Route, n.Config.Host, listed)...)
	}
	return names
}

// SiteNames is like Node.SiteNames, for the virtual host of an outage.
func (o *Outage) SiteNames() []string { return siteNames(o.Aliases, o.Worker, "", nil) }

// SiteNames returns those of a worker's aliases that belong to a site. Unlike Node.SiteNames, it includes
// the hosts of shared.applications, whatever their spelling. The address is the worker's host.
func (s *State) SiteNames(aliases []string, route JVMRoute, address string) []string {
	return siteNames(aliases, route, address, s.listed)
}

// siteNames is SiteNames for Apply.
func (s *State) siteNames(aliases []string, route JVMRoute, address string) []string {
	return siteNames(aliases, route, address, s.listedInSchema())
}

// siteNamesOf returns the names by which n has a site. The worker of a declared site has none.
func (s *State) siteNamesOf(n *Node) []string {
	if s.hasSites(n.Config.Balancer) {
		return nil
	}
	return n.siteNames(s.listedInSchema())
}

// siteNamesOfOutage is like siteNamesOf.
func (s *State) siteNamesOfOutage(o *Outage) []string {
	if s.hasSites(o.Balancer) {
		return nil
	}
	return s.siteNames(o.Aliases, o.Worker, "")
}

// listedInSchema returns the listed hosts that Apply honors.
func (s *State) listedInSchema() hostSet {
	if s.Schema() < claimsSchema {
		return nil
	}
	return s.listed
}

func listedHosts(list []Application) hostSet {
	var names []string
	for i := range list {
		names = append(names, mapSlice(list[i].Hosts, CanonicalHost)...)
	}
	return newHostSet(slices.DeleteFunc(names, namesNoSite))
}

// siteNames omits "*" and the default aliases. It omits unlisted machine names only from a server's
// default virtual host, because elsewhere a name such as "shop2" is as likely to be that of a site.
func siteNames(aliases []string, route JVMRoute, address string, listed hostSet) []string {
	names := mapSlice(aliases, CanonicalHost)
	isDefaultVHost := slices.ContainsFunc(names, isDefaultAlias)
	address = CanonicalHost(address)
	return slices.DeleteFunc(names, func(name string) bool {
		if namesNoSite(name) {
			return true
		}
		return isDefaultVHost && IsMachineName(name, route, address) && !listed.has(name)
	})
}

func namesNoSite(name string) bool { return name == "" || name == "*" || isDefaultAlias(name) }

func isDefaultAlias(name string) bool { return name == "localhost" || name == "default-host" }

// IsMachineName reports whether a host name appears to name a worker's machine rather than a site: it
// is the worker's address or route, or a numbered name that has no domain or starts with the route.
// The name and the address must be in lower case.
func IsMachineName(name string, route JVMRoute, address string) bool {
	worker := Lower(string(route))
	if name == address || name == worker {
		return true
	}
	label, _, qualified := strings.Cut(name, ".")
	isNumbered := strings.ContainsAny(label, "0123456789")
	return isNumbered && (!qualified || label == worker)
}

// DistinctAliases returns the aliases by which to compare a worker's virtual host with others. For a site,
// it omits the default aliases, because the servers of other sites have them too. Only a name that is
// hardly a machine's makes a site: it has a domain, and its first label is neither numbered nor the route.
func DistinctAliases(aliases []string, route JVMRoute) []string {
	return distinctAliases(aliases, route, nil)
}

// DistinctAliases is like the function of that name, but a host of shared.applications always makes a site.
func (s *State) DistinctAliases(aliases []string, route JVMRoute) []string {
	return distinctAliases(aliases, route, s.listed)
}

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

// distinctAliases is DistinctAliases from schema version 6 on. Earlier versions compare all aliases.
func (s *State) distinctAliases(aliases []string, route JVMRoute) []string {
	if s.Schema() < sitesSchema {
		return aliases
	}
	return distinctAliases(aliases, route, s.listedInSchema())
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
