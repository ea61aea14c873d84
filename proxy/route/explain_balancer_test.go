package route

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestExplainNamesTheBalancer(t *testing.T) {
	for _, c := range []struct {
		rule, cookie string
		want         Step
	}{
		{"", "", Step{"balancer", "blue, because it is the default for this request; /app is also in green"}},
		{"", "JSESSIONID=1.green-1", Step{"balancer", "green, because it has the session's worker; /app is also in blue"}},
		{"green", "JSESSIONID=1.blue-1", Step{"balancer", "green, because a rule requires it; /app is also in blue"}},
		{"green", "JSESSIONID=1.blue-1", Step{"route", "blue-1 is in the balancer blue, but the request goes to green"}},
		{"green", "JSESSIONID=1.red-1", Step{"route", "red-1 is not registered"}},
		{"gren", "", Step{"context", "no context path in the balancer gren matches /app/"}},
	} {
		w := newFixture()
		w.join(t, "blue-1", "blue")
		w.join(t, "green-1", "green")
		if c.rule != "" {
			w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{Action: "route", Balancer: c.rule}} })
		}
		if steps := Explain(w.table, pathRequest("/app/", c.cookie)).Steps; !slices.Contains(steps, c.want) {
			t.Errorf("%q is not among %q", c.want, steps)
		}
	}
}
