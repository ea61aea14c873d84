package httpd

import (
	"cmp"
	"net/netip"
	"path"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
)

// This file reproduces httpd's access control. Three modules check each request, and each merges
// the matching sections in its own way:
//
//	mod_authz_core     Require: the last section with a Require wins, unless AuthMerging is set
//	mod_access_compat  Order, Allow, Deny, Satisfy: the last section with any of them wins
//	mod_ssl            SSLRequireSSL and SSLRequire: every section applies
//
// All three modules must allow the request. With Satisfy Any, either of the first two is
// sufficient.

// accessRequest holds the properties of a request that access control depends on.
type accessRequest struct {
	area   *match
	from   netip.Prefix
	user   string // the authenticated user, anyUser, or "" if the client sent no password
	method string // "" stands for any method that no directive mentions
	tls    bool
	cert   bool // the client presented a valid certificate
}

// anyUser stands for the users that no directive names. A user name cannot contain a colon.
const anyUser = ":"

// matches reports whether m matches the request. m must either contain the request's area or be
// disjoint from it.
func (v *accessRequest) matches(m match) bool {
	if m.methods != nil && !slices.Contains(m.methods, v.method) {
		return false
	}
	if m.clients != nil && !m.clients.Contains(v.from) {
		return false
	}
	m.methods, m.clients = nil, nil
	return m.covers(v.area)
}

// clientFilter describes the requests that a Require, Allow or Deny matches.
type clientFilter struct {
	from      ipset.Set
	methods   []string // nil matches all methods
	tls, cert bool
	when      []match  // requests that match in addition, from a variable or an expression
	users     []string // authenticated users that match in addition; anyUser stands for all
	unknown   bool     // the directive has a condition that quorate cannot evaluate, such as a hostname
}

var (
	allClients     = clientFilter{from: ipset.AllAddresses}
	noClients      = clientFilter{}
	unknownClients = clientFilter{unknown: true}
)

// matches reports whether the filter matches the request v. If that cannot be determined, it
// returns the assumed argument.
func (w *clientFilter) matches(v *accessRequest, assumed bool) bool {
	matchesMethod := w.methods == nil || slices.Contains(w.methods, v.method)
	lacksTLS := w.tls && !v.tls
	lacksCertificate := w.cert && !v.cert
	matchesTLS := !lacksTLS && !lacksCertificate
	known := w.from.Contains(v.from) && matchesMethod && matchesTLS
	if w.users != nil && v.user != "" {
		return w.users[0] == anyUser || slices.Contains(w.users, v.user)
	}
	if known || slices.ContainsFunc(w.when, v.matches) {
		return true
	}
	isUndetermined := w.unknown || w.users != nil
	return isUndetermined && assumed
}

// methodLimit is a <Limit> or <LimitExcept> section. A nil methodLimit applies to all methods.
type methodLimit struct {
	methods []string
	except  bool
}

func (l *methodLimit) appliesTo(method string) bool {
	return l == nil || slices.Contains(l.methods, method) != l.except
}

// requirement is a Require directive or an authorization container such as <RequireAll>.
type requirement struct {
	clients  *clientFilter // nil for a container
	limit    *methodLimit  // the <Limit> that encloses a Require, or nil
	all      bool          // true for <RequireAll>; other containers need only one child to grant access
	not      bool
	children []*requirement
}

// ignoresMethod reports whether every Require in r is inside a <Limit> or <LimitExcept> that does
// not apply to the method.
func (r *requirement) ignoresMethod(method string) bool {
	if r.clients != nil {
		return !r.limit.appliesTo(method)
	}
	return !slices.ContainsFunc(r.children, func(s *requirement) bool { return !s.ignoresMethod(method) })
}

// authzResult is the result of evaluating a requirement.
type authzResult int

const (
	neutral authzResult = iota // neither grants nor denies access
	denied
	granted
)

// evaluate returns the authorization result for the request v. The amongAll argument is true if r
// is inside a <RequireAll>. Conditions that quorate cannot evaluate take the value of the assumed
// argument. A negation inverts that value, so that the outcome is always the more restrictive one.
func (r *requirement) evaluate(v *accessRequest, amongAll, assumed bool) authzResult {
	if r.ignoresMethod(v.method) {
		if amongAll {
			return granted
		}
		return neutral
	}
	assumed = assumed != r.not
	is := neutral
	if r.clients != nil {
		is = denied
		if r.clients.matches(v, assumed) {
			is = granted
		}
	}
	for _, s := range r.children {
		one := s.evaluate(v, r.all, assumed)
		if one != neutral && (is == neutral || (one == denied) == r.all) {
			is = one
		}
	}
	switch {
	case !r.not:
		return is
	case is == granted:
		return denied
	}
	return neutral
}

// compatDirective is an Order, Allow, Deny or Satisfy directive of mod_access_compat.
type compatDirective struct {
	name    string       // in lower case
	value   string       // argument of Order or Satisfy, in lower case
	clients clientFilter // clients that an Allow or Deny matches
	limit   *methodLimit
}

