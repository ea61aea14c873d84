package httpd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// The directives that say who may come in. What quorate cannot find out, such as a password, nobody fulfils: an area that
// was closed stays closed.

// closing is the key about access of the place where a directive stands.
func (w *walk) closing(s scope) string {
	switch {
	case s.manager:
		return "admin.allowed_cidrs"
	case s.host.mcmp, s.registration:
		return keyRegistration
	}
	return "shared.rules[].allow_clients"
}

// said returns what the section says about access.
func (s scope) said() *admission {
	if s.in.access == nil {
		s.in.access = &admission{}
	}
	return s.in.access
}

// grouped returns the section of Require that a directive belongs to. Several lines without one are like RequireAny.
func (s scope) grouped() *requirement {
	if s.require != nil {
		return s.require
	}
	a := s.said()
	if a.require == nil {
		a.require = &requirement{}
	}
	return a.require
}

func requires(w *walk, d *source.Directive, s scope) {
	args := d.Args
	not := strings.EqualFold(d.Arg(0), "not")
	if not {
		args = args[1:]
	}
	clients, problem := required(args)
	in := s.grouped()
	in.subs = append(in.subs, &requirement{who: &clients, limit: s.limit, not: not})
	key := w.closing(s)
	switch {
	case problem != "" && not:
		w.c.Note(d, result.Manual, key, problem+"; all clients are denied, including those that other directives in this section allow")
	case problem != "" && len(clients.from) == 0:
		w.c.Note(d, result.Manual, key, problem+"; until then, this directive allows no client")
	case problem != "":
		w.c.Note(d, result.Manual, key, problem)
	case not || !clients.everybody():
		w.c.Note(d, result.Converted, key, "")
	case s.host.mcmp && !s.manager:
		w.c.Note(d, result.Manual, key, "any address can register a worker: list the networks of the workers")
	default:
		w.c.Note(d, result.Needless, "", "")
	}
}

// everybody says whether nobody is left out.
func (w *who) everybody() bool { return w.from.All() && w.methods == nil && !w.tls && !w.cert }

// required returns who fulfils a Require, and what of it quorate cannot know.
func required(args []string) (who, string) {
	if len(args) == 0 {
		return unknown, "Require has no arguments"
	}
	values := args[1:]
	switch strings.ToLower(args[0]) {
	case "all":
		if len(values) > 0 && strings.EqualFold(values[0], "granted") {
			return anyone, ""
		}
		return nobody, ""
	case "ip":
		w, wrong := clientsOf(values)
		if wrong != "" {
			return w, wrong + " is not an IP address or network"
		}
		return w, ""
	case "local":
		return who{from: ipset.Loopback}, ""
	case "ssl":
		return who{from: ipset.Everybody, tls: true}, ""
	case "ssl-verify-client":
		return who{from: ipset.Everybody, cert: true}, ""
	case "method":
		return who{from: ipset.Everybody, methods: withHead(values)}, ""
	case "host", "forward-dns":
		return unknown, "hostnames are not resolved: use IP addresses or networks"
	case "user", "valid-user", "group", "file-owner", "file-group", "dbm-group", "dbd-group":
		return unknown, "quorate does not authenticate users: move authentication into the application, then remove the rule"
	}
	return unknown, "rules can restrict access by client network or client certificate, but not by this condition"
}

// withHead adds HEAD to a list of methods that has GET, and the other way round: they are one method to httpd.
func withHead(methods []string) []string {
	for _, both := range [][]string{{"GET", "HEAD"}, {"HEAD", "GET"}} {
		if slices.Contains(methods, both[0]) && !slices.Contains(methods, both[1]) {
			return append(slices.Clone(methods), both[1])
		}
	}
	return methods
}

// clientsOf reads a list of networks. wrong is the first word that is none.
func clientsOf(words []string) (w who, wrong string) {
	for _, a := range words {
		n, ok := ipset.Read(a)
		if !ok {
			w.unknown = true
			wrong = cmp.Or(wrong, a)
		}
		w.from = w.from.Or(n)
	}
	return w, wrong
}

// allowFrom is for Allow and Deny.
func allowFrom(w *walk, d *source.Directive, s scope) {
	key := w.closing(s)
	words := d.Args
	if strings.EqualFold(d.Arg(0), "from") {
		words = d.Args[1:]
	}
	clients, wrong := anyone, ""
	if len(words) != 1 || !strings.EqualFold(words[0], "all") {
		clients, wrong = clientsOf(words)
	}
	s.byHost(d, hostRule{who: clients})
	switch {
	case wrong != "" && d.Is("Deny"):
		w.c.Note(d, result.Manual, key, fmt.Sprintf("%s: hostnames are not resolved, so all clients are denied: use IP addresses or networks", wrong))
	case wrong != "":
		w.c.Note(d, result.Manual, key, fmt.Sprintf("%s: hostnames are not resolved: use IP addresses or networks", wrong))
	case d.Is("Deny") || !clients.from.All():
		w.c.Note(d, result.Converted, key, "")
	case s.host.mcmp && !s.manager:
		w.c.Note(d, result.Manual, key, "any address can register a worker: list the networks of the workers")
	default:
		w.c.Note(d, result.Needless, "", "")
	}
}

// byHost adds a directive of mod_access_compat to its section.
func (s scope) byHost(d *source.Directive, r hostRule) {
	a := s.said()
	r.name, r.limit = strings.ToLower(d.Name), s.limit
	if n := len(a.hosts); n > 0 && r.value == "" && a.hosts[n-1].name == r.name && a.hosts[n-1].limit == r.limit { // people have thousands of them
		last := &a.hosts[n-1].who
		last.from, last.unknown = last.from.Or(r.who.from), last.unknown || r.who.unknown
		return
	}
	a.hosts = append(a.hosts, r)
}

func order(w *walk, d *source.Directive, s scope) {
	s.byHost(d, hostRule{value: strings.ToLower(strings.Join(d.Args, ""))})
	w.c.Note(d, result.Needless, "", "see Allow and Deny")
}

func authMerging(w *walk, d *source.Directive, s scope) {
	s.said().merging = strings.ToLower(d.Arg(0))
	w.c.Note(d, result.Needless, "", "see Require")
}

func satisfy(w *walk, d *source.Directive, s scope) {
	s.byHost(d, hostRule{value: strings.ToLower(d.Arg(0))})
	w.c.Note(d, result.Needless, "", "see Require and Allow")
}

func requiresTLS(w *walk, d *source.Directive, s scope) {
	s.said().tls = true
	w.c.Note(d, result.Converted, w.closing(s), "requests without TLS receive 403")
}

func requiresExpression(w *walk, d *source.Directive, s scope) {
	s.said().unclear = true
	w.c.Note(d, result.Manual, w.closing(s), "all clients are denied, because rules cannot evaluate this expression; they can restrict access by client network or client certificate")
}
