package clusterstatus

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// withOddWorker returns three workers with two applications each. The change applies to the last worker.
func withOddWorker(change func(*fsm.NodeConfig)) (s scenario) {
	for _, name := range []string{"w1", "w2", "w3"} {
		cfg := &fsm.NodeConfig{Balancer: "blue", Type: "http", Host: name, Port: 80, Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid", MaxAttempts: 1}
		if name == "w3" {
			change(cfg)
		}
		s = s.then(fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(name), Config: cfg})
		s = s.app(fsm.OpEnable, fsm.JVMRoute(name), "a.example", "/a", "/b").then(fsm.Command{Op: fsm.OpStatus, Route: fsm.JVMRoute(name), Load: 100})
	}
	return s
}

func TestDisagreementIsReportedUnlessOverridden(t *testing.T) {
	type (
		worker = fsm.NodeConfig
		shared = fsm.Settings
	)
	detail := func(s scenario) (text string) {
		for _, p := range disagreementProblems(&analysis{Input: inputOf(s.state(t))}) {
			_, text, _ = strings.Cut(p.Detail, "blue: it uses ")
		}
		return text
	}
	forces := func(w *worker) { w.StickyForce = true }
	for i, c := range []struct {
		want     string
		change   func(*worker)
		override func(*shared)
	}{
		{"StickySessionForce=false", forces, func(s *shared) { s.Affinity.Mode = "none" }},
		{"StickySessionForce=false", forces, func(s *shared) { s.Affinity.Sticky = new(false) }},
		{"StickySessionForce=false", forces, func(s *shared) {
			s.Applications = []fsm.Application{{Context: "/a", Failover: new(true)}, {Context: "/b", Failover: new(true)}}
		}},
		{"StickySession=true", func(w *worker) { w.Sticky = false }, func(s *shared) { s.Affinity.Sticky = new(true) }},
		{"StickySessionForce=false", func(w *worker) { w.StickyForce = true }, func(s *shared) { s.Affinity.Force = new(true) }},
		{"StickySessionRemove=false", func(w *worker) { w.StickyDrop = true }, func(s *shared) { s.Affinity.Drop = new(true) }},
		{"WaitWorker=0", func(w *worker) { w.WaitWorker = 5 }, func(s *shared) { s.WaitWorker = new(1) }},
		{"Maxattempts=1", func(w *worker) { w.MaxAttempts = 0 }, func(s *shared) { s.MaxAttempts = new(1) }},
	} {
		s := withOddWorker(c.change)
		if got := detail(s); got != c.want+", unlike w3" {
			t.Errorf("case %d: got %q, want %s", i, got, c.want)
		}
		if got := detail(s.settings(c.override)); got != "" {
			t.Errorf("case %d: got %q despite the override", i, got)
		}
	}
	for name, change := range map[string]func(*worker){
		"other defaults": func(w *worker) { w.MaxAttempts, w.WaitWorker = 3, -1 },
		"an agent":       func(w *worker) { w.StickyForce, w.KeepsBalancer = true, true },
		"its own names":  func(w *worker) { w.Cookie, w.PathParam = "SID", "sid" },
	} {
		if got := detail(withOddWorker(change)); got != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestDisagreementsAreSortedBySetting(t *testing.T) {
	s := withOddWorker(func(w *fsm.NodeConfig) { w.WaitWorker, w.Cookie, w.StickyForce, w.MaxAttempts = 5, "SID", true, 0 })
	wantEqual(t, "detail", disagreementProblems(analyze(inputOf(s.state(t))))[0].Detail,
		"workers disagree with the settings of the balancer blue: it uses Maxattempts=1, unlike w3; "+
			"StickySessionForce=false, unlike w3; WaitWorker=0, unlike w3")
}
