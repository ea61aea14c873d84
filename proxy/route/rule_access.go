package route

import (
	"cmp"
	"iter"
	"net/http"
)

// accessKeys are the keys that can deny a request. Normally each is taken from the first matching
// rule, like any key. A request must pass the access keys of further rules in two cases:
//
//   - It reaches a path other than the one that the client requested.
//   - A rule matches only some values of a repeated header, cookie or query parameter.
//
// To add an access key, list it here and test it for every rule that Matched.accessRules yields.
const accessKeys keySet = 1<<keyAction | 1<<keyAllowClients | 1<<keyClientCertificate | 1<<keyAuth

// A guard is a further rule whose access keys a request must pass.
type guard struct {
	rule *rule
	keys keySet
}

// accessRules yields each rule whose value of an access key must admit the request, once: first the
// rule that provides the key for the original request, then the guards.
func (m *Matched) accessRules(key ruleKey) iter.Seq[*rule] {
	return func(yield func(*rule) bool) {
		if r := m.ruleForKey[key]; r != nil && !yield(r) {
			return
		}
		for _, g := range m.guards {
			if g.keys&(1<<key) != 0 && !yield(g.rule) {
				return
			}
		}
	}
}

// guardPath makes the access keys of the rules that match p apply to the request as well, in
// every form in which a worker might read p. It returns false if one of these forms is invalid.
func (m *Matched) guardPath(f *Request, p *Path) bool {
	m.addGuards(f, p.Match)
	if p.Collapsed != "" {
		m.addGuards(f, p.Collapsed)
	}
	guard := func(path string) bool {
		m.addGuards(f, path)
		return true
	}
	if p.hasBackslash && !m.allSlashReadings(p, guard) {
		return false
	}
	if !hasEncodedSlash(p.Target) {
		return true
	}
	decoded, why := ParsePath(p.Target, PathOptions{EncodedSlash: SlashDecode, keepBackslash: p.hasBackslash})
	return why == None && m.guardPath(f, &decoded)
}

// addGuards adds, for each access key, the first rule that sets the key and matches the request
// with the given path. A disputed match does not end the search, so repeating a value cannot evade
// a restriction, nor gain an exemption that another value would not get.
func (m *Matched) addGuards(f *Request, path string) {
	m.other = m.table.matchingRules(f, path, m.other[:0])
	open := accessKeys
	for _, r := range m.other {
		keys := r.keys & open
		if r.Action == "redirect" {
			keys &^= 1 << keyAction // a redirect neither denies access nor overrides a later reject
		}
		if keys == 0 {
			continue
		}
		if _, disputed := r.testConditions(f, path); !disputed {
			open &^= keys
		}
		if keys &^= m.keysFrom(r); keys != 0 {
			m.guards = append(m.guards, guard{r, keys})
		}
	}
}

// keysFrom returns the keys of r that already apply to the request.
func (m *Matched) keysFrom(r *rule) (keys keySet) {
	for k, by := range m.ruleForKey {
		if by == r {
			keys |= 1 << k
		}
	}
	for _, g := range m.guards {
		if g.rule == r {
			keys |= g.keys
		}
	}
	return keys
}

// DeniesPath is for a request that is about to be served from another path than its own, such as
// an index file. It makes the access keys of the rules that match p apply to the request as well,
// reports whether the rules now deny the request, and if so fills in d. p is the path as a client
// would request it; its query is ignored. Table.Match must have found a rule for f.
func (d *Decision) DeniesPath(f *Request, p Path) bool {
	f.matched.guardPath(f, &p)
	*d = Decision{}
	return d.byRules(f, f.matched)
}

func (d *Decision) reject(r *rule) { d.byRule(r, Rejected, cmp.Or(r.Status, http.StatusNotFound)) }

// byAccessKeys reports whether an access key denies the request, and if so fills in d.
func (d *Decision) byAccessKeys(f *Request, m *Matched) bool {
	for r := range m.accessRules(keyAction) {
		if r.Action == "reject" {
			d.reject(r)
			return true
		}
	}
	for r := range m.accessRules(keyAllowClients) {
		if !containsAddr(r.allowed, f.Client) {
			d.byRule(r, NotAllowed, http.StatusForbidden)
			return true
		}
	}
	for r := range m.accessRules(keyClientCertificate) {
		if r.ClientCertificate == "required" && !f.Certificate {
			d.byRule(r, NoCertificate, http.StatusForbidden)
			return true
		}
	}
	return false
}
