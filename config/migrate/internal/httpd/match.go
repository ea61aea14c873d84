package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/internal/ruletext"
)

// match holds the conditions of an item of shared.rules, which select requests. An empty field
// matches everything.
type match struct {
	hosts   []string // set only when the rule is written
	ports   []string // set only when the rule is written
	scheme  string
	path    string // exact path
	prefix  string // path prefix, which ends with * if it can end within a segment
	methods []string
	clients ipset.Set // client addresses
	when    []predicate
}

// everything matches all requests.
var everything = match{prefix: "/"}

// predicate is a path_regex or an item of a when list.
type predicate struct {
	kind, name string // "field" and "path", for example, or "header" and its name
	regex      string // "" tests whether the header is present
	equals     string // instead of regex: the required value
	not        bool
	prefix     string // if not empty, the regular expression is equivalent to this path prefix
	start      string // the text with which all matching paths start
	captures   bool   // the action refers to groups of the regular expression
}

func pathPredicate(regex string) predicate {
	return predicate{kind: "field", name: "path", regex: regex, start: literalPrefix(regex)}
}

// areDisjoint reports whether no path starts with both texts.
func areDisjoint(a, b string) bool { return !strings.HasPrefix(a, b) && !strings.HasPrefix(b, a) }

func (p predicate) isPath() bool { return p.kind == "field" && p.name == "path" }

func (p predicate) negated() predicate {
	p.not = !p.not
	return p
}

// matchWhen returns the requests that satisfy all predicates.
func matchWhen(all ...predicate) match { return match{prefix: "/", when: all} }

// decides reports whether p has the same result for all requests that m matches, and that result.
func (m *match) decides(p predicate) (holds, known bool) {
	for _, q := range m.when {
		if q.kind == p.kind && q.name == p.name && q.regex == p.regex && q.equals == p.equals {
			return q.not == p.not, true
		}
	}
	switch {
	case !p.isPath():
	case m.path != "":
		found, err := regexp.MatchString(p.regex, m.path)
		return found != p.not, err == nil
	case p.prefix == "":
		if slices.ContainsFunc(m.when, func(q predicate) bool { return !q.not && areDisjoint(p.start, q.start) }) || areDisjoint(p.start, strings.TrimSuffix(m.prefix, "*")) {
			return p.not, true
		}
	case ruletext.Within(m.prefix, p.prefix):
		return !p.not, true
	case !ruletext.Within(p.prefix, m.prefix):
		return p.not, true
	}
	return false, false
}

// covers reports whether m is known to match every request that n matches.
func (m *match) covers(n *match) bool {
	if !m.coversPaths(n) || !isSubset(n.methods, m.methods) {
		return false
	}
	coversScheme := m.scheme == "" || m.scheme == n.scheme
	if !coversScheme || !m.coversClients(n) {
		return false
	}
	mayFail := func(p predicate) bool {
		holds, known := n.decides(p)
		return !holds || !known
	}
	return !slices.ContainsFunc(m.when, mayFail)
}

// coversPaths reports whether the path or prefix of m is known to match every path that n matches.
func (m *match) coversPaths(n *match) bool {
	if m.path != "" {
		return m.path == n.path
	}
	if ruletext.Within(cmp.Or(n.path, n.prefix, "/"), m.prefix) {
		return true
	}
	return slices.ContainsFunc(n.when, func(p predicate) bool {
		return p.isPath() && !p.not && ruletext.Within(p.start+"*", m.prefix)
	})
}

func (m *match) coversClients(n *match) bool {
	return m.clients == nil || (n.clients != nil && len(n.clients.Subtract(m.clients)) == 0)
}

// overlaps reports whether a request might match both m and n.
func (m match) overlaps(n match) bool {
	_, ok := m.intersect(n)
	return ok
}

// excludesPrefix reports whether a pattern of m matches no path with the prefix. It is slower but more exact than overlaps.
func (m match) excludesPrefix(prefix string) bool {
	return slices.ContainsFunc(m.when, func(p predicate) bool {
		if !p.isPath() || p.not {
			return false
		}
		_, alternates := regex.Groups(p.regex)
		isAnchored := !alternates && strings.HasPrefix(p.regex, "^")
		return isAnchored && regex.Remainders(p.regex, strings.TrimSuffix(prefix, "*")) == nil
	})
}

// isSubset reports whether the first list is a subset of the second. An empty list stands for all
// values.
func isSubset(some, all []string) bool {
	return len(all) == 0 || (len(some) > 0 && !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) }))
}

