package httpd

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
)

// This file turns httpd's access decisions into rules. Sections divide the requests of a virtual
// host into areas, and directives divide clients into classes by network and method. Evaluating
// each class once in each area therefore covers all requests.

// clientClasses lists the HTTP methods and client networks that the access directives of a set of
// sections can treat differently.
type clientClasses struct {
	methods []string       // the last element, "", stands for all other methods
	clients []netip.Prefix // sorted so that a network precedes its subnets
	parent  []int          // for each network, the index of the smallest enclosing network, or -1
}

func classifyClients(sections []*section) *clientClasses {
	k := &clientClasses{}
	clients := slices.Clone(ipset.AllAddresses)
	note := func(methods []string, from ipset.Set) {
		for _, m := range methods {
			if !slices.Contains(k.methods, m) {
				k.methods = append(k.methods, m)
			}
		}
		clients = append(clients, from...)
	}
	limited := func(l *methodLimit) {
		if l != nil {
			note(l.methods, nil)
		}
	}
	var required func(*requirement)
	required = func(r *requirement) {
		limited(r.limit)
		if r.clients != nil {
			note(r.clients.methods, r.clients.from)
		}
		for _, s := range r.children {
			required(s)
		}
	}
	for _, s := range sections {
		if s.access == nil {
			continue
		}
		for _, m := range s.allMatches() {
			note(m.methods, m.clients)
		}
		for _, r := range s.access.compat {
			limited(r.limit)
			note(nil, r.clients.from)
		}
		if s.access.require != nil {
			required(s.access.require)
		}
	}
	k.methods = append(k.methods, "")
	slices.SortFunc(clients, ipset.Compare)
	k.clients = slices.Compact(clients)
	for i, c := range k.clients {
		at := i - 1
		for at >= 0 && !k.clients[at].Contains(c.Addr()) {
			at = k.parent[at]
		}
		k.parent = append(k.parent, at)
	}
	return k
}

// allowedClients records which client networks httpd allows to access an area with one HTTP method,
// and whether they need a client certificate.
type allowedClients struct {
	// verdicts has one byte per network in clientClasses.clients: '+' for allowed, '-' for denied.
	// A subnet with its own entry overrides the enclosing network.
	verdicts string
	cert     bool // a client certificate is required
}

// evaluateMethod determines which client networks can access an area with the method and scheme of
// the request v. Only the networks in the named argument are evaluated; each other network inherits
// the result of its enclosing network. If all networks are denied, the evaluation is repeated with
// a client certificate.
func (k *clientClasses) evaluateMethod(sections []*section, named []netip.Prefix, where *match, v accessRequest) (g allowedClients) {
	in := make([]byte, len(k.clients))
	for i, c := range k.clients {
		if _, is := slices.BinarySearchFunc(named, c, ipset.Compare); !is {
			in[i] = in[k.parent[i]]
			continue
		}
		v.from = c
		in[i] = '-'
		if checks := mergeAccess(sections, where, &v); checks.allows(&v) {
			in[i] = '+'
		}
	}
	if !v.cert && !slices.Contains(in, '+') {
		v.cert = true
		g = k.evaluateMethod(sections, named, where, v)
		g.cert = strings.Contains(g.verdicts, "+")
		return g
	}
	return allowedClients{verdicts: string(in)}
}

// nestingLevels groups networks by alternating result: level 0 holds the allowed networks, level 1
// the denied subnets of those, level 2 the allowed subnets of level 1, and so on.
func (k *clientClasses) nestingLevels(g allowedClients) []ipset.Set {
	all := make([]ipset.Set, 1)
	level := make([]int, len(k.clients)) // -1 if the network and all enclosing networks are denied
	for i, c := range k.clients {
		level[i] = -1
		if at := k.parent[i]; at >= 0 {
			level[i] = level[at]
		}
		if (level[i]%2 == 0) != (g.verdicts[i] == '+') {
			if level[i]++; level[i] == len(all) {
				all = append(all, nil)
			}
			all[level[i]] = append(all[level[i]], c)
		}
	}
	return all
}

// allowedNetworks returns the networks that can access an area. The second result reports whether
// access depends only on the network, and not on the method, scheme or client certificate.
func allowedNetworks(sections []*section, where *match) (from ipset.Set, alone bool) {
	k := classifyClients(sections)
	a := area{match: *where}
	k.evaluateArea(sections, nil, &a)
	all := slices.Concat(a.plain, a.secure)
	alone = !slices.ContainsFunc(all, func(g allowedClients) bool { return g != all[0] || g.cert })
	return k.networksOf(a.secure[len(a.secure)-1]), alone
}

// networksOf returns the set of addresses that g allows.
func (k *clientClasses) networksOf(g allowedClients) (from ipset.Set) {
	for i, some := range k.nestingLevels(g) {
		if i%2 == 0 {
			from = from.Union(some)
		} else {
			from = from.Subtract(some)
		}
	}
	return from
}

// area is a set of requests and the clients that can access it. In a list, an earlier area takes
// precedence where two overlap.
type area struct {
	match
	from          string           // FILE:LINE of the directive that defines the area
	plain, secure []allowedClients // allowed clients over http and over https, one element per entry of clientClasses.methods
}

