package files

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

func TestFindReportsThePathThatItTriedLast(t *testing.T) {
	s := newSite(t, "a.txt", "index.html")
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{Action: "files", Root: s.root}}
	state := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	table := route.Compile(state, route.Options{})
	for _, c := range []struct {
		target, path    string
		status          int
		indirect        bool
		detail, outcome string // parts of the description
	}{
		{"/a.txt", "/a.txt", 200, false, "a.txt: 5 bytes, text/plain", "a.txt"},
		{"/", "/index.html", 200, true, "index.html: 10 bytes, text/html", "index.html"},
		{"/b/", "/b/index.html", 404, false, "/b/index.html in " + s.root, "no file is served"},
	} {
		path, _ := route.ParsePath(c.target, route.PathOptions{})
		facts := route.NewFacts("", path, nil)
		facts.Method = "GET"
		var matched route.Matched
		table.Match(&facts, &matched)
		l := s.Find(Request{Facts: &facts, Matched: &matched, Target: c.target})
		if l.Path != c.path || l.Status != c.status || l.Indirect != c.indirect {
			t.Errorf("%s: got %+v", c.target, l)
		}
		if detail, outcome := l.Describe(s.root); !strings.Contains(detail, c.detail) || !strings.HasSuffix(outcome, c.outcome) {
			t.Errorf("%s: got %q and %q", c.target, detail, outcome)
		}
		if l.File != nil {
			l.File.Close()
		}
	}
}
