package route

import (
	"iter"
	"net/netip"
	"strings"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// DeclaresHost reports whether one of the worker's aliases matches host, which must be in lower case
// and without a port. The catch-all alias "*" does not count.
func (n *Node) DeclaresHost(host string) bool {
	for name := range n.registeredNames() {
		if hostname.Matches([]string{name}, host) {
			return true
		}
	}
	return false
}

// PublicHost returns a Host header value that the worker is registered to serve: its first exact alias,
// or else "www" in the domain of its first wildcard alias. It ignores the aliases of a stock Tomcat or
// WildFly, and returns "" if the worker has no others.
func (n *Node) PublicHost() (host string) { return publicHost(n.registeredNames()) }

func publicHost(names iter.Seq[string]) (host string) {
	for name := range names {
		switch addr, err := netip.ParseAddr(name); {
		case !appid.IsSiteName(name):
		case err == nil && addr.Is6():
			return "[" + name + "]"
		case !strings.HasPrefix(name, "."):
			return name
		case host == "":
			host = "www" + name
		}
	}
	return host
}

// registeredNames yields the worker's aliases except "*", normalized by hostname.NormalizeAlias, in
// registration order.
func (n *Node) registeredNames() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, vhost := range n.Record().VHosts {
			if !yieldNames(vhost.Aliases, yield) {
				return
			}
		}
	}
}

// yieldNames implements registeredNames for one virtual host. It returns false if yield does.
func yieldNames(aliases []string, yield func(string) bool) bool {
	for _, alias := range aliases {
		if name := hostname.NormalizeAlias(alias); name != "*" && name != "" && !yield(name) {
			return false
		}
	}
	return true
}
