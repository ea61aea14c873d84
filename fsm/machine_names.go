package fsm

import (
	"slices"
	"strings"
)

// Many servers list their machine's name beside that of their site, and only the spelling tells the two
// apart. From schema version 10 on, this guess decides neither which workers serve a name nor whether the
// name is remembered. It only chooses the names of applications, and the members of an Unnamed rollout from
// an earlier version.
//
// Apply depends on the results, so they must not change.

// guessSiteNames omits "*" and the default aliases. It omits unlisted machine names only from a server's
// default virtual host, because elsewhere a name such as "shop2" is as likely to be that of a site.
func guessSiteNames(aliases []string, route JVMRoute, address string, listed hostSet) []string {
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
