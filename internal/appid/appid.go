// Package appid identifies an application by a host name and a context path, and selects the
// applications that an operator has named.
package appid

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// An ID is the identity of an application, or an operator's selector for one.
//
// In an identity, Host is the result of MainHost. In a selector, it is any of the application's
// aliases, or empty if the operator has given only a path.
type ID struct {
	Host string
	Path fsm.Path
}

// Parse splits a selector such as "shop.example/cart" or "/cart". It ignores a URL's scheme. Text
// without a slash becomes the path, so that the caller's error can quote it.
func Parse(text string) ID {
	rest := strings.TrimPrefix(strings.TrimPrefix(text, "https://"), "http://")
	slash := strings.IndexByte(rest, '/')
	if slash < 0 {
		return ID{Path: fsm.Path(text)}
	}
	return ID{Host: fsm.Lower(rest[:slash]), Path: fsm.Path(rest[slash:])}
}

// String returns the form that Parse accepts.
func (id ID) String() string { return id.Host + string(id.Path) }

// Compare orders IDs by path, and then by host.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Path, other.Path), cmp.Compare(id.Host, other.Host))
}

// Selects reports whether the selector matches the context at path on a virtual host with the aliases.
// The alias "*" matches every host.
func (id ID) Selects(aliases []string, path fsm.Path) bool {
	return id.Path == path && (id.Host == "" || slices.Contains(aliases, "*") || namesHost(aliases, id.Host))
}

// namesHost reports whether one of the aliases is the host, or a wildcard for its domain.
func namesHost(aliases []string, host string) bool {
	host = fsm.CanonicalHost(host)
	return slices.ContainsFunc(aliases, func(alias string) bool {
		alias = fsm.CanonicalHost(alias)
		return alias == host || (strings.HasPrefix(alias, "*.") && strings.HasSuffix(host, alias[1:]))
	})
}

// MainHost returns the host name in the identity of the applications on a worker's virtual host. It is
// empty if the aliases name no site, like "localhost". The address is the worker's host.
//
// The result depends neither on requests nor on other workers. Of several names, it is the one that
// workers of the same site most likely have in common: "shop.example" rather than "www.shop.example",
// "*.shop.example" or "node7". For a declared site, it is the first.
func MainHost(s *fsm.State, aliases []string, worker fsm.JVMRoute, address string) string {
	names := s.SiteNames(aliases, worker, address)
	if len(names) == 0 {
		return ""
	}
	if s.AreSiteHosts(aliases) {
		return names[0]
	}
	rank := func(name string) int {
		switch {
		case IsMachineName(s, name, worker, address):
			return 3
		case !strings.Contains(name, ".") && !s.DeclaresHost(name):
			return 2
		case strings.HasPrefix(name, "*."):
			return 1
		}
		return 0
	}
	return slices.MinFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

// IsMachineName reports whether a name in lower case seems to be that of a worker's machine, and is not listed.
// It serves only to name applications and to omit warnings, and must not affect routing.
func IsMachineName(s *fsm.State, name string, worker fsm.JVMRoute, address string) bool {
	return fsm.IsMachineName(name, worker, fsm.CanonicalHost(address)) && !s.DeclaresHost(name)
}

// unlisted is a state that lists no hosts.
var unlisted = fsm.New()

// MainOf is MainHost for a list of names that does not come from a worker.
func MainOf(hosts ...string) string { return MainHost(unlisted, hosts, "", "") }

// IsSiteName reports whether a host name can identify a site, unlike "localhost", "default-host" or "*".
func IsSiteName(host string) bool { return MainOf(host) != "" }