// intersect returns the requests that both m and n match. It returns false if there are none.
func (m match) intersect(n match) (match, bool) {
	switch {
	case m.path != "":
		if n.path != "" && n.path != m.path {
			return m, false
		}
		if n.path == "" && !ruletext.Within(m.path, n.prefix) {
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
	if m.methods == nil {
		m.methods = n.methods
	} else if m.methods = slices.DeleteFunc(slices.Clone(m.methods), func(s string) bool { return !isSubset([]string{s}, n.methods) }); len(m.methods) == 0 {
		return m, false
	}
	if m.clients == nil {
		m.clients = n.clients
	} else if n.clients != nil {
		if m.clients = m.clients.Intersect(n.clients); len(m.clients) == 0 {
			return m, false
		}
	}
	all := slices.Concat(m.when, n.when)
	m.when, m.scheme = nil, cmp.Or(m.scheme, n.scheme)
	for _, p := range all {
		if holds, known := m.decides(p); known && !holds {
			return m, false
		} else if !known || p.captures {
			m.when = append(m.when, p)
		}
	}
	return m, n.scheme == "" || n.scheme == m.scheme
}

// intersectAll returns the requests that match an element of each list.
func intersectAll(some, others []match) (all []match) {
	for _, m := range some {
		for _, n := range others {
			if both, ok := m.intersect(n); ok {
				all = append(all, both)
			}
		}
	}
	return all
}

// negate returns the requests that match no element of the list. It returns false if that depends
// on the client address, which rules cannot negate, or if it would take too many rules.
func negate(list ...match) (rest []match, ok bool) {
	rest = []match{everything}
	for _, m := range list {
		var either []match
		if m.scheme != "" {
			either = append(either, match{prefix: "/", scheme: map[string]string{"http": "https", "https": "http"}[m.scheme]})
		}
		if m.methods != nil {
			either = append(either, matchWhen(predicate{kind: "field", name: "method", regex: "^(" + strings.Join(m.methods, "|") + ")$", not: true}))
		}
		implied := m.prefix == "/" || slices.ContainsFunc(m.when, func(p predicate) bool { return p.isPath() && !p.not && directoryOf(literalPrefix(p.regex)) == m.prefix })
		if !implied {
			either = append(either, matchWhen(m.asPredicate().negated()))
		}
		for _, p := range m.when {
			p.captures = false
			either = append(either, matchWhen(p.negated()))
		}
		rest = intersectAll(rest, either)
		if m.clients != nil || len(rest) > maxConditionMatches {
			return nil, false
		}
	}
	return rest, true
}

// without returns the requests in list that match no element of excluded. It keeps those that depend on
// the client address, or that it would take too many rules to exclude.
func without(list, excluded []match) []match {
	for _, x := range excluded {
		anyClient := x
		anyClient.clients = nil
		rest, ok := negate(anyClient)
		var kept []match
		for _, m := range list {
			isAffected := m.overlaps(x) && x.coversClients(&m)
			switch {
			case !isAffected:
				kept = append(kept, m)
			case x.covers(&m): // nothing remains
			case !ok:
				kept = append(kept, m)
			default:
				kept = append(kept, intersectAll([]match{m}, rest)...)
			}
		}
		if len(kept) <= max(maxConditionMatches, len(list)) {
			list = kept
		}
	}
	return list
}

// asPredicate returns a predicate that is equivalent to the path or prefix of m.
func (m match) asPredicate() predicate {
	begin, partial := strings.CutSuffix(m.path+m.prefix, "*")
	p := pathPredicate("^" + regexp.QuoteMeta(begin))
	p.prefix = m.prefix
	if m.path != "" {
		p.regex += "$"
	} else if !partial && !strings.HasSuffix(begin, "/") {
		p.regex += "(/|$)"
	}
	return p
}

// base returns the whole path segments that all paths of m start with.
func (m match) base() string {
	if strings.HasSuffix(m.prefix, "*") {
		return directoryOf(m.prefix)
	}
	return cmp.Or(m.path, m.prefix, "/")
}

// directoryOf returns path up to and including its last slash.
func directoryOf(path string) string { return cmp.Or(path[:strings.LastIndex(path, "/")+1], "/") }

// inWholeSegments returns an equivalent match whose prefix suits replace_prefix and keep_path.
func (m match) inWholeSegments() match {
	if strings.HasSuffix(m.prefix, "*") {
		m.prefix, m.when = m.base(), append(slices.Clip(m.when), m.asPredicate())
	}
	return m
}

// httpd merges all sections that match a request, whereas quorate takes a setting from the first
// matching rule. Requests are therefore divided into areas in which the same sections apply.

// layer is a set of requests for which a section or directive changes a setting.
type layer struct {
	match
	from  string // FILE:LINE of the section or directive
	sets  int    // bit mask of the parts of the setting that the layer changes
	fixes int    // the parts that no layer of lower precedence can influence
}

// maxIntersections limits the areas that overlapping layers add, whose number can be exponential.
const maxIntersections = 500

const noteTooManyAreas = "too many patterns and conditions overlap: simplify them and convert again"

// areasOf divides the requests of the layers, which are in descending order of precedence. For each
// request, the first area that matches it has the request's setting. It returns false if there are
// too many areas.
func areasOf(layers []layer) (areas []layer, ok bool) {
	add := func(l layer) {
		at := slices.IndexFunc(areas, func(a layer) bool { return a.covers(&l.match) })
		if at < 0 {
			areas = append(areas, l)
		} else if !l.covers(&areas[at].match) {
			areas = slices.Insert(areas, at, l)
		}
	}
	for i, l := range layers {
		for _, a := range slices.Clone(areas) {
			both, ok := a.intersect(l.match)
			if !ok || a.covers(&l.match) || l.covers(&a.match) {
				continue
			}
			open := l.sets
			for _, above := range layers[:i] {
				if above.covers(&a.match) {
					open &^= above.fixes
				}
			}
			if open != 0 {
				add(layer{match: both, from: l.from})
			}
		}
		if add(l); len(areas) > len(layers)+maxIntersections {
			return nil, false
		}
	}
	return areas, true
}
