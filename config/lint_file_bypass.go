package config

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// maxFileProbes limits the number of simulated requests, so that the check stays fast with
// thousands of rules.
const maxFileProbes = 20_000

// A fileBypassCheck finds restricted static files that are also served without a restriction.
type fileBypassCheck struct {
	rules  scopeIndex // the rules with an action or an access key
	files  []*scope   // the rules whose action is files
	probes int
}

// A FileBypass is a file that a rule restricts, and that another URL serves without a restriction.
type FileBypass struct {
	Rule, ServedBy int    // indexes in shared.rules
	Key            string // the access key of Rule
	File           string
	Host, Path     string // of the other URL; the host is "" if it does not matter, and "*" for those that no rule lists
}

// FileBypasses returns one bypass for each rule whose files clients can still request through an
// overlapping root or under another host name.
func FileBypasses(rules []Rule) (list []FileBypass) {
	if !slices.ContainsFunc(rules, func(r Rule) bool { return r.Action == "files" }) {
		return nil
	}
	c := fileBypassCheck{rules: scopeIndex{}}
	var restricting []*scope
	for i := range rules {
		s := newScope(&rules[i], i)
		hasAccessKey := s.Auth != nil || s.ClientCertificate != "" || len(s.AllowClients) > 0
		if s.Action != "" || hasAccessKey {
			c.rules.add(s)
		}
		if s.Action == "files" && s.RewritePath == "" && len(c.files) < maxIndexedRules {
			c.files = append(c.files, s)
		}
		// Rejecting a whole host retires the name, and is not access control.
		retiresHost := s.Action == "reject" && s.firstPath() == "/" && len(s.Clients) == 0
		if s.RestrictsAccess() && !retiresHost {
			restricting = append(restricting, s)
		}
	}
	for _, r := range restricting {
		if x, found := c.findBypass(r); found {
			list = append(list, x)
		}
	}
	return list
}

// findBypass returns one way around the restriction of rule r.
func (c *fileBypassCheck) findBypass(r *scope) (x FileBypass, found bool) {
	for _, own := range c.files {
		start := deeperPath(r.firstPath(), own.firstPath())
		if start == "" || c.probes > maxFileProbes || !r.mayOverlap(own) {
			continue
		}
		for _, other := range c.files {
			file := deeperPath(own.fileAt(start), other.fileAt(other.firstPath()))
			if file == "" || c.findHost(r, own, file, r) == "" {
				continue
			}
			if host := c.findHost(r, other, file, nil); host != "" {
				if host == "*" && len(r.hosts) == 0 {
					host = ""
				}
				return FileBypass{Rule: r.index, ServedBy: other.index, Key: restrictingKey(r.Rule), File: file, Host: host, Path: other.pathOf(file)}, true
			}
		}
	}
	return x, false
}

// restrictingKey returns a key with which r restricts access.
func restrictingKey(r *Rule) string {
	switch {
	case (&Rule{Auth: r.Auth}).RestrictsAccess():
		return "auth"
	case (&Rule{AllowClients: r.AllowClients}).RestrictsAccess():
		return "allow_clients"
	case (&Rule{ClientCertificate: r.ClientCertificate}).RestrictsAccess():
		return "client_certificate"
	}
	return "action"
}

// findHost returns a host on which the rule server provides the file and the rule restriction
// restricts it, or "" if there is none. A nil restriction stands for unrestricted access that no
// rule states. The simulated request otherwise resembles one that r matches.
func (c *fileBypassCheck) findHost(r, server *scope, file string, restriction *scope) string {
	request := r.sampleRequest(true)
	request.Path = server.pathOf(file)
	request.Methods = []string{"GET"}
	request.Scheme = cmp.Or(server.Scheme, request.Scheme)
	if len(server.Ports) > 0 && (restriction == nil || len(r.Ports) == 0) {
		request.Ports = server.Ports[:1]
	}
	for _, host := range slices.Concat(server.hosts, r.hosts, []string{"*"}) {
		c.probes++
		if c.probes > maxFileProbes {
			break
		}
		request.Hosts = []string{host}
		matching := c.rules.covering(newScope(&request, 0))
		isStated := restriction == nil && slices.ContainsFunc(matching, (*scope).onlyAllowsAll)
		if s, by := decidingRules(matching); s == server && by == restriction && !isStated {
			return host
		}
	}
	return ""
}

// onlyAllowsAll reports whether the rule serves nothing itself, but declares its requests open to all clients.
func (s *scope) onlyAllowsAll() bool {
	return s.Action == "" && slices.Equal(s.AllowClients, []string{"all"})
}

// decidingRules returns, of the rules that match a request, the first with an action other than
// reject, and the first whose restriction no earlier rule overrides. Either can be nil.
func decidingRules(matching []*scope) (server, restriction *scope) {
	var first Rule // the first value of each access key
	for _, s := range matching {
		if s.rejects() {
			first.Action = cmp.Or(first.Action, "reject")
		}
		first.Action = cmp.Or(first.Action, s.Action)
		first.Auth = cmp.Or(first.Auth, s.Auth)
		first.ClientCertificate = cmp.Or(first.ClientCertificate, s.ClientCertificate)
		if len(first.AllowClients) == 0 {
			first.AllowClients = s.AllowClients
		}
		if restriction == nil && first.RestrictsAccess() {
			restriction = s
		}
		if server == nil && s.Action != "" && !s.rejects() {
			server = s
		}
	}
	return server, restriction
}

// deeperPath returns the path that lies within the other, or "" if neither does.
func deeperPath(a, b string) string {
	switch {
	case ruletext.Within(a, b):
		return a
	case ruletext.Within(b, a):
		return b
	}
	return ""
}

// firstPath returns the shortest path that the rule can match.
func (s *scope) firstPath() string { return strings.TrimSuffix(s.pathOrPrefix(), "*") }

// fileAt returns the name of the file that a files rule serves for a request path.
func (s *scope) fileAt(requested string) string {
	below := requested
	if s.ReplacePrefix != "" {
		below = s.ReplacePrefix + "/" + strings.TrimPrefix(requested, s.PathPrefix)
	}
	file := path.Join(strings.ReplaceAll(s.Root, `\`, "/"), below)
	if strings.HasSuffix(requested, "/") {
		return strings.TrimSuffix(file, "/") + "/"
	}
	return file
}

// pathOf is the inverse of fileAt.
func (s *scope) pathOf(file string) string {
	start := s.firstPath()
	return strings.TrimSuffix(start, "/") + strings.TrimPrefix(file, strings.TrimSuffix(s.fileAt(start), "/"))
}
