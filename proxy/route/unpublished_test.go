package route

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestUnpublishedApplicationIsExplained(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}}
	})
	w.start(t, 1, "localhost,shop.example,*.shop.example", 100, "/shop")
	w.startIn(t, "stage", "staging", "localhost", "/crm")
	for url, want := range map[string]struct{ application, cause, short string }{
		"www.example/shop/x":     {"shop.example/shop", "w1 serves only the names that it lists (*.shop.example, shop.example)", "do not list this host name"},
		"www.example/crm/x":      {"/crm", "the balancer staging gets only the requests of shared.rules[0]", "no rule sends this request"},
		"www.example/other":      {},
		"staging.example/shop/x": {},
		"shop.example/shop/x":    {},
	} {
		x, isUnpublished := w.table.ExplainUnpublished(*hostRequest(url))
		if isUnpublished != (want.cause != "") || x.Application.String() != want.application || x.Cause != want.cause {
			t.Errorf("%s: got %+v", url, x)
		}
		d := Decide(w.table, hostRequest(url))
		if got := d.UnpublishedCause(); !strings.Contains(got, want.short) || (got != "") != isUnpublished {
			t.Errorf("%s: the decision has %q", url, got)
		}
		if steps := w.explainedSteps(hostRequest(url)); strings.Contains(steps, "not published for this request: "+want.cause) != isUnpublished {
			t.Errorf("%s: the explanation is:\n%s", url, steps)
		}
	}
}

func TestExplanationNamesTheUnpublishedApplicationBehindAShorterContext(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost,shop.example", 100, "/", "/shop")
	w.start(t, 2, "localhost", 100, "/")
	for url, want := range map[string]bool{"www.example/shop/x": true, "www.example/x": false} {
		if steps := w.explainedSteps(hostRequest(url)); strings.Contains(steps, "is not published") != want {
			t.Errorf("%s: the explanation is:\n%s", url, steps)
		}
	}
}
