package wildfly

import (
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// isManagementListener reports whether a listener receives MCMP.
func (w *converter) isManagementListener(l *element) bool {
	return l.get("socket-binding") == w.filter.get("management-socket-binding")
}

// assignManagementPort determines whether clients keep the port that receives MCMP. Undertow serves both on
// that port, but quorate does not.
func (w *converter) assignManagementPort() {
	management := first(w.enabledListeners(), w.isManagementListener)
	others := slices.DeleteFunc(w.enabledListeners(), w.isManagementListener)
	switch {
	case management == nil, slices.ContainsFunc(others, func(l *element) bool { return l.name == management.name }):
	case len(w.listeners()) == 1, slices.Contains([]string{"http", "https"}, management.get("socket-binding")): // WildFly's bindings for clients
		w.sharedPort = true
	default:
		w.b.Note(w.directiveFor(management, "name"), result.Manual, "traffic.listeners",
			"the only "+management.name+" now accepts only MCMP. If clients use it too, add its address to traffic.listeners and move MCMP to another port")
	}
}

func (w *converter) convertManagementBinding(d *source.Directive) {
	b, err := w.findSocketBinding(d.Args[0])
	if err != nil {
		w.b.Note(d, result.Manual, "mcmp.listeners", err.Error())
		return
	}
	if w.sharedPort {
		b.port, _ = strconv.Atoi(result.DefaultMCMPPort)
		w.b.Note(d, result.Manual, "mcmp.listeners", "clients keep this port, and MCMP moves to port "+result.DefaultMCMPPort+": update the proxies of each worker")
	}
	address := net.JoinHostPort(b.host, strconv.Itoa(b.port))
	hadTLS := slices.ContainsFunc(w.root.find("https-listener"), w.isManagementListener)
	wasDisabled := slices.ContainsFunc(w.listeners(), func(l *element) bool { return w.isManagementListener(l) && l.get("enabled") == "false" })
	comment := d.Where()
	if (hadTLS || wasDisabled) && !isLoopback(b.host) {
		comment += ": use " + address + " after the manual step"
		address = net.JoinHostPort("127.0.0.1", strconv.Itoa(b.port))
	}
	w.b.Doc.Add("mcmp.listeners", result.Object("address", address), comment)
	if hadTLS {
		w.b.NoteAccess(d, result.Closed, "mcmp.listeners[].tls", "workers registered over TLS, but this listener has no TLS yet and listens only on loopback: add its certificate, then set its address")
		w.reportKeyStore(d, "mcmp.listeners[].tls")
	}
	if !w.sharedPort {
		w.b.Note(d, result.Converted, "mcmp.listeners", "")
	}
}

func isLoopback(host string) bool { return net.ParseIP(host).IsLoopback() }

func (w *converter) convertAdvertiseBinding(e *element, d *source.Directive) {
	b, err := w.findSocketBinding(d.Args[0])
	if err == nil && b.group == "" {
		err = errors.New("the socket binding has no multicast address")
	}
	if err != nil {
		w.b.Note(d, result.Manual, "mcmp.advertise", err.Error())
		return
	}
	w.b.Set(d, "mcmp.advertise.group", b.group)
	if b.groupPort != "" {
		w.b.Set(d, "mcmp.advertise.port", b.groupPort)
	}
	if e.get("advertise-frequency") != "0" {
		w.b.Set(d, "mcmp.advertise.enabled", "true")
	}
	w.b.Note(d, result.Converted, "mcmp.advertise", "")
}

// convertMCMPAccess writes the networks from which workers can register. MCMP messages pass through the filters
// of a host like other requests for /.
func (w *converter) convertMCMPAccess() {
	const key = "mcmp.allowed_cidrs"
	allowed, from := ipset.AllAddresses, ""
	if predicate := w.filter.get("management-access-predicate"); predicate != "" {
		d := w.directiveFor(w.filter, "management-access-predicate")
		allowed, _ = parseCall(predicate).allowedNetworks()
		from = d.Where()
		if len(allowed) == 0 {
			w.b.Note(d, result.Manual, key, "only IP address predicates are converted: list the networks of the workers")
		} else {
			w.b.Note(d, result.Converted, key, "")
		}
	}
	for _, r := range w.mcmpRestrictions() {
		if len(allowed.Subtract(r.allowed)) > 0 {
			allowed, from = allowed.Intersect(r.allowed), r.from.Where()
			w.b.NoteAccess(r.from, result.Closed, key, "this can also restrict MCMP: check that the list has the networks of the workers")
		}
	}
	binding, err := w.findSocketBinding(w.filter.get("management-socket-binding"))
	switch {
	case len(allowed) == 0:
		w.b.Doc.List(key, []string{"127.0.0.0/8", "::1/128"}, "list the networks of the workers")
	case from != "":
		w.b.Doc.List(key, allowed.Strings(), from)
	case err == nil && !isLoopback(binding.host):
		w.b.Doc.List(key, allowed.Strings(), "WildFly allowed any address: list the networks of the workers")
		w.b.WarnOfAccess("workers can register from any address and receive your traffic: list their networks in mcmp.allowed_cidrs")
	}
}

// mcmpRestrictions returns the restrictions that can apply to MCMP messages. The files do not show which host
// name the workers use.
func (w *converter) mcmpRestrictions() (all []restriction) {
	for _, h := range w.hosts {
		if len(h.balanced) > 0 || h.names == nil {
			all = slices.Concat(all, h.restrictions, h.closed)
		}
	}
	for _, server := range w.root.find("server") {
		if server != w.server && slices.ContainsFunc(server.children, w.isManagementListener) { // its filters are not converted
			all = append(all, restriction{from: w.directiveFor(server, "name"), path: "/"})
		}
	}
	return slices.DeleteFunc(all, func(r restriction) bool { return r.path != "/" })
}
