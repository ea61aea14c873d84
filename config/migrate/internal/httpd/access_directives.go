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

// This file converts the access control directives. A condition that quorate cannot evaluate, such
// as a hostname, is treated as never satisfied, so that a restricted area stays restricted.

// accessKey returns the configuration key that controls access in scope s.
func (w *walker) accessKey(s scope) string {
	switch {
	case s.inManagerPage:
		return "admin.allowed_cidrs"
	case s.host.mcmp, s.inMCMPDirectory:
		return keyRegistration
	}
	return "shared.rules[].allow_clients"
}

// accessConfig returns the access configuration of the current section, creating it if necessary.
func (s scope) accessConfig() *accessConfig {
	if s.section.access == nil {
		s.section.access = &accessConfig{}
	}
	return s.section.access
}

// requireContainer returns the authorization container to which a Require in s belongs. Outside an
// explicit container, Require directives share an implicit <RequireAny>.
func (s scope) requireContainer() *requirement {
	if s.require != nil {
		return s.require
	}
	a := s.accessConfig()
	if a.require == nil {
		a.require = &requirement{}
	}
	return a.require
}

func handleRequire(w *walker, d *source.Directive, s scope) {
	args := d.Args
	not := strings.EqualFold(d.Arg(0), "not")
	if not {
		args = args[1:]
	}
	clients, problem := w.parseAuthzProvider(args, s)
	in := s.requireContainer()
	in.children = append(in.children, &requirement{clients: &clients, limit: s.limit, not: not})
	key := w.accessKey(s)
	switch {
	case clients.users != nil:
		w.deferred = append(w.deferred, func() { w.reportRequireUser(d, s) })
	case problem != "" && not:
		w.conv.Note(d, result.Manual, key, problem+"; all clients are denied, including those that other directives in this section allow")
	case problem != "" && len(clients.from) == 0:
		w.conv.Note(d, result.Manual, key, problem+"; until then, this directive allows no client")
	case problem != "":
		w.conv.Note(d, result.Manual, key, problem)
	case not || !clients.matchesAll():
		w.conv.Note(d, result.Converted, key, "")
	case s.host.mcmp && !s.inManagerPage:
		w.conv.Note(d, result.Manual, key, "any address can register a worker: list the networks of the workers")
	default:
		w.conv.Note(d, result.Needless, "", "")
	}
}

// reportRequireUser adds the report entry for a Require that needs an authenticated user.
func (w *walker) reportRequireUser(d *source.Directive, s scope) {
	auth := s.accessConfig().auth
	if len(s.section.where) > 0 {
		auth = auth.over(authOf(w.server.sectionsInMergeOrder(s.host), &accessRequest{area: &s.section.where[0]}))
	}
	switch key := w.accessKey(s); {
	case s.inManagerPage || s.host.isMCMPOnly() || s.inMCMPDirectory:
		w.conv.Note(d, result.Manual, key, "this listener does not check the passwords of an AuthUserFile; until you replace it, this directive allows no client")
	case !auth.isBasic():
		w.conv.Note(d, result.Manual, "shared.rules[].auth", "only AuthType Basic with an AuthUserFile is converted: use forward authentication; until then, this directive allows no client")
	default:
		w.conv.Note(d, result.Converted, "shared.rules[].auth", "")
	}
}

// handleAuthSetting converts AuthType, AuthName, AuthUserFile and AuthBasicProvider.
func handleAuthSetting(w *walker, d *source.Directive, s scope) {
	auth, value := &s.accessConfig().auth, strings.ToLower(strings.Join(d.Args, " "))
	switch {
	case d.Is("AuthName"):
		auth.realm = d.Arg(0)
	case d.Is("AuthBasicProvider"):
		auth.provider = value
	case d.Is("AuthUserFile"):
		auth.file = w.conv.files.FullName(d.Arg(0))
		w.conv.Note(d, result.Converted, "shared.rules[].auth", "copy this file to every replica")
		return
	default:
		if auth.kind = value; !source.OneOf(value, "none basic digest form") {
			w.conv.Note(d, result.Manual, "", result.RestrictionLost+"paths without a Require are unprotected, and clients can send the headers that the module removed or set: use forward authentication")
			return
		}
	}
	w.conv.Note(d, result.Needless, "", "see Require")
}

// matchesAll reports whether the filter matches every request.
func (w *clientFilter) matchesAll() bool {
	return w.from.IsAll() && w.methods == nil && !w.tls && !w.cert
}

