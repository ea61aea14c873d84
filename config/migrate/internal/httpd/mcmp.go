package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts access control for MCMP. quorate has a single allowlist for all MCMP listeners
// and message types, so a network is listed only if httpd accepted every message type from it.

const (
	keyRegistration  = "mcmp.allowed_cidrs"
	unrestrictedPort = "this directive no longer restricts the MCMP port: list the networks of the workers in " + keyRegistration
)

// mcmpMethods are the methods of MCMP messages.
var mcmpMethods = strings.Fields("CONFIG ENABLE-APP DISABLE-APP STOP-APP REMOVE-APP STATUS INFO DUMP PING")

// mcmpHost is a host that receives MCMP, together with one of its listen addresses.
type mcmpHost struct {
	*host
	address string
}

// convertMCMPDirectory converts the access directives of a <Directory> or <Files> section that can
// apply to MCMP. Older versions of mod_cluster map messages to the file system, and their manual
// restricts them with <Directory />. It returns false if the section affects only local files.
func (w *walker) convertMCMPDirectory(d *source.Directive, s scope) bool {
	root := d.Is("Directory") && source.OneOf(d.Arg(0), "/ /* *")
	access, others := partitionDirectives(d.Body, isAccessDirective)
	selective := slices.ContainsFunc(access, func(in *source.Directive) bool { return limitsAccess(in) && !deniesEverybody(in) })
	// Outside an MCMP-only host, convert only a <Directory /> that allows some clients.
	// Distributions deny all clients there by default, which cannot have applied to MCMP if workers
	// were able to register.
	mayApplyToMCMP := s.host.mcmp || s.host == w.server.main
	restrictsRegistration := root && selective && mayApplyToMCMP
	if !s.host.isMCMPOnly() && !restrictsRegistration {
		return false
	}
	rest := *d
	if s.host.isMCMPOnly() { // elsewhere, the section also restricts the files
		rest.Body = others
	}
	w.convertDirectory(&rest, s)
	s.section = newSection(d, match{prefix: "/"})
	s.section.loose = !root
	s.context = "D"
	s.limit, s.require = nil, nil
	s.inLocation = true
	s.inMCMPDirectory = true
	s.host.directories = append(s.host.directories, s.section)
	w.convertAll(access, s)
	return true
}

// registrationSections returns the sections that restrict MCMP on a host, in the order in which httpd merges them.
func (s *server) registrationSections(h *host) []*section {
	directories := inherited(s, h, func(o *host) []*section { return o.directories })
	proxies := inherited(s, h, func(o *host) []*section { return o.proxySections })
	all := slices.DeleteFunc(s.mergeOrderWith(h, proxies), func(in *section) bool { return in.proxy != "" }) // <Proxy URL> sections never match MCMP messages
	at := len(all) - len(inherited(s, h, func(o *host) []*section { return o.locations }))
	return slices.Concat(all[:at], directories, all[at:])
}

// mcmpNetworks returns the networks from which the sections accept all MCMP messages. The certified
// argument is true if the listener requires a client certificate. If the sections require a
// certificate but the listener does not, the result is empty.
func mcmpNetworks(sections []*section, h *host, certified bool) ipset.Set {
	k := classifyClients(sections)
	from := ipset.AllAddresses
	for _, method := range mcmpMethods {
		g := k.evaluateMethod(sections, k.clients, accessRequest{area: &match{path: "/"}, method: method, tls: h.tls.on != nil})
		if g.cert && !certified {
			return nil
		}
		from = from.Intersect(k.networksOf(g))
	}
	return from
}

// registrationNetworks returns the networks that can register on a host, and the FILE:LINE of the
// deciding section ("" if there is none).
func (s *server) registrationNetworks(h *host) (from ipset.Set, at string) {
	clientAuth := cmp.Or(h.tls.clientAuth, s.main.tls.clientAuth)
	certified := h.tls.on != nil && clientAuth == "require"
	sections := s.registrationSections(h)
	from = mcmpNetworks(sections, h, certified)
	for _, in := range sections {
		if in.access != nil && in.covers(&match{path: "/"}) {
			at = in.from
		}
	}
	return from, at
}

