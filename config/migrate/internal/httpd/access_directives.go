package httpd

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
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
	s.section.access = cmp.Or(s.section.access, &accessConfig{})
	return s.section.access
}

// requireContainer returns the authorization container to which a Require in s belongs. Outside an
// explicit container, Require directives share an implicit <RequireAny>.
func (s scope) requireContainer() *requirement {
	if s.require != nil {
		return s.require
	}
	a := s.accessConfig()
	a.require = cmp.Or(a.require, &requirement{})
	return a.require
}

func handleRequire(w *walker, d *source.Directive, s scope) outcome {
	args, not := d.Args, strings.EqualFold(d.Arg(0), "not")
	if not {
		args = args[1:]
	}
	clients, problem := w.parseAuthzProvider(args, s)
	in := s.requireContainer()
	in.children = append(in.children, &requirement{clients: &clients, limit: s.limit, not: not})
	key := w.accessKey(s)
	switch {
	case clients.users != nil:
		return w.later(d, func() outcome { return w.requireUserOutcome(s) })
	case problem != "" && not:
		return closed(key, problem+"; all clients are denied, including those that other directives in this section allow")
	case problem != "" && len(clients.from) == 0:
		return closed(key, problem+"; this directive allows no client until you replace it with allow_clients or forward authentication")
	case problem != "":
		return manual(key, problem)
	}
	needsTLS := clients.tls || clients.cert
	allowsEverybody := clients.from.IsAll() && clients.methods == nil && !needsTLS
	return accessOutcome(key, s, not || !allowsEverybody)
}

// accessOutcome returns the report entry for a Require, Allow or Deny that quorate can evaluate.
func accessOutcome(key string, s scope, restricts bool) outcome {
	if restricts {
		return converted(key, "")
	} else if s.host.mcmp && !s.inManagerPage {
		return manual(key, "any address can register a worker: list the networks of the workers")
	}
	return needless("")
}

// requireUserOutcome returns the report entry for a Require that needs an authenticated user.
func (w *walker) requireUserOutcome(s scope) outcome {
	auth := s.accessConfig().auth
	if len(s.section.where) > 0 {
		auth = auth.over(authOf(w.server.sectionsInMergeOrder(s.host), &accessRequest{area: &s.section.where[0]}))
	}
	switch key := w.accessKey(s); {
	case s.inManagerPage || s.host.isMCMPOnly() || s.inMCMPDirectory:
		return manual(key, "this listener does not check the passwords of an AuthUserFile; until you replace it, this directive allows no client")
	case !auth.isBasic():
		return closed("shared.rules[].auth", "only AuthType Basic with an AuthName and the absolute path of an AuthUserFile is converted: otherwise "+loginAdvice+"; until then, this directive allows no client")
	default:
		return converted("shared.rules[].auth", "")
	}
}

// handleAuthSetting converts AuthType, AuthName, AuthUserFile and AuthBasicProvider.
func handleAuthSetting(w *walker, d *source.Directive, s scope) outcome {
	auth := &s.accessConfig().auth
	value := strings.ToLower(strings.Join(d.Args, " "))
	switch {
	case d.Is("AuthName"):
		auth.realm = d.Arg(0)
	case d.Is("AuthBasicProvider"):
		auth.provider = value
	case d.Is("AuthUserFile"):
		auth.file = w.conv.files.FullName(d.Arg(0))
		if text, _ := w.conv.files.ReadFile(auth.file); unsupportedHash.Match(text) {
			return manual("shared.rules[].auth", "users with a DES or plain-text password cannot log in: set their passwords again with htpasswd -B")
		}
		return converted("shared.rules[].auth", "copy this file to every replica")
	default:
		auth.kind = value
		if !source.OneOf(value, "none basic digest form") {
			return opened("", "paths without a Require are unprotected, and clients can send the headers that the module removed or set: "+loginAdvice)
		}
	}
	return needless("see Require")
}

var unsupportedHash = regexp.MustCompile(`(?m)^[^#:\n]+:[^${\s]`)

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
	if slices.Contains(methods, "GET") || slices.Contains(methods, "HEAD") {
		return appendNew(slices.Clone(methods), "GET", "HEAD")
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
func handleAllowDeny(w *walker, d *source.Directive, s scope) outcome {
	key, words := w.accessKey(s), d.Args
	if strings.EqualFold(d.Arg(0), "from") {
		words = d.Args[1:]
	}
	clients, invalid := allClients, ""
	if len(words) != 1 || !strings.EqualFold(words[0], "all") {
		var when []match
		clients, invalid = parseNetworks(slices.DeleteFunc(slices.Clone(words), func(word string) bool {
			name, isVariable := strings.CutPrefix(word, "env=")
			if isVariable && d.Is("Deny") && w.server.isNeverSet(name) {
				w.conv.Warn("%s: no directive in these files sets %s, so this denies nobody: if another file or a module sets it, add a rule", d.Where(), name)
				return true
			} else if strings.EqualFold(word, "none") { // httpd reads a host name, which no client has
				return true
			}
			some, ok := w.server.matchVariables(s.host, name)
			when = append(when, some...)
			return isVariable && ok
		}))
		clients.when = when
	}
	s.addCompatDirective(d, compatDirective{clients: clients})
	switch {
	case invalid != "" && d.Is("Deny"):
		return manual(key, fmt.Sprintf("%s cannot be evaluated, so all clients are denied unless an Allow takes precedence: use IP addresses or networks", invalid))
	case invalid != "":
		return manual(key, fmt.Sprintf("%s cannot be evaluated: use IP addresses or networks", invalid))
	}
	return accessOutcome(key, s, d.Is("Deny") || !clients.from.IsAll())
}

// addCompatDirective adds a mod_access_compat directive to the current section.
func (s scope) addCompatDirective(d *source.Directive, r compatDirective) {
	a := s.accessConfig()
	r.name, r.limit = strings.ToLower(d.Name), s.limit
	// Merge consecutive Allow or Deny directives: real configurations have thousands of them.
	n := len(a.compat)
	repeatsLast := n > 0 && a.compat[n-1].name == r.name && a.compat[n-1].limit == r.limit
	if repeatsLast && r.value == "" {
		last := &a.compat[n-1].clients
		last.from = last.from.Union(r.clients.from)
		last.when = append(last.when, r.clients.when...)
		last.unknown = last.unknown || r.clients.unknown
		return
	}
	a.compat = append(a.compat, r)
}

// handleCompatMode converts Order and Satisfy.
func handleCompatMode(w *walker, d *source.Directive, s scope) outcome {
	s.addCompatDirective(d, compatDirective{value: strings.ToLower(strings.Join(d.Args, ""))})
	return needless("see Require, Allow and Deny")
}

func handleAuthMerging(w *walker, d *source.Directive, s scope) outcome {
	s.accessConfig().merging = strings.ToLower(d.Arg(0))
	return needless("see Require")
}

func handleSSLRequireSSL(w *walker, d *source.Directive, s scope) outcome {
	s.accessConfig().tls = true
	return converted(w.accessKey(s), "requests without TLS receive 403")
}

func handleSSLRequire(w *walker, d *source.Directive, s scope) outcome {
	s.accessConfig().hasUnknownCondition = true
	return manual(w.accessKey(s), "all clients are denied, because rules cannot evaluate this expression; they can restrict access by client network or client certificate")
}
