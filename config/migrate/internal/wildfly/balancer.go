package wildfly

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// selectBalancer chooses the one Undertow server and the one mod-cluster filter that are converted. It prefers
// the default server, and the filter of the default host.
func (w *converter) selectBalancer() {
	undertow := first(append(w.root.find("subsystem"), w.root), func(e *element) bool { return e.isSubsystem("undertow") && hasModCluster(e) })
	if undertow == nil {
		return
	}
	for _, server := range defaultFirst(undertow, "server") {
		for _, host := range defaultFirst(server, "host") {
			for _, ref := range host.find("filter-ref") {
				if f := w.findFilter(ref); f.name == "mod-cluster" {
					w.server, w.filter = server, f
					return
				}
			}
		}
	}
	w.server = cmp.Or(undertow.child("server"), &element{position: undertow.position, name: "server", values: w.values})
	w.filter = undertow.find("mod-cluster")[0]
	w.b.NoteAccess(w.directiveFor(w.filter, "name"), result.Closed, "shared.rules",
		"no host refers to this filter, so all requests receive 404: add a filter-ref and convert again")
}

// defaultName returns the name of the default "server" of a subsystem, or of the default "host" of a server.
func defaultName(parent *element, kind string) string {
	return cmp.Or(parent.get("default-"+kind), "default-"+kind)
}

// defaultFirst returns the servers of a subsystem or the hosts of a server, starting with the default one.
func defaultFirst(parent *element, kind string) (all []*element) {
	for _, e := range parent.children {
		switch {
		case e.name != kind:
		case e.get("name") == defaultName(parent, kind):
			all = slices.Insert(all, 0, e)
		default:
			all = append(all, e)
		}
	}
	return all
}

// reverseProxies returns the handlers and filters below e that forward to fixed backends.
func reverseProxies(e *element) []*element {
	filters := slices.DeleteFunc(e.find("expression-filter"), func(f *element) bool { return !strings.Contains(f.get("expression"), "reverse-proxy") })
	return append(e.find("reverse-proxy"), filters...)
}

// reportFixedBackends reports an Undertow subsystem that balances without a mod-cluster filter.
func (w *converter) reportFixedBackends(undertow *element) {
	for _, e := range reverseProxies(undertow) {
		note := "a load balancer with fixed backends is not converted: configure its listeners, " +
			"replace the rule with allow_clients: [none], and add its backends as static workers"
		if to := w.reverseProxyTargets(e.get("name")); to != nil {
			note += ": " + strings.Join(to, ", ")
		}
		w.b.NoteAccess(w.directiveFor(e, "name"), result.Closed, "shared.workers", note)
	}
	w.reportRemaining(undertow, result.Manual, "not converted")
}

// reverseProxyTargets returns the backend URLs of the named reverse-proxy handler, or nil if there
// is no such handler.
func (w *converter) reverseProxyTargets(handler string) (to []string) {
	for _, h := range w.findNamed("reverse-proxy", handler).find("host") {
		address := h.get("outbound-socket-binding")
		if d := w.findNamed("outbound-socket-binding", address).child("remote-destination"); d != nil {
			address = net.JoinHostPort(d.get("host"), d.get("port"))
		}
		to = append(to, cmp.Or(h.get("scheme"), "http")+"://"+address+h.get("path"))
	}
	return to
}