// evaluateCompat evaluates mod_access_compat directives for the request v. It reports whether they
// allow the request, and whether Satisfy Any is in effect.
func evaluateCompat(rules []compatDirective, v *accessRequest) (in, either bool) {
	order := "deny,allow"
	var allow, deny bool
	for _, r := range rules {
		if !r.limit.appliesTo(v.method) {
			continue
		}
		switch r.name {
		case "order":
			order = r.value
		case "satisfy":
			either = r.value == "any"
		case "allow":
			allow = allow || r.clients.matches(v, false)
		case "deny":
			deny = deny || r.clients.matches(v, true)
		}
	}
	if order == "deny,allow" {
		return allow || !deny, either
	}
	return allow && !deny, either
}

// accessConfig holds the access control directives of one section.
type accessConfig struct {
	require             *requirement
	merging             string // argument of AuthMerging, in lower case
	compat              []compatDirective
	auth                authConfig
	tls                 bool // the section has SSLRequireSSL
	hasUnknownCondition bool // the section has a condition that quorate cannot evaluate
}

// authConfig holds the arguments of the authentication directives.
type authConfig struct{ kind, provider, realm, file string }

// over returns the configuration that results if a follows the given one in the merge order.
func (a authConfig) over(b authConfig) authConfig {
	return authConfig{cmp.Or(a.kind, b.kind), cmp.Or(a.provider, b.provider), cmp.Or(a.realm, b.realm), cmp.Or(a.file, b.file)}
}

// isBasic reports whether httpd checks passwords as quorate's Basic authentication does.
func (a authConfig) isBasic() bool {
	hasAbsolutePath := path.IsAbs(a.file) || filepath.IsAbs(a.file)
	usesPasswordFile := hasAbsolutePath && cmp.Or(a.provider, "file") == "file"
	return a.kind == "basic" && a.realm != "" && usesPasswordFile
}

// filters returns the client filters of the section's directives and their <Limit> sections.
func (a *accessConfig) filters() (all []*clientFilter, limits []*methodLimit) {
	for i, r := range a.compat {
		all, limits = append(all, &a.compat[i].clients), append(limits, r.limit)
	}
	for open := []*requirement{a.require}; a.require != nil && len(open) > 0; open = slices.Concat(open[0].children, open[1:]) {
		if r := open[0]; r.clients != nil {
			all, limits = append(all, r.clients), append(limits, r.limit)
		}
	}
	return all, limits
}

// mergeRequire merges the section's requirement with that of the preceding sections, according to
// AuthMerging.
func (a *accessConfig) mergeRequire(before *requirement) *requirement {
	switch {
	case a.merging == "off":
		return a.require
	case a.require == nil:
		return before
	case before == nil || a.merging == "":
		return a.require
	}
	return &requirement{all: a.merging == "and", children: []*requirement{before, a.require}}
}

// requireState holds merged Require directives. httpd first merges the sections of one group, and
// then merges the result with the preceding groups, using the group's last AuthMerging.
type requireState struct {
	before, own *requirement // of the preceding groups and of the current one
	merging     string
	group       int
}

// merged returns the requirement that is in effect, or nil if there is none.
func (r requireState) merged() *requirement {
	return (&accessConfig{require: r.own, merging: r.merging}).mergeRequire(r.before)
}

// mergedAccess is the merged access configuration for a request. If it is uncertain whether a
// section applies, the require and compat fields hold both alternatives: one with that section and
// one without it.
type mergedAccess struct {
	require             []requireState
	compat              [][]compatDirective
	tls                 bool
	hasUnknownCondition bool
	authType            string
}

// mergeAccess merges the access directives of the sections that apply to the request v.
func mergeAccess(sections []*section, v *accessRequest) mergedAccess {
	c := mergedAccess{require: []requireState{{}}, compat: [][]compatDirective{nil}}
	for _, s := range sections {
		a := s.access
		if a == nil || !s.appliesTo(v) {
			continue
		}
		earlier := c.require
		if !s.loose {
			c.require = nil
		}
		for _, r := range earlier {
			if r.group != s.group {
				r = requireState{before: r.merged(), group: s.group}
			}
			if a.require != nil || a.merging != "" {
				r.own, r.merging = a.mergeRequire(r.own), a.merging
			}
			if !slices.Contains(c.require, r) {
				c.require = append(c.require, r)
			}
		}
		if a.compat != nil {
			if !s.loose {
				c.compat = nil
			}
			c.compat = append(c.compat, a.compat)
		}
		c.authType = cmp.Or(a.auth.kind, c.authType)
		c.tls = c.tls || a.tls
		c.hasUnknownCondition = c.hasUnknownCondition || a.hasUnknownCondition
	}
	return c
}

// allows reports whether v is allowed access under every possible outcome of the merge.
func (c *mergedAccess) allows(v *accessRequest) bool {
	if c.hasUnknownCondition || (c.tls && !v.tls) {
		return false
	}
	fulfilled := !slices.ContainsFunc(c.require, func(r requireState) bool {
		if r.merged() == nil {
			return c.authType == "basic" // httpd responds with 500 to AuthType without Require
		}
		return r.merged().evaluate(v, true, false) != granted
	})
	return !slices.ContainsFunc(c.compat, func(rules []compatDirective) bool {
		in, either := evaluateCompat(rules, v)
		if either {
			return !in && !fulfilled
		}
		return !in || !fulfilled
	})
}
