package rules

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

func TestBackslashIsKeptOnlyIfAllReadingsMatchTheSameRules(t *testing.T) {
	set := compile(
		fsm.Rule{PathPrefix: "/keep/strict", EncodedBackslash: "reject"},
		fsm.Rule{PathPrefix: "/keep", EncodedBackslash: "keep"},
		fsm.Rule{PathPrefix: "/keep/admin", Action: "reject"})
	for target, want := range map[string]reason.Reason{
		"/other":              reason.None,
		"/keep/a%5Cb":         reason.None,
		"/keep/a%5C%5Cb":      reason.None,
		"/keep/a%5C%00":       reason.EncodedNUL,
		"/other/a%5Cb":        reason.Backslash,
		"/keep/strict/a%5Cb":  reason.Backslash,
		"/keep/admin%5Cb":     reason.BackslashAmbiguous,
		"/keep/%5Cadmin":      reason.BackslashAmbiguous,
		"/keep/admin%2Fa%5Cb": reason.BackslashAmbiguous,
		"/keep/a%5C..%5Cb":    reason.BackslashAmbiguous,
	} {
		var f Request
		var m Matched
		_, got := set.ParseTarget(&f, &m, target, urlpath.Options{EncodedSlash: urlpath.SlashKeep}, nil)
		if got != want || (got == reason.None && f.Path.Target != target) {
			t.Errorf("%s: got %s and %q, want %s", target, got, f.Path.Target, want)
		}
		if m.Any() {
			t.Errorf("%s: the scratch memory is not reset", target)
		}
	}
}

func TestOnlyRulesForEncodedSeparatorsAffectParsing(t *testing.T) {
	other := fsm.Rule{Action: "route"}
	for _, r := range []fsm.Rule{{EncodedSlash: "keep"}, {EncodedBackslash: "keep"}} {
		if !compile(r, other).AffectsParsing() {
			t.Errorf("%+v does not affect parsing", r)
		}
	}
	if compile(other).AffectsParsing() {
		t.Error("an action affects parsing")
	}
}

func TestGuardAppliesToEveryReadingOfThePath(t *testing.T) {
	for _, c := range []struct {
		target  string
		isValid bool
		want    reason.Reason
	}{
		{"/a%5Cb", true, reason.None},
		{"/admin%5Cb", true, reason.Rejected},
		{"//admin", true, reason.Rejected},
		{"/a%5C..", false, reason.None},
		{"/a%2F..", false, reason.None},
	} {
		m, f := matchRules(t, "/", fsm.Rule{PathPrefix: "/admin", Action: "reject"}, fsm.Rule{Action: "route"})
		p, _ := urlpath.Parse(c.target, urlpath.Options{EncodedSlash: urlpath.SlashKeep, KeepBackslash: true})
		isValid := m.GuardPath(f, &p)
		if got := m.Judge(f.Client, nil, false, false).Why; isValid != c.isValid || got != c.want {
			t.Errorf("%s: got %t and %s, want %t and %s", c.target, isValid, got, c.isValid, c.want)
		}
	}
}

func TestAuthURIsListBothReadingsOfABackslash(t *testing.T) {
	p, _ := urlpath.Parse("/a%5Cb?q", urlpath.Options{KeepBackslash: true})
	if got, want := new(Matched).AuthURIs(&p, &p), []string{"/a%5Cb?q", "/a/b?q"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
