package httpd

import (
	"net/netip"
	"slices"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
)

// How httpd decides who may come in. Its modules look at a request one after the other, and each one merges the sections
// that are for it in its own way:
//
//	mod_authz_core     Require: the last section that has one counts, or what AuthMerging says
//	mod_access_compat  Order, Allow, Deny and Satisfy: the last section that has one of them counts alone
//	mod_ssl            SSLRequireSSL and SSLRequire: each section counts
//
// All of them must let the request in. With Satisfy Any one of the first two is enough.

// visitor is a request, as far as these modules look at it.
type visitor struct {
	from   netip.Prefix
	method string // "": one that no directive names
	tls    bool
	cert   bool // it has a valid certificate
}

// who is for whom a Require, an Allow or a Deny is.
type who struct {
	from      ipset.Set
	methods   []string // nil: all
	tls, cert bool
	unknown   bool // there may be others, and quorate cannot know them: those with a password
}

var (
	anyone  = who{from: ipset.Everybody}
	nobody  = who{}
	unknown = who{unknown: true}
)

// has says whether it is for a visitor. doubt is the answer where nobody can know it.
func (w *who) has(v *visitor, doubt bool) bool {
	known := w.from.Has(v.from) && (w.methods == nil || slices.Contains(w.methods, v.method)) && (v.tls || !w.tls) && (v.cert || !w.cert)
	return known || w.unknown && doubt
}

// limit is a section Limit or LimitExcept. nil is for all methods.
type limit struct {
	methods []string
	except  bool
}

func (l *limit) has(method string) bool {
	return l == nil || slices.Contains(l.methods, method) != l.except
}

// requirement is a Require, or a section of them.
type requirement struct {
	who   *who   // of a Require
	limit *limit // of a Require
	all   bool   // RequireAll: the others ask for one of them
	not   bool
	subs  []*requirement
}

// limited says whether it asks nothing of a method.
func (r *requirement) limited(method string) bool {
	if r.who != nil {
		return !r.limit.has(method)
	}
	return !slices.ContainsFunc(r.subs, func(s *requirement) bool { return !s.limited(method) })
}

// verdict is the answer of a requirement.
type verdict int

const (
	neutral verdict = iota // the others decide
	denied
	granted
)

// judge is the answer for a visitor. amongAll says whether r stands in a RequireAll, and doubt is what is taken for what
// nobody can know: the answer that keeps more visitors out.
func (r *requirement) judge(v *visitor, amongAll, doubt bool) verdict {
	if r.limited(v.method) {
		if amongAll {
			return granted
		}
		return neutral
	}
	doubt = doubt != r.not
	is := neutral
	if r.who != nil {
		is = denied
		if r.who.has(v, doubt) {
			is = granted
		}
	}
	for _, s := range r.subs {
		one := s.judge(v, r.all, doubt)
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

// hostRule is an Order, Allow, Deny or Satisfy.
type hostRule struct {
	name  string // in small letters
	value string // of Order and Satisfy, in small letters
	who   who    // of Allow and Deny
	limit *limit
}

// byHost is what they say together: whether a visitor may come in, and whether that or a Require is enough.
func byHost(rules []hostRule, v *visitor) (in, either bool) {
	order, allow, deny := "deny,allow", false, false
	for _, r := range rules {
		if !r.limit.has(v.method) {
			continue
		}
		switch r.name {
		case "order":
			order = r.value
		case "satisfy":
			either = r.value == "any"
		case "allow":
			allow = allow || r.who.has(v, false)
		case "deny":
			deny = deny || r.who.has(v, true)
		}
	}
	if order == "deny,allow" {
		return allow || !deny, either
	}
	return allow && !deny, either
}

// admission is what a section says about who may come in.
type admission struct {
	require *requirement
	merging string // of AuthMerging, in small letters
	hosts   []hostRule
	tls     bool // SSLRequireSSL
	unclear bool // there is a condition that quorate does not know
}

// after returns what is required when a section follows others.
func (a *admission) after(before *requirement) *requirement {
	switch {
	case a.merging == "off":
		return a.require
	case a.require == nil:
		return before
	case before == nil || a.merging == "":
		return a.require
	}
	return &requirement{all: a.merging == "and", subs: []*requirement{before, a.require}}
}

// checks are what the modules ask of a request. A section that counts only perhaps makes a further answer possible.
type checks struct {
	require []*requirement // nil: nothing is required
	hosts   [][]hostRule
	tls     bool
	unclear bool
}

// checksOf merges the sections that are for a visitor of an area.
func checksOf(sections []*section, where *match, v *visitor) checks {
	c := checks{require: []*requirement{nil}, hosts: [][]hostRule{nil}}
	for _, s := range sections {
		a := s.access
		if a == nil || !s.counts(where, v) {
			continue
		}
		var require []*requirement
		if s.loose {
			require = slices.Clone(c.require)
		}
		for _, r := range c.require {
			if r = a.after(r); !slices.Contains(require, r) {
				require = append(require, r)
			}
		}
		c.require = require
		if a.hosts != nil {
			if !s.loose {
				c.hosts = nil
			}
			c.hosts = append(c.hosts, a.hosts)
		}
		c.tls, c.unclear = c.tls || a.tls, c.unclear || a.unclear
	}
	return c
}

// admit says whether a visitor comes in, whichever answers are the right ones.
func (c *checks) admit(v *visitor) bool {
	if c.unclear || c.tls && !v.tls {
		return false
	}
	fulfilled := !slices.ContainsFunc(c.require, func(r *requirement) bool { return r != nil && r.judge(v, true, false) != granted })
	return !slices.ContainsFunc(c.hosts, func(rules []hostRule) bool {
		in, either := byHost(rules, v)
		return !(in && fulfilled || either && (in || fulfilled))
	})
}
