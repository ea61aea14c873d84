package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestContextsShareACookieByItsPathAndName(t *testing.T) {
	type items = []fsm.Application
	affinity := items{{Context: "/a", SessionCookie: "X"}, {Context: "/b", SessionCookie: "X"}, {Context: "/a/in", SessionCookie: "Y"}}
	for name, c := range map[string]struct {
		applications items
		from, to     fsm.Path
		want         bool
	}{
		"inner context":           {nil, "/a", "/a/in", true},
		"outer context":           {nil, "/a/in", "/a", false},
		"sibling":                 {nil, "/a", "/b", false},
		"unknown setter":          {nil, "/", "/a", false},
		"unknown reader":          {nil, "/a", "/a/out", false},
		"renamed cookie":          {items{{Context: "/a/in", RouteCookie: "SID"}}, "/a", "/a/in", false},
		"the worker's own name":   {items{{Context: "/a/in", RouteCookie: "JSESSIONID"}}, "/a", "/a/in", true},
		"same affinity cookie":    {affinity, "/a", "/b", true},
		"another affinity cookie": {affinity, "/a", "/a/in", false},
	} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/a", "/a/in", "/b")
		w.change(t, func(s *fsm.Settings) { s.Applications = c.applications })
		vhost := w.state.Node("w1").VHosts[0].ID
		if got := w.table.SharesCookie("w1", vhost, c.from, c.to); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
		if w.table.SharesCookie("unknown", vhost, c.from, c.to) {
			t.Errorf("%s: an unknown worker shares a cookie", name)
		}
	}
}

func TestContextsShareNoCookieWithoutStickySessions(t *testing.T) {
	w := newFixture()
	config := nodeConfig(8001)
	config.Sticky = false
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: config}, appCommand(fsm.OpEnable, "w1", "localhost", "/", "/a"))
	if w.table.SharesCookie("w1", w.state.Node("w1").VHosts[0].ID, "/", "/a") {
		t.Error("the contexts share a cookie")
	}
}

func TestAffinityCookieOfAStaticWorkerCoversItsSiblingContexts(t *testing.T) {
	w := staticFixture(t, func(*fsm.Settings) {}, "s1 mycluster /a,/b")
	if !w.table.SharesCookie("s1", w.state.Node("s1").VHosts[0].ID, "/a", "/b") {
		t.Error("the contexts share no cookie")
	}
}
