package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// The index finds the same rules, in the same order, as a scan of all rules.
func TestRuleIndexMatchesLinearScan(t *testing.T) {
	names := []string{"a.example", "b.a.example", "*.a.example", "*.example", "example", "*", "192.0.2.1"}
	hosts := []string{"", "a.example", "b.a.example", "c.b.a.example", "example", "x.example", "192.0.2.1", strings.Repeat("a.", 200) + "example", ".example"}
	paths := rapid.Map(rapid.StringOfN(rapid.RuneFrom([]rune("aab/é")), 0, 4, -1), func(s string) string { return "/" + s })
	prefixes := rapid.OneOf(rapid.Just(""), paths, rapid.Map(paths, func(s string) string { return s + "*" }))
	rapid.Check(t, func(rt *rapid.T) {
		var rules []Rule
		for i := range rapid.IntRange(0, 30).Draw(rt, "rules") {
			rules = append(rules, newRule(i, fsm.Rule{
				Hosts:      rapid.SliceOfN(rapid.SampledFrom(names), 0, 2).Draw(rt, "hosts"),
				Ports:      rapid.SliceOfN(rapid.SampledFrom([]int{80, 81}), 0, 1).Draw(rt, "ports"),
				PathPrefix: prefixes.Draw(rt, "prefix"),
				Path:       rapid.OneOf(rapid.Just(""), rapid.Just(""), paths).Draw(rt, "path"),
			}))
		}
		set := &Set{List: rules, index: newRuleHosts(rules, nil)}
		for range 20 {
			f := &Request{Host: rapid.SampledFrom(hosts).Draw(rt, "host"), Port: rapid.SampledFrom([]int{80, 81}).Draw(rt, "port")}
			path := paths.Draw(rt, "request")
			var want, got []int
			named := slices.ContainsFunc(rules, func(r Rule) bool { return r.matchesPort(f.Port) && hostname.Matches(r.HostNames, f.Host) })
			for _, r := range rules {
				matchesHost := hostname.Matches(r.HostNames, f.Host) || (len(r.HostNames) == 0 && !r.OtherHosts) || (r.OtherHosts && !named)
				if r.matchesPort(f.Port) && r.matches(f, path) && matchesHost {
					want = append(want, r.Number)
				}
			}
			for _, r := range set.matchingRules(f, path, nil) {
				got = append(got, r.Number)
			}
			if !slices.Equal(got, want) {
				rt.Fatalf("%s port %d %s: rules %v, want %v", f.Host, f.Port, path, got, want)
			}
		}
	})
}

// A request examines only the rules on one root-to-leaf path of the index, which bounds its cost.
func TestRequestExaminesFewPathRules(t *testing.T) {
	var maxExamined func(n *rulePaths) int
	maxExamined = func(n *rulePaths) (most int) {
		for _, child := range n.children {
			most = max(most, maxExamined(child))
		}
		return most + len(n.rules)
	}
	list := make([]fsm.Rule, 5000)
	for i := range list {
		list[i].PathPrefix = fmt.Sprintf("/old/page-%05d", i)
		if i%2 == 0 {
			list[i].Path, list[i].PathPrefix = list[i].PathPrefix, "/"
		}
	}
	if got := maxExamined(&compile(list...).index.rest); got != 1 {
		t.Errorf("a request examines up to %d of 5000 rules for different paths, want 1", got)
	}
}
