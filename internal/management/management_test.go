package management

import "testing"

func TestOnlyThePagesOfAServerAreFound(t *testing.T) {
	for path, want := range map[string]string{
		"/manager/html":              "/manager",
		"/manager/text/list":         "/manager",
		"/manager/status/all":        "/manager",
		"/manager/jmxproxy/":         "/manager",
		"/host-manager/html":         "/host-manager",
		"/host-manager/text/add":     "/host-manager",
		"/examples/jsp/snp":          "/examples",
		"/examples/servlets/servlet": "/examples",
		"/wildfly-services/ejb/v1":   "/wildfly-services",
		"":                           "",
		"/manager":                   "",
		"/manager/team/list":         "",
		"/manager/htmlreports":       "",
		"/managers/html":             "",
		"/shop/manager/html":         "",
		"/examples/react":            "",
	} {
		var got string
		if i := Find(path); i >= 0 {
			got = Applications[i].Path
		}
		if got != want {
			t.Errorf("%q belongs to %q, want %q", path, got, want)
		}
		if want != "" && !IsMentionedIn(path) {
			t.Errorf("the fast test misses %s", path)
		}
	}
}

func TestRuleNamesAnApplicationByAWholeSegment(t *testing.T) {
	manager := &Applications[Find("/manager/html")]
	for _, c := range []struct {
		pattern, path string
		want          bool
	}{
		{"", "/manager", true},
		{"", "/manager/html", true},
		{"", "/manager*", true},
		{"^/(host-)?manager/", "", true},
		{"", "/", false},
		{"", "/managers", false},
		{"", "/host-manager", false},
		{"^/shop/", "", false},
	} {
		if got := manager.IsNamedBy(c.pattern, c.path); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