// writeRegistrationAccess writes the networks from which workers can register.
func (c *converter) writeRegistrationAccess(s *server) {
	registrars := s.mcmpHosts
	if registrars == nil && s.main.mcmp {
		registrars = []mcmpHost{{host: s.main}}
	}
	var union ipset.Set
	at, each := "", make([]ipset.Set, len(registrars))
	for i, r := range registrars {
		from, decided := s.registrationNetworks(r.host)
		each[i] = from
		if len(registrars) > 1 && isLoopback(r.address) {
			from = from.Intersect(ipset.Loopback)
		}
		union = union.Union(from)
		if decided != "" {
			at = decided
		}
	}
	switch {
	case registrars == nil:
		return
	case s.mcmpLacksCA || len(union) == 0:
		c.Doc.List(keyRegistration, ipset.Loopback.Strings(), at+": list the networks of the workers")
		c.Note(registrars[0].mcmpDirective, result.Manual, keyRegistration, "only loopback addresses can register: list the networks of the workers")
		return
	case at != "":
		c.Doc.List(keyRegistration, union.Strings(), at)
	default:
		c.Doc.List(keyRegistration, union.Strings(), "httpd allowed any address: list the networks of the workers")
	}
	if union.IsAll() {
		c.WarnOfAccess("workers can register from any address and receive your traffic: list their networks in mcmp.allowed_cidrs")
	}
	for i, r := range registrars {
		reachable := union
		if isLoopback(r.address) {
			reachable = union.Intersect(ipset.Loopback)
		}
		switch {
		case len(reachable.Subtract(each[i])) > 0:
			c.NoteAccess(r.mcmpDirective, result.Opened, keyRegistration, "one allowlist applies to all MCMP listeners, so this listener also accepts the networks of the other listeners")
		case union.IsAll() && r.boundByName() && !isLoopback(r.address):
			c.NoteAccess(r.mcmpDirective, result.Opened, keyRegistration, "httpd received MCMP only on the address that this hostname resolves to: list the networks of the workers")
		}
		if r.isMCMPOnly() {
			c.reportLostRestrictions(r.d.Body, union.IsAll())
		}
		for _, refusal := range s.rewritesOf(r.host) {
			_, applies := refusal.intersect(match{path: "/", methods: mcmpMethods})
			if applies && refusal.act.kind == "reject" {
				c.MarkAccess(refusal.from, result.Opened, unrestrictedPort)
			}
		}
	}
}

// reportLostRestrictions reports the access restrictions of an MCMP host that mcmp.allowed_cidrs
// does not reproduce. If the unrestricted argument is true, every restriction is reported.
func (c *converter) reportLostRestrictions(body []*source.Directive, unrestricted bool) {
	for _, d := range body {
		switch {
		case d.Section && slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return in.Is("SetHandler") }): // a section with a handler does not receive MCMP
		case d.Section:
			for _, in := range d.Body {
				if in.Is("SSLVerifyClient") && limitsAccess(in) {
					c.NoteAccess(in, result.Opened, "mcmp.listeners[].tls.client_auth", "workers can register without a client certificate: set client_auth to require")
				}
			}
			c.reportLostRestrictions(d.Body, unrestricted)
		case !limitsAccess(d) || restrictsByTLS(d):
		case unrestricted && isAccessDirective(d):
			c.NoteAccess(d, result.Opened, keyRegistration, unrestrictedPort)
		}
	}
}

// restrictsByTLS reports whether a directive concerns TLS or client certificates instead of networks.
func restrictsByTLS(d *source.Directive) bool {
	if d.Is("Require") {
		return strings.HasPrefix(d.Arg(0), "ssl")
	}
	return d.Is("SSLVerifyClient") || d.Is("SSLRequireSSL")
}
