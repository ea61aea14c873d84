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
	users   []string       // the first element is anyUser; empty if no directive requires a user
	clients []netip.Prefix // sorted so that a network precedes its subnets
	parent  []int          // for each network, the index of the smallest enclosing network, or -1
}

func classifyClients(sections []*section) *clientClasses {
	k := &clientClasses{}
	clients := slices.Clone(ipset.AllAddresses)
	note := func(methods []string, from ipset.Set) {
		k.methods = appendNew(k.methods, methods...)
		clients = append(clients, from...)
	}
	for _, s := range sections {
		if s.access == nil {
			continue
		}
		for _, m := range s.accessMatches() {
			note(m.methods, m.clients)
		}
		filters, limits := s.access.filters()
		for i, f := range filters {
			if limits[i] != nil {
				note(limits[i].methods, nil)
			}
			if note(f.methods, f.from); f.users != nil {
				k.users = appendNew(appendNew(k.users, anyUser), f.users...)
			}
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

// appendNew appends the values that the list does not contain yet.
func appendNew(list []string, values ...string) []string {
	for _, v := range values {
		if !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

// allowedClients records which client networks httpd allows to access an area with one HTTP method,
// and whether they need a client certificate.
type allowedClients struct {
	// verdicts has one byte per network in clientClasses.clients: '+' for allowed, '-' for denied.
	// A subnet with its own entry overrides the enclosing network.
	verdicts string
	cert     bool // a client certificate is required

	// The remaining fields are set if some of the allowed networks need a password.
	auth      authConfig
	anonymous string // the verdicts for clients without a password
	users     string // the allowed users, separated by newlines; "" allows every user
	uneven    bool   // httpd also allowed other users, but only from some of the networks
}

// evaluateMethod determines which client networks can access an area with the method and scheme of
// the request v. Only the networks in the named argument are evaluated; each other network inherits
// the result of its enclosing network. If all networks are denied, the evaluation is repeated with
// a client certificate.
func (k *clientClasses) evaluateMethod(sections []*section, named []netip.Prefix, v accessRequest) (g allowedClients) {
	in := make([]byte, len(k.clients))
	for i, c := range k.clients {
		if _, is := slices.BinarySearchFunc(named, c, ipset.Compare); !is {
			in[i] = in[k.parent[i]]
			continue
		}
		v.from = c
		in[i] = '-'
		if checks := mergeAccess(sections, &v); checks.allows(&v) {
			in[i] = '+'
		}
	}
	if !v.cert && !slices.Contains(in, '+') {
		v.cert = true
		g = k.evaluateMethod(sections, named, v)
		g.cert = strings.Contains(g.verdicts, "+")
		return g
	}
	return allowedClients{verdicts: string(in)}
}

// evaluateUsers extends evaluateMethod to clients with a password. A rule has one list of users, so
// the result lists the users that are allowed from the most networks.
func (k *clientClasses) evaluateUsers(sections []*section, named []netip.Prefix, v accessRequest) allowedClients {
	anonymous := k.evaluateMethod(sections, named, v)
	auth := authOf(sections, &v)
	best, results := anonymous, map[allowedClients][]string{}
	for _, v.user = range k.users {
		g := k.evaluateMethod(sections, named, v)
		results[g] = append(results[g], v.user)
		if strings.Count(g.verdicts, "+") > strings.Count(best.verdicts, "+") {
			best = g
		}
	}
	if best == anonymous || !auth.isBasic() {
		return anonymous
	}
	users := results[best]
	delete(results, anonymous)
	if users[0] == anyUser && len(users) < len(k.users) { // rules cannot exclude individual users
		anonymous.uneven = true
		return anonymous
	}
	best.auth = auth
	best.anonymous = anonymous.verdicts
	best.uneven = len(results) > 1
	best.cert = best.cert || anonymous.cert
	if users[0] != anyUser {
		best.users = strings.Join(users, "\n")
	}
	return best
}

// authOf merges the authentication directives that apply to a request.
func authOf(sections []*section, v *accessRequest) (auth authConfig) {
	for _, s := range sections {
		if s.access != nil && s.appliesTo(v) {
			auth = s.access.auth.over(auth)
		}
	}
	return auth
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
			level[i]++
			if level[i] == len(all) {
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
	k.evaluateArea(sections, &a)
	all := slices.Concat(a.plain, a.secure)
	alone = !slices.ContainsFunc(all, func(g allowedClients) bool { return g != all[0] || g.cert || g.anonymous != "" })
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
	layer
	plain, secure []allowedClients // allowed clients over http and over https, one element per entry of clientClasses.methods
}

// isUnrestricted reports whether the area allows all clients.
func (a *area) isUnrestricted() bool {
	return !slices.ContainsFunc(slices.Concat(a.plain, a.secure), func(g allowedClients) bool { return g.cert || strings.Contains(g.verdicts+g.anonymous, "-") })
}

// accessLayers returns the layers of the sections with access directives.
func accessLayers(sections []*section) (all []layer) {
	const require, compat, cumulative = 1, 2, 4
	bit := func(value int, set bool) int {
		if set {
			return value
		}
		return 0
	}
	merges := slices.ContainsFunc(sections, func(s *section) bool { return s.access != nil && s.access.merging != "" })
	for _, s := range slices.Backward(sections) {
		a := s.access
		if a == nil {
			continue
		}
		sets := bit(require, a.require != nil || a.merging != "") | bit(compat, a.compat != nil) | bit(cumulative, a.tls || a.hasUnknownCondition || a.auth != authConfig{})
		fixes := bit(require, a.require != nil && !merges) | sets&compat
		matches := s.accessMatches()
		for i, m := range matches {
			isOwnMatch := i >= len(matches)-len(s.where)
			isUnconditional := m.methods == nil && m.clients == nil
			isExact := s.overrides == nil && !s.loose
			certain := isOwnMatch && isUnconditional && isExact
			m.methods, m.clients = nil, nil
			all = append(all, layer{m, s.from, sets, bit(fixes, certain)})
		}
	}
	return all
}

// evaluateArea determines which clients can access the area, and stores the result in a.plain and
// a.secure.
func (k *clientClasses) evaluateArea(sections []*section, a *area) {
	here := slices.DeleteFunc(slices.Clone(sections), func(s *section) bool { return s.access == nil || !slices.ContainsFunc(s.where, a.overlaps) })
	named := classifyClients(here).clients
	for _, m := range k.methods {
		a.plain = append(a.plain, k.evaluateUsers(here, named, accessRequest{area: &a.match, method: m}))
		a.secure = append(a.secure, k.evaluateUsers(here, named, accessRequest{area: &a.match, method: m, tls: true}))
	}
}

// accessRules returns the access rules of a virtual host. An area gets no rule if its enclosing
// area allows the same clients.
func accessRules(sections []*section) (all []rule) {
	k := classifyClients(sections)
	layers := accessLayers(sections)
	areas, ok := areasOf(layers)
	if !ok {
		r := ruleWith(layers[0].from, everything, "allow_clients", "none")
		r.problem = "all clients of this virtual host are denied, because " + noteTooManyAreas
		return []rule{r}
	}
	var kept []area
	for _, l := range slices.Backward(areas) {
		a := area{layer: l}
		k.evaluateArea(sections, &a)
		around := slices.IndexFunc(kept, func(o area) bool { return o.overlaps(a.match) })
		repeatsDefault := around < 0 && a.isUnrestricted()
		hasOuterArea := around >= 0 && kept[around].covers(&a.match)
		repeatsOuterArea := hasOuterArea && slices.Equal(a.plain, kept[around].plain) && slices.Equal(a.secure, kept[around].secure)
		if repeatsDefault || repeatsOuterArea {
			continue
		}
		kept = slices.Insert(kept, 0, a)
	}
	for _, a := range kept {
		if a.scheme == "" && slices.Equal(a.plain, a.secure) {
			all = append(all, k.areaRules(a.from, a.match, a.secure)...)
			continue
		}
		for i, scheme := range []string{"http", "https"} {
			if where := a.match; where.scheme == "" || where.scheme == scheme {
				where.scheme = scheme
				all = append(all, k.areaRules(a.from, where, [][]allowedClients{a.plain, a.secure}[i])...)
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
	if levels[0] == nil {
		clients = []string{"none"}
	} else if levels[0].IsAll() {
		clients = []string{"all"}
	}
	r := rule{from: from, match: where, key: "allow_clients", values: listValues(clients, "allow_clients"), allowed: levels[0]}
	if g.uneven {
		r.problem = "some or all users are now denied, because a rule has one list of allowed users for all networks"
	}
	return append(append(all, r), k.authRules(from, where, g)...)
}

// authRules returns rules that require a password from the clients in g that need one.
func (k *clientClasses) authRules(from string, where match, g allowedClients) (all []rule) {
	none := ruleWith(from, where, keyAuth, "none")
	if g.anonymous == "" {
		return []rule{none}
	}
	if none.clients = k.networksOf(allowedClients{verdicts: g.anonymous}); len(none.clients) > 0 {
		all = append(all, none)
	}
	r := ruleWith(from, where, keyAuth, "basic")
	r.values = append(r.values, ruleValue{keys: []string{keyAuth, "file"}, value: g.auth.file}, ruleValue{keys: []string{keyAuth, "realm"}, value: g.auth.realm, quoted: true})
	if g.users != "" {
		r.values = append(r.values, listValues(strings.Split(g.users, "\n"), keyAuth, "users")...)
	}
	return append(all, r)
}
