package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestApplicationIsKnownWithoutAWorker(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/shop")
	w.start(t, 2, "b.example", -1, "/shop")
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{PathPrefix: "/store", ReplacePrefix: "/shop"}}
		s.Applications = []fsm.Application{{Context: "/wiki", Hosts: []string{"c.example"}, MinWorkers: 1}}
	})
	for url, want := range map[string]string{
		"a.example/shop/x":  "a.example/shop",
		"b.example/shop/x":  "b.example/shop",
		"b.example/store/x": "b.example/shop",
		"c.example/wiki/x":  "c.example/wiki",
		"a.example/other":   "",
	} {
		f := hostRequest(url)
		for when, d := range map[string]Decision{"before": {}, "after": Decide(w.table, f)} {
			if got := w.table.ApplicationOf(f, &d); got.String() != want {
				t.Errorf("%s, %s the decision: got %q, want %q", url, when, got, want)
			}
		}
	}
}

func TestApplicationFollowsTheDecision(t *testing.T) {
	w := twoSites(t, nil)
	f := siteRequest("b", "JSESSIONID=x.b1")
	for name, c := range map[string]struct {
		request  *Request
		decision Decision
		want     string
	}{
		"forwarded":      {f, Decide(w.table, f), "b.example/"},
		"no context":     {f, Decision{Why: NoContext}, ""},
		"invalid target": {new(Request), Decision{}, ""},
	} {
		if got := w.table.ApplicationOf(c.request, &c.decision); got.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