// sameAccess reports whether both areas allow the same clients.
func (a *area) sameAccess(b *area) bool {
	return slices.Equal(a.plain, b.plain) && slices.Equal(a.secure, b.secure)
}

// isUnrestricted reports whether the area allows all clients.
func (a *area) isUnrestricted() bool {
	return !slices.ContainsFunc(slices.Concat(a.plain, a.secure), func(g allowedClients) bool { return g.cert || strings.Contains(g.verdicts, "-") })
}

// areasOf splits the requests into areas, based on the sections and on the RewriteRules with the PT
// flag. An area precedes any area that contains it.
func areasOf(sections []*section, passthroughs []passthrough) (all []area) {
	add := func(m match, from string) {
		at := slices.IndexFunc(all, func(a area) bool { return a.covers(&m) })
		if at < 0 {
			at = len(all)
		} else if m.covers(&all[at].match) {
			return // the area is already listed
		}
		all = slices.Insert(all, at, area{match: m, from: from})
	}
	for _, s := range slices.Backward(sections) {
		if s.access == nil {
			continue
		}
		for _, m := range s.allMatches() {
			m.methods, m.clients = nil, nil
			for _, a := range slices.Clone(all) {
				if both, ok := a.intersect(m); ok && !a.covers(&m) && !m.covers(&a.match) {
					add(both, s.from)
				}
			}
			add(m, s.from)
		}
	}
	for _, t := range passthroughs {
		for _, a := range slices.Clone(all) {
			if m, ok := t.mapToSource(a.match); ok {
				add(m, a.from)
			}
		}
		add(t.from, t.line)
	}
	return all
}

// evaluateArea determines which clients can access the area, and stores the result in a.plain and
// a.secure.
func (k *clientClasses) evaluateArea(sections []*section, passthroughs []passthrough, a *area) {
	var here []*section
	for _, s := range sections {
		if s.access != nil && slices.ContainsFunc(s.allMatches(), func(m match) bool { return m.coversArea(&a.match) }) {
			here = append(here, s)
		}
	}
	named := classifyClients(here).clients
	for _, m := range k.methods {
		a.plain = append(a.plain, k.evaluateMethod(here, named, &a.match, accessRequest{method: m}))
		a.secure = append(a.secure, k.evaluateMethod(here, named, &a.match, accessRequest{method: m, tls: true}))
	}
	for _, t := range passthroughs {
		if t.from.covers(&a.match) {
			other := area{match: t.mapToTarget(a.match)}
			k.evaluateArea(sections, nil, &other)
			a.intersectAccess(&other)
		}
	}
}

// accessRules returns the access rules of a virtual host. An area gets no rule if its enclosing
// area allows the same clients.
func accessRules(sections []*section, passthroughs []passthrough) (all []rule) {
	k := classifyClients(sections)
	var kept []area
	for _, a := range slices.Backward(areasOf(sections, passthroughs)) {
		k.evaluateArea(sections, passthroughs, &a)
		around := slices.IndexFunc(kept, func(o area) bool { _, both := o.intersect(a.match); return both })
		if around < 0 && a.isUnrestricted() || around >= 0 && kept[around].covers(&a.match) && a.sameAccess(&kept[around]) {
			continue
		}
		kept = slices.Insert(kept, 0, a)
	}
	for _, a := range kept {
		if a.scheme == "" && slices.Equal(a.plain, a.secure) {
			all = append(all, k.areaRules(a.from, a.match, a.secure)...)
			continue
		}
		for _, by := range []struct {
			scheme  string
			clients []allowedClients
		}{{"http", a.plain}, {"https", a.secure}} {
			if where := a.match; where.scheme == "" || where.scheme == by.scheme {
				where.scheme = by.scheme
				all = append(all, k.areaRules(a.from, where, by.clients)...)
			}
		}
	}
	return all
}

// areaRules returns the rules for one area. Methods that allow the same clients share rules.
func (k *clientClasses) areaRules(from string, where match, all []allowedClients) (rules []rule) {
	others := all[len(all)-1]
	for i, g := range all {
		if g == others || slices.Contains(all[:i], g) {
			continue
		}
		some := where
		for j, o := range all {
			if o == g {
				some.methods = append(some.methods, k.methods[j])
			}
		}
		rules = append(rules, k.allowRules(from, some, g)...)
	}
	return append(rules, k.allowRules(from, where, others)...)
}

// allowRules returns rules that allow exactly the clients in g.
func (k *clientClasses) allowRules(from string, where match, g allowedClients) (all []rule) {
	if g.cert {
		all = append(all, ruleWith(from, where, "client_certificate", "required"))
	}
	levels := k.nestingLevels(g)
	for i := len(levels) - 1; i > 0; i-- {
		some := where
		some.clients = levels[i]
		all = append(all, ruleWith(from, some, "allow_clients", []string{"all", "none"}[i%2]))
	}
	clients := levels[0].Strings()
	switch {
	case levels[0] == nil:
		clients = []string{"none"}
	case levels[0].IsAll():
		clients = []string{"all"}
	}
	r := rule{from: from, match: where, key: "allow_clients"}
	for _, c := range clients {
		r.values = append(r.values, ruleValue{keys: []string{r.key}, value: c, item: true})
	}
	return append(all, r)
}
