package rules

import (
	"net/http"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/rewrite"
)

// A response that has a capture of a request header, such as Origin, must name that header in Vary. So must the
// responses for which the rule's conditions fail, or a cache would give them to the clients for which they hold.

// compileVarying returns a set with a rule for each of the given ones that puts such a capture into responses.
// That rule has no conditions, and adds Vary. The result is nil if there is none.
func compileVarying(rules []Rule) *Set {
	var list []Rule
	for i := range rules {
		r := &rules[i]
		var add []fsm.Header
		for _, name := range r.reflectedHeaders() {
			add = append(add, fsm.Header{Name: "Vary", Value: name})
		}
		if add != nil {
			list = append(list, newRule(r.Number, fsm.Rule{Hosts: r.Hosts, Ports: r.Ports, PathPrefix: r.PathPrefix, Path: r.Path,
				PathRegex: r.PathRegex, Methods: r.Methods, ResponseHeaders: fsm.HeaderChanges{Add: add}}))
		}
	}
	if list == nil {
		return nil
	}
	return &Set{List: list, index: newRuleHosts(list, nil)}
}

// reflectedHeaders returns the names of the request headers whose captures r puts into its responses.
func (r *Rule) reflectedHeaders() (names []string) {
	parts := referencesIn(r.response)
	if r.fixed != nil {
		parts = append(parts, r.fixed.Body.Text.References()...)
	}
	for _, p := range parts {
		if !p.Capture || p.Pattern == 0 {
			continue
		}
		if c := &r.conditions[p.Pattern-1]; c.Header != "" {
			names = append(names, http.CanonicalHeaderKey(c.Header))
		} else if c.Cookie != "" {
			names = append(names, "Cookie")
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// addVary adds the Vary headers of the rules in varying that match f. No other rule overrides them.
func (m *Matched) addVary(varying *Set, f *Request) {
	registry := f.registry
	memory := m.scratch()
	memory.varying = varying.matchingRules(f, f.Path.Match, memory.varying[:0])
	f.registry = registry
	for i, r := range memory.varying {
		isSame := func(earlier *Rule) bool { return slices.Equal(earlier.ResponseHeaders.Add, r.ResponseHeaders.Add) }
		if !slices.ContainsFunc(memory.varying[:i], isSame) {
			m.Response = append(m.Response, r.response...)
		}
	}
	clear(memory.varying)
}

// varyByEncoding is the change to the responses of a rule with precompressed files.
var varyByEncoding = rewrite.ForAnswers(&fsm.HeaderChanges{Add: []fsm.Header{{Name: "Vary", Value: "Accept-Encoding"}}}, nil)

// VaryByEncoding adds Vary: Accept-Encoding to the response. No rule overrides it.
func (m *Matched) VaryByEncoding() { m.Response = append(m.Response, varyByEncoding...) }
