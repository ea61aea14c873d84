package route

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestEncodedBackslashEvadesNoRuleOrContext(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/", "/keep/other")
	s := fsm.DefaultSettings()
	s.Rules = []fsm.Rule{
		{PathPrefix: "/keep/admin", Action: "reject"},
		{PathPrefix: "/keep/deep/admin", Action: "reject"},
		{PathPrefix: "/keep/strict", EncodedBackslash: "reject"},
		{PathPrefix: "/keep", EncodedBackslash: "keep", EncodedSlash: "keep"},
		{PathPrefix: "/replace", EncodedBackslash: "keep", ReplacePrefix: "/keep"},
		{PathRegex: "^/rewrite/x(.*)", EncodedBackslash: "keep", RewritePath: "/keep/$1"},
	}
	if res := w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s}); res[0].Mess != "" {
		t.Fatal(res[0].Mess)
	}
	var m Matched
	f, scratch := pathRequest("/"), make([]byte, 0, 1024)
	forward := func(target string) string {
		m.Reset()
		if _, why := w.table.ParseTarget(f, &m, target, PathOptions{ResolveDots: true}, scratch); why != None {
			return why.String()
		}
		w.table.Match(f, &m)
		if d := Decide(w.table, f); d.Node == nil {
			return d.Why.String()
		}
		return f.Path.Target
	}
	ambiguous := BackslashAmbiguous.String()
	for target, want := range map[string]string{
		"/keep/CORP%5Cadmins?q":    "/keep/CORP%5Cadmins?q",
		"/keep/a%5c%5Cb%2Fc":       "/keep/a%5c%5Cb%2Fc",
		"/replace/a%5Cb":           "/keep/a%5Cb",
		"/rewrite/xa%5Cb":          "/keep/a%5Cb",
		`/keep/a\b`:                Backslash.String(),
		"/elsewhere/a%5Cb":         Backslash.String(),
		"/keep/strict/a%5Cb":       Backslash.String(),
		"/keep%5Ca":                Backslash.String(),
		"/keep/admin%5Cx":          ambiguous,
		"/keep/%5cadmin":           ambiguous,
		"/keep/deep%5Cadmin;p":     ambiguous,
		"/keep/deep%5C%2Fadmin":    ambiguous,
		"/keep/a%5C..%5Cb":         ambiguous,
		"/keep/a%5C%2E%2e;p/b":     ambiguous,
		"/keep/a%5C..%2Fb":         ambiguous,
		"/keep/other%5Cx":          ambiguous,
		"/keep/%5Cother":           ambiguous,
		"/replace/other%5Cx":       ambiguous,
		"/rewrite/xother%5Cx":      ambiguous,
		"/rewrite/xadmin%5Cx":      Rejected.String(),
		"/rewrite/x..%5Celsewhere": BadRewrite.String(),
	} {
		if got := forward(target); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
	if got := forward("/keep/a%5Cb"); got != "/keep/a%5Cb" {
		t.Fatal(got)
	}
	if uris := m.AuthURIs(&f.Path, &f.Path); !slices.Equal(uris, []string{"/keep/a%5Cb", "/keep/a/b"}) {
		t.Errorf("an authentication service is asked about %q", uris)
	}
	if allocs := testing.AllocsPerRun(10, func() { forward("/keep/a%5Cb") }); allocs > 0 {
		t.Errorf("%v allocations", allocs)
	}
}