// parseAuthzProvider parses the arguments of a Require. It returns the clients that satisfy the
// authorization provider, and a description of anything that quorate cannot evaluate.
func (w *walker) parseAuthzProvider(args []string, s scope) (clientFilter, string) {
	if len(args) == 0 {
		return unknownClients, "Require has no arguments"
	}
	values := args[1:]
	switch strings.ToLower(args[0]) {
	case "all":
		if len(values) > 0 && strings.EqualFold(values[0], "granted") {
			return allClients, ""
		}
		return noClients, ""
	case "ip":
		w, invalid := parseNetworks(values)
		if invalid != "" {
			return w, invalid + " is not an IP address or network"
		}
		return w, ""
	case "local":
		return clientFilter{from: ipset.Loopback}, ""
	case "ssl":
		return clientFilter{from: ipset.AllAddresses, tls: true}, ""
	case "ssl-verify-client":
		return clientFilter{from: ipset.AllAddresses, cert: true}, ""
	case "method":
		return clientFilter{from: ipset.AllAddresses, methods: withHead(values)}, ""
	case "host", "forward-dns":
		return unknownClients, "hostnames are not resolved: use IP addresses or networks"
	case "valid-user":
		return clientFilter{users: []string{anyUser}}, ""
	case "user":
		return clientFilter{users: append([]string(nil), values...)}, ""
	case "group", "file-owner", "file-group", "dbm-group", "dbd-group":
		return unknownClients, "quorate has no groups: list the users with Require user and convert again"
	case "env":
		if when, ok := w.server.matchVariables(s.host, values...); ok {
			return clientFilter{when: when}, ""
		}
	case "expr":
		if when, ok := w.server.matchExpression(s.host, strings.Join(values, " ")); ok {
			return clientFilter{when: when}, ""
		}
	}
	return unknownClients, "rules cannot match on this condition"
}

// withHead adds HEAD to a method list that contains GET, and vice versa, because httpd treats the
// two as one method.
func withHead(methods []string) []string {
	for _, both := range [][]string{{"GET", "HEAD"}, {"HEAD", "GET"}} {
		if slices.Contains(methods, both[0]) && !slices.Contains(methods, both[1]) {
			return append(slices.Clone(methods), both[1])
		}
	}
	return methods
}

// parseNetworks parses a list of networks. It also returns the first word that is not a valid
// network, or "".
func parseNetworks(words []string) (w clientFilter, invalid string) {
	for _, a := range words {
		n, ok := ipset.Parse(a)
		if !ok {
			w.unknown = true
			invalid = cmp.Or(invalid, a)
		}
		w.from = w.from.Union(n)
	}
	return w, invalid
}

// handleAllowDeny converts Allow and Deny.
func handleAllowDeny(w *walker, d *source.Directive, s scope) {
	key := w.accessKey(s)
	words := d.Args
	if strings.EqualFold(d.Arg(0), "from") {
		words = d.Args[1:]
	}
	clients, invalid := allClients, ""
	if len(words) != 1 || !strings.EqualFold(words[0], "all") {
		var when []match
		clients, invalid = parseNetworks(slices.DeleteFunc(slices.Clone(words), func(word string) bool {
			name, isVariable := strings.CutPrefix(word, "env=")
			some, ok := w.server.matchVariables(s.host, name)
			when = append(when, some...)
			return isVariable && ok
		}))
		clients.when = when
	}
	s.addCompatDirective(d, compatDirective{clients: clients})
	switch {
	case invalid != "" && d.Is("Deny"):
		w.conv.Note(d, result.Manual, key, fmt.Sprintf("%s cannot be evaluated, so all clients are denied: use IP addresses or networks", invalid))
	case invalid != "":
		w.conv.Note(d, result.Manual, key, fmt.Sprintf("%s cannot be evaluated: use IP addresses or networks", invalid))
	case d.Is("Deny") || !clients.from.IsAll():
		w.conv.Note(d, result.Converted, key, "")
	case s.host.mcmp && !s.inManagerPage:
		w.conv.Note(d, result.Manual, key, "any address can register a worker: list the networks of the workers")
	default:
		w.conv.Note(d, result.Needless, "", "")
	}
}

// addCompatDirective adds a mod_access_compat directive to the current section.
func (s scope) addCompatDirective(d *source.Directive, r compatDirective) {
	a := s.accessConfig()
	r.name, r.limit = strings.ToLower(d.Name), s.limit
	// Merge consecutive Allow or Deny directives: real configurations have thousands of them.
	if n := len(a.compat); n > 0 && r.value == "" && a.compat[n-1].name == r.name && a.compat[n-1].limit == r.limit {
		last := &a.compat[n-1].clients
		last.from, last.when, last.unknown = last.from.Union(r.clients.from), append(last.when, r.clients.when...), last.unknown || r.clients.unknown
		return
	}
	a.compat = append(a.compat, r)
}

func handleOrder(w *walker, d *source.Directive, s scope) {
	s.addCompatDirective(d, compatDirective{value: strings.ToLower(strings.Join(d.Args, ""))})
	w.conv.Note(d, result.Needless, "", "see Allow and Deny")
}

func handleAuthMerging(w *walker, d *source.Directive, s scope) {
	s.accessConfig().merging = strings.ToLower(d.Arg(0))
	w.conv.Note(d, result.Needless, "", "see Require")
}

func handleSatisfy(w *walker, d *source.Directive, s scope) {
	s.addCompatDirective(d, compatDirective{value: strings.ToLower(d.Arg(0))})
	w.conv.Note(d, result.Needless, "", "see Require and Allow")
}

func handleSSLRequireSSL(w *walker, d *source.Directive, s scope) {
	s.accessConfig().tls = true
	w.conv.Note(d, result.Converted, w.accessKey(s), "requests without TLS receive 403")
}

func handleSSLRequire(w *walker, d *source.Directive, s scope) {
	s.accessConfig().hasUnknownCondition = true
	w.conv.Note(d, result.Manual, w.accessKey(s), "all clients are denied, because rules cannot evaluate this expression; they can restrict access by client network or client certificate")
}
