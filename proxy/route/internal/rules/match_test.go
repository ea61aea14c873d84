package rules

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestEachMatcherCanExcludeARequest(t *testing.T) {
	for name, c := range map[string]struct{ matching, other fsm.Rule }{
		"path":    {fsm.Rule{Path: "/a"}, fsm.Rule{Path: "/b"}},
		"regex":   {fsm.Rule{PathRegex: "a"}, fsm.Rule{PathRegex: "b"}},
		"methods": {fsm.Rule{Methods: []string{"GET"}}, fsm.Rule{Methods: []string{"PUT"}}},
		"scheme":  {fsm.Rule{Scheme: "http"}, fsm.Rule{Scheme: "https"}},
		"ports":   {fsm.Rule{Ports: []int{80}}, fsm.Rule{Ports: []int{81}}},
		"clients": {fsm.Rule{Clients: []string{"192.0.2.0/24"}}, fsm.Rule{Clients: []string{"10.0.0.0/8"}}},
	} {
		f, _ := requestWithHeaders("/a")
		got := compile(c.other, c.matching).MatchingRules(f)
		if len(got) != 1 || got[0].Number != 1 {
			t.Errorf("%s: got %v, want only the second rule", name, got)
		}
	}
}

func TestFirstRuleDecidesWhetherARequestIsJudged(t *testing.T) {
	s := compile(fsm.Rule{Path: "/poll/status", Judge: new(true)}, fsm.Rule{PathPrefix: "/poll", Judge: new(false)})
	for path, want := range map[string]bool{"/": false, "/poll/status": false, "/poll/1": true} {
		f, _ := requestWithHeaders(path)
		var m Matched
		s.Match(f, &m)
		if m.IsExempt() != want {
			t.Errorf("%s: exempt = %t", path, m.IsExempt())
		}
		if got := explain(s, f); strings.Contains(got, "judge false") != want {
			t.Errorf("%s: %s", path, got)
		}
	}
}

func TestBodyLimitNamesItsRule(t *testing.T) {
	s := compile(fsm.Rule{Trace: new(true)}, fsm.Rule{Path: "/upload", BodyBytes: new(int64(10))})
	for path, want := range map[string]string{"/": "", "/upload": "shared.rules[1]"} {
		f, _ := requestWithHeaders(path)
		var m Matched
		s.Match(f, &m)
		if got := m.BodyBytesRule(); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
