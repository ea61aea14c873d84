package server

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// An application is a problem if workers have enabled it but none accepts new sessions for it.
func TestUnavailableApplicationIsAProblem(t *testing.T) {
	site := func(alias string, contexts ...fsm.Context) fsm.VHost {
		return fsm.VHost{Aliases: []string{alias}, Contexts: contexts}
	}
	on := func(path fsm.Path) fsm.Context { return fsm.Context{Path: path, Status: fsm.Enabled} }
	off := fsm.Context{Path: "/shop", Status: fsm.Disabled}
	held := on("/shop")
	held.Hold = fsm.Hold{Mode: fsm.HoldAll, Since: 5000}
	closed := held
	closed.Hold.All = true
	worker := func(name, status string, usable bool, sites ...fsm.VHost) workerStatus {
		return workerStatus{node: &fsm.Node{Route: fsm.JVMRoute(name), VHosts: sites}, status: status, usable: usable, since: time.UnixMilli(3000)}
	}
	for what, c := range map[string]struct {
		workers []workerStatus
		want    string
		since   int64
	}{
		"nothing is deployed": {nil, "", 0},
		"one of two serves":   {[]workerStatus{worker("w1", "down", false, site("a", on("/shop"))), worker("w2", "standby", true, site("a", on("/shop")))}, "", 0},
		"none serves": {[]workerStatus{worker("w1", "down", false, site("a", on("/shop"), on("/api"))), worker("w2", "unreachable", false, site("a", on("/shop")))},
			"no available worker for /api, /shop: w1 down, w2 unreachable", 3000},
		"the workers have disabled it": {[]workerStatus{worker("w1", "up", true, site("a", off))}, "", 0},
		"the only one that offers it":  {[]workerStatus{worker("w1", "up", true, site("a", off)), worker("w2", "held", false, site("a", on("/shop")))}, "no available worker for /shop: w2 held", 3000},
		"the application is held":      {[]workerStatus{worker("w1", "up", true, site("a", held, on("/")))}, "no available worker for /shop: w1 held", 5000},
		"maintenance":                  {[]workerStatus{worker("w1", "up", true, site("a", closed, on("/")))}, "", 0},
		"another site serves the path": {[]workerStatus{worker("w1", "up", true, site("a", on("/"))), worker("w2", "down", false, site("b", on("/")))}, "no available worker for / on b: w2 down", 3000},
		"another order of the aliases": {[]workerStatus{worker("w1", "down", false, fsm.VHost{Aliases: []string{"a", "b"}, Contexts: []fsm.Context{on("/")}}),
			worker("w2", "up", true, fsm.VHost{Aliases: []string{"b", "a"}, Contexts: []fsm.Context{on("/")}})}, "", 0},
		"a worker that begins": {[]workerStatus{worker("w1", "new", false, site("a", on("/shop")))}, "", 0},
		"many": {[]workerStatus{worker("w1", "down", false, site("a", on("/a"), on("/b"), on("/c"), on("/d"), on("/e")))},
			"no available worker for /a, /b, /c and 2 more: w1 down", 3000},
	} {
		got := availabilityProblems(c.workers, true)
		if c.want == "" {
			if got != nil {
				t.Errorf("%s: %+v", what, got)
			}
			continue
		}
		if len(got) != 1 || got[0].Detail != c.want || got[0].Since.UnixMilli() != c.since {
			t.Errorf("%s: %+v, want %s", what, got, c.want)
		} else if !strings.HasPrefix(c.want, "no available worker for "+got[0].Context) || got[0].Alias != c.workers[len(c.workers)-1].node.VHosts[0].Aliases[0] {
			t.Errorf("%s: the first application is %s on %s", what, got[0].Context, got[0].Alias)
		}
	}
	other := []workerStatus{worker("w1", "down", false, site("a", on("/"))), worker("w2", "up", true, site("b", on("/")))}
	if got := availabilityProblems(other, false); got != nil {
		t.Errorf("aliases do not count: %+v", got)
	}
}
