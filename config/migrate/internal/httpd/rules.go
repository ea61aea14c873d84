package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/internal/ruletext"
)

// match holds the conditions of an item of shared.rules, which select requests. An empty field
// matches everything.
type match struct {
	hosts   []string
	ports   []string
	scheme  string
	path    string // exact path
	prefix  string // path prefix in whole segments; "/" and "" match every path
	methods []string
	clients ipset.Set // client addresses
}

// covers reports whether m matches every request that n matches.
func (m *match) covers(n *match) bool {
	if m.path != "" && m.path != n.path || m.path == "" && !ruletext.Within(cmp.Or(n.path, n.prefix, "/"), m.prefix) {
		return false
	}
	return isSubset(n.hosts, m.hosts) && isSubset(n.ports, m.ports) && isSubset(n.methods, m.methods) &&
		(m.scheme == "" || m.scheme == n.scheme) && (m.clients == nil || n.clients != nil && len(n.clients.Subtract(m.clients)) == 0)
}

// coversArea is like covers, but ignores the methods and clients of m.
func (m match) coversArea(area *match) bool {
	m.methods, m.clients = nil, nil
	return m.covers(area)
}

// isSubset reports whether the first list is a subset of the second. An empty list stands for all
// values.
func isSubset(some, all []string) bool {
	if len(all) == 0 {
		return true
	}
	return len(some) > 0 && !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// intersect returns the requests that both m and n match. It returns false if there are none.
func (m match) intersect(n match) (match, bool) {
	switch {
	case m.path != "":
		if n.path != "" && n.path != m.path || n.path == "" && !ruletext.Within(m.path, n.prefix) {
			return m, false
		}
	case n.path != "":
		if !ruletext.Within(n.path, m.prefix) {
			return m, false
		}
		m.path, m.prefix = n.path, ""
	case ruletext.Within(cmp.Or(n.prefix, "/"), m.prefix):
		m.prefix = cmp.Or(n.prefix, "/")
	case !ruletext.Within(cmp.Or(m.prefix, "/"), n.prefix):
		return m, false
	}
	hosts, h := intersectLists(m.hosts, n.hosts)
	ports, p := intersectLists(m.ports, n.ports)
	methods, w := intersectLists(m.methods, n.methods)
	if !h || !p || !w || m.scheme != "" && n.scheme != "" && m.scheme != n.scheme {
		return m, false
	}
	m.hosts, m.ports, m.methods, m.scheme = hosts, ports, methods, cmp.Or(m.scheme, n.scheme)
	switch {
	case m.clients == nil:
		m.clients = n.clients
	case n.clients != nil:
		if m.clients = m.clients.Intersect(n.clients); len(m.clients) == 0 {
			return m, false
		}
	}
	return m, true
}

// intersectLists returns the elements of both lists and reports whether there are any. An empty
// list stands for all values.
func intersectLists(a, b []string) ([]string, bool) {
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

// rule is an item of shared.rules that sets a single key. ruleWriter merges rules that match the
// same requests into one item.
type rule struct {
	from string // FILE:LINE of the source directive
	match
	key    string      // the setting, such as "action" or "response_headers Server"; the first matching rule with this key wins
	act    *action     // set if key is "action"
	values []ruleValue // set for all other keys
	except []match     // requests that the rule does not apply to
}

// ruleValue is one YAML value of a rule.
type ruleValue struct {
	keys   []string // YAML key path of the value within the rule
	value  string
	item   bool // the value is a list element
	quoted bool // quote the value, so that it stays a string even if it looks like a number
}

// ruleWith returns a rule that sets key to a single value.
func ruleWith(from string, where match, key, value string) rule {
	return rule{from: from, match: where, key: key, values: []ruleValue{{keys: []string{key}, value: value, item: key == "allow_clients"}}}
}

// action describes how a request is handled.
type action struct {
	kind             string // "route", "reject", "redirect", or "decline" if mod_proxy leaves the request to other modules
	balancer         string
	status           string
	to               string
	keep             bool    // append the rest of the path to the redirect target
	target           *target // destination of a route; resolveTargets converts it to the balancer and replace fields
	replace          string  // replace_prefix; "" leaves the path unchanged
	rewrite          string  // rewrite_response; "" selects the default
	partial          bool    // the prefix of the route ends within a path segment
	afterAccessCheck bool    // httpd takes this action only after access control
}

const keyAction = "action"

// pathAfterPrefix returns the part of path that follows prefix.
func pathAfterPrefix(path, prefix string) string {
	return strings.TrimPrefix(path, strings.TrimSuffix(prefix, "/"))
}

// narrowTo restricts r to the requests that the given match also selects, and extends the rule's
// target path accordingly. It returns false if no request remains.
func (r rule) narrowTo(where match) (rule, bool) {
	old := cmp.Or(r.path, r.prefix)
	var ok bool
	if r.match, ok = r.intersect(where); !ok {
		return r, false
	}
	if r.act == nil || !r.act.keep && r.act.replace == "" {
		return r, true
	}
	r.prefix = strings.TrimSuffix(r.prefix, "*") // only whole path segments can be replaced
	if more := pathAfterPrefix(cmp.Or(r.path, r.prefix), old); more != "" && more != "/" {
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

// neutralRule returns a rule that sets the key of r to its no-op value for all requests.
func (r *rule) neutralRule() rule {
	everywhere := match{prefix: "/"}
	if r.key == keyAction {
		return rule{from: r.from, match: everywhere, key: r.key, act: &action{kind: "route"}}
	}
	return ruleWith(r.from, everywhere, r.key, neutralValues[r.key])
}

// neutralValues holds the no-op value of each key that has one.
var neutralValues = map[string]string{"allow_clients": "all", "client_certificate": "none", "redirect_to_https": "false"}

func (r *rule) isNeutral() bool {
	if r.act != nil {
		return *r.act == action{kind: "route"}
	}
	return len(r.values) == 1 && r.values[0].value == neutralValues[r.key] && r.values[0].value != ""
}

// expandExceptions eliminates rule.except, which the configuration cannot express. Before each rule
// that has exceptions, it inserts rules that handle the excepted requests.
func expandExceptions(all []rule) []rule {
	var out []rule // built in reverse order
	for _, r := range slices.Backward(all) {
		var before []rule
		for _, x := range r.except {
			if where, ok := r.intersect(x); ok {
				before = append(before, fallbackRules(out, where, &r)...)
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

// fallbackRules returns the rules that would apply if r did not exist, limited to the requests that
// the where argument matches. The later argument holds the rules that follow r, in reverse order.
func fallbackRules(later []rule, where match, r *rule) []rule {
	var all []rule
	for _, l := range slices.Backward(later) {
		if l.key != r.key {
			continue
		}
		if n, ok := l.narrowTo(where); ok {
			if all = append(all, n); l.covers(&where) {
				return all
			}
		}
	}
	n, _ := r.neutralRule().narrowTo(where)
	return append(all, n)
}

// pruneRules removes the rules that an earlier rule shadows, access rules for requests that never
// reach a worker, and trailing no-op rules.
func pruneRules(all []rule) []rule {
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
		if (r.key == "allow_clients" || r.key == "client_certificate") && isHandledLocally(out, &r) {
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

// isHandledLocally reports whether quorate redirects or rejects every request that r matches.
// Access control is irrelevant for such requests.
func isHandledLocally(all []rule, r *rule) bool {
	for _, a := range all {
		if a.key != keyAction {
			continue
		}
		if _, ok := a.intersect(r.match); ok && a.act.kind == "route" {
			return false
		}
		if a.covers(&r.match) {
			return true
		}
	}
	return false
}

// keepPaths gives each route that must keep its path a replace_prefix equal to its own prefix, if
// the route overlaps a later one that has a replace_prefix. Each setting is taken from the first
// matching rule that defines it, so the route would otherwise inherit the later value.
func (s *server) keepPaths(all []rule) {
	var changed []match
	for i, r := range slices.Backward(all) {
		switch {
		case r.act == nil || r.act.kind != "route" || strings.HasSuffix(r.prefix, "*") && !r.act.partial:
		case r.act.replace != "":
			changed = append(changed, r.match)
		case slices.ContainsFunc(changed, func(m match) bool { _, both := m.intersect(r.match); return both }):
			if strings.HasSuffix(r.prefix, "*") {
				s.toWholeSegments(&all[i])
			}
			same := *r.act
			same.replace = cmp.Or(r.path, all[i].prefix, "/")
			all[i].act = &same
		}
	}
}
