package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// match says which requests a rule is for, by the keys of shared.rules. What is empty does not count.
type match struct {
	hosts   []string
	ports   []string
	scheme  string
	path    string // the whole path
	prefix  string // its begin, in whole segments. "/" and "": each path
	methods []string
	clients ipset.Set // of users
}

// covers says whether m is for all requests that n is for.
func (m *match) covers(n *match) bool {
	if m.path != "" && m.path != n.path || m.path == "" && !ruletemplate.Within(cmp.Or(n.path, n.prefix, "/"), m.prefix) {
		return false
	}
	return within(n.hosts, m.hosts) && within(n.ports, m.ports) && within(n.methods, m.methods) &&
		(m.scheme == "" || m.scheme == n.scheme) && (m.clients == nil || n.clients != nil && len(n.clients.Without(m.clients)) == 0)
}

// around says whether m is for all requests of an area, if neither methods nor clients matter.
func (m match) around(area *match) bool {
	m.methods, m.clients = nil, nil
	return m.covers(area)
}

// within says whether the words of a list are in another one. An empty list has all words.
func within(some, all []string) bool {
	if len(all) == 0 {
		return true
	}
	return len(some) > 0 && !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// and returns what both are for. It returns false if there is no such request.
func (m match) and(n match) (match, bool) {
	switch {
	case m.path != "":
		if n.path != "" && n.path != m.path || n.path == "" && !ruletemplate.Within(m.path, n.prefix) {
			return m, false
		}
	case n.path != "":
		if !ruletemplate.Within(n.path, m.prefix) {
			return m, false
		}
		m.path, m.prefix = n.path, ""
	case ruletemplate.Within(cmp.Or(n.prefix, "/"), m.prefix):
		m.prefix = cmp.Or(n.prefix, "/")
	case !ruletemplate.Within(cmp.Or(m.prefix, "/"), n.prefix):
		return m, false
	}
	hosts, h := common(m.hosts, n.hosts)
	ports, p := common(m.ports, n.ports)
	methods, w := common(m.methods, n.methods)
	if !h || !p || !w || m.scheme != "" && n.scheme != "" && m.scheme != n.scheme {
		return m, false
	}
	m.hosts, m.ports, m.methods, m.scheme = hosts, ports, methods, cmp.Or(m.scheme, n.scheme)
	switch {
	case m.clients == nil:
		m.clients = n.clients
	case n.clients != nil:
		if m.clients = m.clients.And(n.clients); len(m.clients) == 0 {
			return m, false
		}
	}
	return m, true
}

// common has the words of both lists. An empty list has all words.
func common(a, b []string) ([]string, bool) {
	switch {
	case len(a) == 0:
		return b, true
	case len(b) == 0:
		return a, true
	}
	var both []string
	for _, s := range a {
		if slices.Contains(b, s) {
			both = append(both, s)
		}
	}
	return both, len(both) > 0
}

// rule is an item of shared.rules with one key. Rules for the same requests become one item when they are written.
type rule struct {
	from string // the line that it comes from
	match
	key    string  // of two rules with the same key the first one counts: "action", "response_headers Server"
	act    *action // for "action"
	parts  []part  // for all others
	except []match // requests that it is not for
}

// part is a value in a rule.
type part struct {
	at    []string // its keys
	value string
	item  bool // it is one of a list
	text  bool // it stays a text if it looks like a number
}

// saying makes a rule whose key has one value.
func saying(from string, where match, key, value string) rule {
	return rule{from: from, match: where, key: key, parts: []part{{at: []string{key}, value: value, item: key == "allow_clients"}}}
}

// action is what happens to a request.
type action struct {
	kind     string // route, reject, redirect; decline: mod_proxy leaves the request to others
	balancer string
	status   string
	to       string
	keep     bool    // what follows the prefix is appended to `to`
	target   *target // for route, until all workers are known
	replace  string  // instead of the prefix; "": the path stays
	rewrite  string  // rewrite_response; "": the default
	partial  bool    // for route: the prefix ends within a path segment
	late     bool    // httpd finds it out after it has looked who may come in
}

const keyAction = "action"

// rest is what a path has behind a prefix.
func rest(path, prefix string) string {
	return strings.TrimPrefix(path, strings.TrimSuffix(prefix, "/"))
}

// narrowed returns r for the requests that where is for, too.
func (r rule) narrowed(where match) (rule, bool) {
	old := cmp.Or(r.path, r.prefix)
	var ok bool
	if r.match, ok = r.and(where); !ok {
		return r, false
	}
	if r.act == nil || !r.act.keep && r.act.replace == "" {
		return r, true
	}
	r.prefix = strings.TrimSuffix(r.prefix, "*") // a path changes in whole segments
	if more := rest(cmp.Or(r.path, r.prefix), old); more != "" && more != "/" {
		deeper := *r.act
		if deeper.keep {
			to, query, own := strings.Cut(deeper.to, "?")
			if deeper.to = strings.TrimSuffix(to, "/") + more; own {
				deeper.to += "?" + query
			}
		}
		if deeper.replace != "" {
			deeper.replace = strings.TrimSuffix(deeper.replace, "/") + more
		}
		r.act = &deeper
	}
	return r, true
}

// neutral is the rule that has the key and changes nothing.
func (r *rule) neutral() rule {
	everywhere := match{prefix: "/"}
	if r.key == keyAction {
		return rule{from: r.from, match: everywhere, key: r.key, act: &action{kind: "route"}}
	}
	return saying(r.from, everywhere, r.key, neutralValues[r.key])
}

// neutralValues are the values of keys that change nothing.
var neutralValues = map[string]string{"allow_clients": "all", "client_certificate": "none", "redirect_to_https": "false"}

func (r *rule) isNeutral() bool {
	if r.act != nil {
		return *r.act == action{kind: "route"}
	}
	return len(r.parts) == 1 && r.parts[0].value == neutralValues[r.key] && r.parts[0].value != ""
}

// flat puts what happens to the exceptions of a rule in front of it.
func flat(all []rule) []rule {
	var out []rule // from the last to the first
	for _, r := range slices.Backward(all) {
		var before []rule
		for _, x := range r.except {
			if where, ok := r.and(x); ok {
				before = append(before, otherwise(out, where, &r)...)
			}
		}
		r.except = nil
		out = append(out, r)
		slices.Reverse(before)
		out = append(out, before...)
	}
	slices.Reverse(out)
	return out
}

// otherwise returns what happens to the requests of where without r. later are the rules behind it, from the last
// to the first.
func otherwise(later []rule, where match, r *rule) []rule {
	var all []rule
	for _, l := range slices.Backward(later) {
		if l.key != r.key {
			continue
		}
		if n, ok := l.narrowed(where); ok {
			if all = append(all, n); l.covers(&where) {
				return all
			}
		}
	}
	n, _ := r.neutral().narrowed(where)
	return append(all, n)
}

// pruned leaves out rules that an earlier one hides, and those at the end that change nothing.
func pruned(all []rule) []rule {
	byKey := map[string][]int{}
	var out []rule
	for _, r := range all {
		if !slices.ContainsFunc(byKey[r.key], func(i int) bool { return out[i].covers(&r.match) }) {
			byKey[r.key] = append(byKey[r.key], len(out))
			out = append(out, r)
		}
	}
	needed := map[string]bool{}
	var kept []rule
	for _, r := range slices.Backward(out) {
		if (r.key == "allow_clients" || r.key == "client_certificate") && answered(out, &r) {
			continue
		}
		if r.key == keyAction || needed[r.key] || !r.isNeutral() {
			needed[r.key] = true
			kept = append(kept, r)
		}
	}
	slices.Reverse(kept)
	return kept
}

// answered says whether quorate itself answers all requests of r. Then it does not matter who may come in.
func answered(all []rule, r *rule) bool {
	for _, a := range all {
		if a.key != keyAction {
			continue
		}
		if _, ok := a.and(r.match); ok && a.act.kind == "route" {
			return false
		}
		if a.covers(&r.match) {
			return true
		}
	}
	return false
}

// keepPaths makes rules that leave the path say so if a later one would change it: replace_prefix is a key of its own.
func (s *server) keepPaths(all []rule) {
	var changed []match
	for i, r := range slices.Backward(all) {
		switch {
		case r.act == nil || r.act.kind != "route" || strings.HasSuffix(r.prefix, "*") && !r.act.partial:
		case r.act.replace != "":
			changed = append(changed, r.match)
		case slices.ContainsFunc(changed, func(m match) bool { _, both := m.and(r.match); return both }):
			if strings.HasSuffix(r.prefix, "*") {
				s.toWholeSegments(&all[i])
			}
			same := *r.act
			same.replace = cmp.Or(r.path, all[i].prefix, "/")
			all[i].act = &same
		}
	}
}
