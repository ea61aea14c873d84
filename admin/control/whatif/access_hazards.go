package whatif

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// An accessChange holds the open rules after a change, apart from those that unprotectedHosts reports.
type accessChange struct {
	opened    []OpenRule // by the change
	tolerated []OpenRule // they were open before, or their bypass is stated
}

func (c *Change) accessChange() accessChange {
	return c.access.get(func() accessChange {
		isReported := func(x OpenRule) bool {
			return slices.ContainsFunc(unprotectedHosts(c), func(e finding) bool { return e.Field == ruleName(x.Rule) })
		}
		opened, tolerated := compareAccess(c.Before, c.After())
		return accessChange{slices.DeleteFunc(opened, isReported), slices.DeleteFunc(tolerated, isReported)}
	})
}

func openedRules(c *Change) (list []finding) {
	opened := c.accessChange().opened
	for _, x := range opened[:min(len(opened), maxHazards)] {
		list = append(list, hazard(ruleName(x.Rule), x.Effect, x.Remedy()))
	}
	return list
}

func accessWarnings(c *Change) (list []string) {
	tolerated := c.accessChange().tolerated
	for _, x := range tolerated[:min(len(tolerated), maxWarnings)] {
		list = append(list, x.String())
	}
	if more := len(tolerated) - maxWarnings; more > 0 {
		list = append(list, "shared.rules: clients can also avoid "+textfmt.Plural(more, "more rule", "more rules"))
	}
	return list
}

// compareAccess returns the rules that a change opens, and the other open rules: those that were open before, and those
// whose bypass is stated.
func compareAccess(before, after *fsm.State) (opened, tolerated []OpenRule) {
	if len(after.Settings().Rules) == 0 {
		return nil, nil
	}
	next := proxy.PreviewTableOf(after)
	search := route.NewBypassSearch(next)
	found := findOpenRules(next, search)
	if len(found) == 0 && !(hasRuleForOtherHosts(before) && hasRuleForOtherHosts(after)) {
		return nil, nil
	}
	old := proxy.PreviewTableOf(before)
	earlier := newEarlierRules(old)
	for _, x := range found {
		if x.IsStated || earlier.takePredecessor(&after.Settings().Rules[x.Rule], x) {
			tolerated = append(tolerated, x)
		} else {
			opened = append(opened, x)
		}
	}
	for _, x := range search.LiftedSince(old) {
		opened = append(opened, describeLifted(x))
	}
	return opened, tolerated
}

func hasRuleForOtherHosts(s *fsm.State) bool {
	return slices.ContainsFunc(s.Settings().Rules, func(r fsm.Rule) bool { return slices.Contains(r.Hosts, "*") })
}

func describeLifted(x route.LiftedRule) OpenRule {
	return OpenRule{
		Rule: x.ListedBy, Key: x.Key,
		Effect: fmt.Sprintf(`%s lists %s, so %s.%s for "*" no longer restricts %s under that name`,
			ruleName(x.ListedBy), x.Host, ruleName(x.Rule), x.Key, textfmt.Plain(x.Path)),
		remedy:    "Add the name to the hosts of " + ruleName(x.Rule),
		exemption: exemptionFor(x.RuleBypass),
	}
}

// earlierRules tells whether a rule was open before a change. Rules have no names, and their indexes shift. A rule
// therefore continues one with the same paths and a common host. Its values and its other conditions can differ, so that
// an operator can narrow an allowlist or extend a blocklist during an incident.
type earlierRules struct {
	rules   []fsm.Rule
	search  *route.BypassSearch
	byPlace map[rulePlace][]int
	causes  map[accessKey]openCause // of the rules that are open regardless of the workers
	taken   map[accessKey]bool
}

// A rulePlace is the paths of a rule and one of its hosts, or "" if it has none.
type rulePlace struct{ host, path, prefix, regex string }

type accessKey struct {
	rule int
	key  string
}

func placesOf(r *fsm.Rule) (list []rulePlace) {
	hosts := r.Hosts
	if len(hosts) == 0 {
		hosts = []string{""}
	}
	for _, host := range hosts {
		list = append(list, rulePlace{strings.ToLower(host), r.Path, r.PathPrefix, r.PathRegex})
	}
	return list
}

func newEarlierRules(t *route.Table) *earlierRules {
	e := &earlierRules{rules: t.State().Settings().Rules, search: route.NewBypassSearch(t),
		byPlace: map[rulePlace][]int{}, causes: map[accessKey]openCause{}, taken: map[accessKey]bool{}}
	for i := range e.rules {
		for _, place := range placesOf(&e.rules[i]) {
			e.byPlace[place] = append(e.byPlace[place], i)
		}
	}
	for _, x := range slices.Backward(openByRulesAlone(t.State())) { // a rule that never takes effect is open in every way
		e.causes[accessKey{x.Rule, x.Key}] = x.cause
	}
	return e
}

// takePredecessor reports whether r continues a rule that was at least as open as x describes. Each earlier rule excuses
// only one.
func (e *earlierRules) takePredecessor(r *fsm.Rule, x OpenRule) bool {
	for _, place := range placesOf(r) {
		for _, i := range e.byPlace[place] {
			if at := (accessKey{i, x.Key}); !e.taken[at] && e.wasOpen(at, x) {
				e.taken[at] = true
				return true
			}
		}
	}
	return false
}

func (e *earlierRules) wasOpen(at accessKey, x OpenRule) bool {
	if e.causes[at] == earlierRule {
		return true
	}
	if x.cause != otherURL {
		return e.causes[at] == x.cause
	}
	// Retiring a name can leave its rule behind. The name then reaches applications that the rule has never protected.
	if x.Host != x.DeniedHost && e.search.GuardsOtherResource(at.rule, x.RuleBypass) {
		return true
	}
	// A search tries only some requests, and might not choose the same ones in both tables.
	isSameKey := func(other route.RuleBypass) bool { return other.Key == x.Key && !other.IsStated }
	return e.search.Repeat(at.rule, x.RuleBypass) || slices.ContainsFunc(e.search.Of(at.rule), isSameKey)
}
