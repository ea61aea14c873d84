package rules

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// maxUnmetSteps is the maximum number of rules for which Explain reports a condition that fails.
const maxUnmetSteps = 10

// addUnmetConditions records the rules that would match the request but for one of their conditions.
func (tr *trace) addUnmetConditions(s *Set) {
	f := &tr.request
	f.registry = s.Registry
	found := 0
	for i := 0; i < len(s.List) && found < maxUnmetSteps; i++ {
		unconditional := s.List[i]
		conditions := unconditional.conditions
		unconditional.conditions = nil
		if len(conditions) == 0 {
			continue
		}
		r := &unconditional
		path := f.Path.Match
		matchesHost := !r.ListsHosts() || r.ListsHost(f.Host)
		if !matchesHost || !r.matchesPort(f.Port) || !r.matches(f, path) {
			continue
		}
		for k := range conditions {
			if holds, _ := conditions[k].test(f, path); !holds {
				tr.add("%s does not apply: it requires that %s, but %s", r.Name(), conditions[k].describe(tr.disclosure), conditions[k].describeValues(f))
				found++
				break
			}
		}
	}
}

// addCaptures records the captures that the templates of r use.
func (tr *trace) addCaptures(r *Rule) {
	parts := slices.Concat(r.rewritePath, r.rewriteQuery)
	if r.redirect != nil {
		parts = slices.Concat(parts, r.redirect.Origin, r.redirect.Path, r.redirect.Suffix)
	}
	for _, ref := range r.references {
		parts = append(parts, *ref.Part)
	}
	e := expansion{Rule: r, request: &tr.request}
	var list []string
	for _, p := range parts {
		if text := p.Text + " = " + strconv.Quote(e.value(p)); p.Capture && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	if len(list) > 0 {
		tr.add("%s captures %s", r.Name(), strings.Join(list, ", "))
	}
}

// addRewrite records the result of rewrite_path and rewrite_query, and the further rules whose
// access keys apply.
func (tr *trace) addRewrite(forwarded *urlpath.Path, m *Matched) {
	if m.rewrites() && m.badRewrite == nil && !m.respondsLocally() {
		target := forwarded.Target
		for _, r := range m.effective {
			target = r.MaskProduced(target, tr.disclosure)
		}
		tr.add("%s is rewritten to %s", tr.request.Path.Target, target)
	}
	for _, g := range m.guards {
		var does []string
		for k := range ruleKeys {
			if g.keys&(1<<k) != 0 && (ruleKey(k) != keyAction || g.rule.Rejects()) {
				does = append(does, ruleKeys[k].describe(g.rule.masked(tr.disclosure)))
			}
		}
		because := "the rewritten request"
		if g.destination != nil {
			because = "the balancer " + g.destination.Balancer + ", which can serve the request"
		} else if !m.rewrites() && tr.request.OtherClient != nil {
			because = "the other client that Forwarded names"
		} else if !m.rewrites() {
			because = "another value of a repeated header, cookie or parameter"
		}
		if len(does) > 0 {
			tr.add("%s for %s also applies, because of %s: %s", g.rule.Name(), g.rule.describeMatchers(tr.disclosure), because, strings.Join(does, ", "))
		}
	}
}

// describePatterns describes the rule's path_regex and conditions, or returns "".
func (r *Rule) describePatterns(d fsm.Disclosure) string {
	var list []string
	if r.PathRegex != "" {
		list = append(list, "the path matches "+r.PathRegex)
	}
	for i := range r.conditions {
		list = append(list, r.conditions[i].describe(d))
	}
	if len(list) == 0 {
		return ""
	}
	return " where " + strings.Join(list, " and ")
}

func (c *condition) describe(d fsm.Disclosure) string {
	if c.testsRegistry() {
		return c.describeRegistered(!c.Not)
	}
	positive, negative := " is present", " is absent"
	operand := ""
	switch shown := d.Condition(c.Condition); {
	case shown != c.Condition:
		positive, negative = " has ", " does not have "
		operand = "the configured value"
	case c.Regex != "":
		positive, negative = " matches ", " does not match "
		operand = c.Regex
	case c.Equals != "":
		positive, negative = " is ", " is not "
		operand = strconv.Quote(c.Equals)
	}
	if c.Not {
		return c.describeSubject() + negative + operand
	}
	return c.describeSubject() + positive + operand
}

func (c *condition) describeSubject() string {
	switch {
	case c.Header != "":
		return "header " + c.Header
	case c.Cookie != "":
		return "cookie " + c.Cookie
	case c.Query != "":
		return "query parameter " + c.Query
	case c.Field == "query":
		return "the query string"
	}
	return "the " + c.Field
}

// describeValues describes the values of the condition's subject in a request for which it does not hold.
func (c *condition) describeValues(f *Request) string {
	if c.testsRegistry() {
		return c.describeRegistered(c.Not)
	}
	var values []string
	c.eachValue(f, f.Path.Match, func(value string) { values = append(values, strconv.Quote(value)) })
	return "the request has " + cmp.Or(strings.Join(values, " and "), "none")
}
