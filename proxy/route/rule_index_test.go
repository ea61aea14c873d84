package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
)

// The index finds the same rules, in the same order, as a scan of all rules.
func TestRuleIndexMatchesLinearScan(t *testing.T) {
	names := []string{"a.example", "b.a.example", "*.a.example", "*.example", "example", "*", "192.0.2.1"}
	hosts := []string{"", "a.example", "b.a.example", "c.b.a.example", "example", "x.example", "192.0.2.1", strings.Repeat("a.", 200) + "example", ".example"}
	paths := rapid.Map(rapid.StringOfN(rapid.RuneFrom([]rune("aab/é")), 0, 4, -1), func(s string) string { return "/" + s })
	prefixes := rapid.OneOf(rapid.Just(""), paths, rapid.Map(paths, func(s string) string { return s + "*" }))
	rapid.Check(t, func(rt *rapid.T) {
		var rules []rule
		for i := range rapid.IntRange(0, 30).Draw(rt, "rules") {
			rules = append(rules, newRule(i, fsm.Rule{
				Hosts:      rapid.SliceOfN(rapid.SampledFrom(names), 0, 2).Draw(rt, "hosts"),
				Ports:      rapid.SliceOfN(rapid.SampledFrom([]int{80, 81}), 0, 1).Draw(rt, "ports"),
				PathPrefix: prefixes.Draw(rt, "prefix"),
				Path:       rapid.OneOf(rapid.Just(""), rapid.Just(""), paths).Draw(rt, "path"),
			}))
		}
		table := &Table{rules: rules, ruleHosts: newRuleHosts(rules)}
		for range 20 {
			f := &Request{host: rapid.SampledFrom(hosts).Draw(rt, "host"), Port: rapid.SampledFrom([]int{80, 81}).Draw(rt, "port")}
			path := paths.Draw(rt, "request")
			var want, got []int
			named := slices.ContainsFunc(rules, func(r rule) bool { return r.matchesPort(f.Port) && matchesHost(r.hosts, f.host) })
			for _, r := range rules {
				if r.matchesPort(f.Port) && r.matches(f, path) && (matchesHost(r.hosts, f.host) || len(r.hosts) == 0 && !r.otherHosts || r.otherHosts && !named) {
					want = append(want, r.number)
				}
			}
			for _, r := range table.matchingRules(f, path, nil) {
				got = append(got, r.number)
			}
			if !slices.Equal(got, want) {
				rt.Fatalf("%s port %d %s: rules %v, want %v", f.host, f.Port, path, got, want)
			}
		}
	})
}

// redirectTable returns a table with redirects for n old pages. Every second rule matches by
// prefix.
func redirectTable(t testing.TB, n int) *Table {
	rules := make([]fsm.Rule, n)
	for i := range rules {
		rules[i] = fsm.Rule{PathPrefix: fmt.Sprintf("/old/page-%05d", i), Action: "redirect", To: "/new"}
		if i%2 == 0 {
			rules[i].Path, rules[i].PathPrefix = rules[i].PathPrefix, "/"
		}
	}
	return tableWithRules(t, rules...)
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
	if got := maxExamined(&redirectTable(t, 5000).ruleHosts.rest); got != 1 {
		t.Errorf("a request examines up to %d of 5000 rules for different paths, want 1", got)
	}
}

// BenchmarkPathRules routes a request that no rule matches.
func BenchmarkPathRules(b *testing.B) {
	for _, c := range []struct{ name, path string }{{"elsewhere", "/shop/index.html"}, {"similar", "/old/page-00042x"}} {
		for _, n := range []int{100, 5000} {
			b.Run(fmt.Sprintf("%s/%d", c.name, n), func(b *testing.B) {
				table, f := redirectTable(b, n), requestFromText(b, c.path)
				var m Matched
				var d Decision
				defer reportCPU(b)()
				for b.Loop() {
					table.Match(f, &m)
					if d.Decide(table, f); d.Node == nil {
						b.Fatal(d.Why)
					}
					m.Reset()
				}
			})
		}
	}
}
