package route

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func hostRequest(url string) *Request {
	at := strings.IndexByte(url, '/')
	p, _ := ParsePath(url[at:], PathOptions{})
	f := NewFacts(url[:at], p, nil)
	return &f
}

// checkOutcomes compares the worker or status code for each URL, in the updated table and in a new one.
func (w *fixture) checkOutcomes(t *testing.T, want map[string]string) {
	t.Helper()
	for url, outcome := range want {
		for _, table := range []*Table{w.table, Compile(w.state, Options{})} {
			f := hostRequest(url)
			d := Decide(table, f)
			got := strconv.Itoa(d.Status)
			if d.Node != nil {
				got = d.Node.Route
			}
			if got != outcome {
				t.Errorf("%s: got %s, want %s", url, got, outcome)
			}
			if n := testing.AllocsPerRun(100, func() { d.Decide(table, f) }); n > 0 {
				t.Errorf("%s: %v allocations", url, n)
			}
		}
	}
}

func (w *fixture) changeSettings(t *testing.T, change func(*fsm.Settings)) {
	s := *w.state.Settings()
	change(&s)
	w.apply(t, fsm.Command{Op: fsm.OpSettings, Settings: &s})
}

func TestOutageTakesPrecedenceOverShorterContext(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a", 100, "/shop", "/wiki")
	w.start(t, 2, "a", 100, "/", "/shop/api")
	w.start(t, 3, "b", 100, "/")
	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	w.checkOutcomes(t, map[string]string{"a/shop": "503", "a/shop/": "503", "A:80/wiki/x/y": "503", "unknown/shop/x": "404", "localhost/shop": "404",
		"a/shopping": "w2", "a/shop/api/x": "w2", "b/shop": "w3", "a/shop/" + strings.Repeat("x/", 2000): "503"})
	if x := Explain(w.table, hostRequest("a/shop/x")); !strings.Contains(fmt.Sprint(x.Steps), "its last worker, w1, expired") || len(x.Candidates(w.now)) > 0 {
		t.Errorf("explanation: %v, candidates %v", x.Steps, x.Candidates(w.now))
	}

	w.apply(t, fsm.Command{Op: fsm.OpForget, Context: "/shop"})
	w.checkOutcomes(t, map[string]string{"a/shop": "w2", "a/wiki": "503"})
	w.start(t, 4, "a", 100, "/wiki")
	w.checkOutcomes(t, map[string]string{"a/wiki": "w4"})
}

func TestOutageConcernsOnlyTheRequestsThatItsWorkerWouldServe(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}}
	})
	w.start(t, 1, "localhost", 100, "/", "/unnamed")
	w.start(t, 2, "localhost,shop.example", 100, "/named")
	w.start(t, 3, "localhost", 100, "/wiki", "/wiki/api")
	w.start(t, 4, "localhost", 100, "/wiki/api")
	w.startIn(t, "stage", "staging", "localhost,copy.example", "/app")
	for _, r := range []fsm.JVMRoute{"w2", "w3", "stage"} {
		w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: r})
	}
	w.wantReceivers(t, map[string]string{"shop.example/named": "503", "localhost/named": "w1", "other/named": "w1",
		"other/wiki": "503", "localhost/wiki": "503", "localhost/wiki/api": "w4", "shop.example/wiki": "404",
		"staging.example/app": "503", "other/app": "w1", "copy.example/app": "404"})
}

func TestOutageOfVirtualHost(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a,*.a", 100, "/")
	w.start(t, 2, "b", 100, "/", "/shop")
	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	w.checkOutcomes(t, map[string]string{"a/": "503", "www.a/x": "503", "a/shop": "503", "b/": "w2", "unknown/": "404"})
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "true" })
	w.checkOutcomes(t, map[string]string{"a/": "503", "b/": "w2", "unknown/": "404"})
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	w.checkOutcomes(t, map[string]string{"a/": "w2"})
}

func TestMinWorkersReturns503WithoutWorkers(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/wiki", Hosts: []string{"*.a"}, MinWorkers: 1}, {Context: "/shop", MinWorkers: 2}, {Context: "/blog"}}
	})
	w.checkOutcomes(t, map[string]string{"a/shop/x": "503", "www.a/wiki": "503", "b/wiki": "404", "a/blog": "404"})
	w.start(t, 1, "b", 100, "/")
	w.checkOutcomes(t, map[string]string{"b/shop": "503", "b/wiki": "w1"})
	w.start(t, 2, "a", 100, "/shop")
	w.checkOutcomes(t, map[string]string{"a/shop": "w2", "b/shop": "w1"})
	w.apply(t, appCommand(fsm.OpRemove, "w2", "a", "/shop"))
	w.checkOutcomes(t, map[string]string{"a/shop": "503"})
}

// The outages fill several chunks, and one path spans more than one of them.
func TestManyOutagesBeginAndEnd(t *testing.T) {
	const sites = 600
	w := newFixture()
	w.start(t, sites, "*", 100, "/")
	pathOf := func(i int) string { return []string{"/3", fmt.Sprint("/", i)}[i%2] }
	want := map[string]string{}
	for i := range sites {
		w.start(t, i, fmt.Sprint("site", i), 100, pathOf(i))
		w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: fsm.JVMRoute(fmt.Sprint("w", i))})
		want[fmt.Sprint("site", i, pathOf(i))] = "503"
	}
	w.checkOutcomes(t, want)
	for step := range sites {
		i, before := step*7%sites, w.table.expected.all()
		w.start(t, i, fmt.Sprint("site", i), 100, pathOf(i))
		remaining := slices.DeleteFunc(before, func(a *expectedApp) bool { return a.hosts[0] == fmt.Sprint("site", i) })
		if !slices.Equal(w.table.expected.all(), remaining) {
			t.Fatalf("the return of w%d did not keep exactly the other compiled outages", i)
		}
	}
}

func TestRequiredApplicationIsMissingOnlyInItsBalancer(t *testing.T) {
	for balancer, want := range map[string]string{"mycluster": "503", "blue": "w1"} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/")
		w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{Action: "route", Balancer: "mycluster"}} })
		w.configureShop(t, fsm.Application{Balancer: balancer, MinWorkers: 1})
		if got := w.outcome("/shop"); got != want {
			t.Errorf("%s: got %s, want %s", balancer, got, want)
		}
	}
}

func TestHoldOfAMissingApplicationAppliesOnlyToItsHost(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/", "/shop")
	w.apply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", Alias: "a.example", By: "ops"},
		appCommand(fsm.OpRemove, "w1", "a.example", "/shop"))
	w.now += time.Hour.Milliseconds()
	w.apply(t, fsm.Command{Op: fsm.OpTick, Origin: fsm.FromSystem})
	for url, want := range map[string]bool{"a.example/shop": true, "b.example/shop": false} {
		if d := Decide(w.table, hostRequest(url)); (d.Why == OnHold) != want {
			t.Errorf("%s: got %s", url, d.describeOutcome())
		}
	}
}

func TestRequiredApplicationTakesPrecedenceOverAnotherSiteAtItsPath(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "b.example", 100, "/blog", "/shop")
	w.setApplications(t,
		fsm.Application{Context: "/blog", Hosts: []string{"a.example"}, MinWorkers: 1},
		fsm.Application{Context: "/shop", Hosts: []string{"a.example"}, MinWorkers: 1})
	for _, path := range []string{"/blog", "/shop"} {
		if d := Decide(w.table, hostRequest("a.example"+path+"/")); d.Status != 503 || d.Path != path {
			t.Errorf("%s: got %d for %s", path, d.Status, d.Path)
		}
	}
}

func TestOutageResponseNamesThePathAndTheRemedy(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.configureShop(t, fsm.Application{MinWorkers: 1})
	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	f := pathRequest("/shop/cart")
	if d := Decide(w.table, f); d.Why != NoWorker || d.Status != 503 || d.Path != "/shop" || d.RetryAfter != 1 {
		t.Errorf("got %+v", d)
	}
	wantSteps(t, w.table, f, "context", "/shop has an outage since 1970-01-01T00:16:40Z: its last worker, w1, expired")
	wantSteps(t, w.table, f, "choose", "no worker until one returns or an operator runs `quorate contexts forget /shop`")
	w.apply(t, fsm.Command{Op: fsm.OpForget, Context: "/shop"})
	wantSteps(t, w.table, f, "choose", "no worker has this application")
}

func TestAbsentApplicationWouldBeSelectedByPathAndHost(t *testing.T) {
	for _, c := range []struct {
		useAlias, url, path, alias string
		want                       bool
	}{
		{"auto", "a.example/shop/api", "/shop/api", "a.example", true},
		{"auto", "a.example/shop/api", "/shop/api", "b.example", false},
		{"auto", "a.example/shop/api", "/shop/api", "*", true},
		{"auto", "a.example/shop", "/", "a.example", false},
		{"auto", "b.example/shop", "/", "b.example", true},
		{"auto", "b.example/assets", "/", "b.example", false},
		{"auto", "c.example/shop", "/", "b.example", false},
		{"auto", "c.example/shop/api", "/shop/api", "b.example", false},
		{"auto", "c.example/shop/api", "/shop/api", "localhost", true},
		{"true", "c.example/shop/api", "/shop/api", "b.example", false},
		{"false", "a.example/shop/api", "/shop/api", "b.example", true},
		{"false", "b.example/shop", "/", "b.example", false},
	} {
		w := newFixture()
		w.start(t, 1, "a.example", 100, "/shop")
		w.start(t, 2, "*", 100, "/assets")
		w.change(t, func(s *fsm.Settings) { s.UseAlias = c.useAlias })
		if got := w.table.WouldSelect(hostRequest(c.url), c.path, []string{c.alias}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestOutageAppliesToEveryHostThatReachedTheApplication(t *testing.T) {
	for _, c := range []struct{ useAlias, alias string }{{"auto", "*"}, {"false", "b.example"}} {
		w := newFixture()
		w.start(t, 1, c.alias, 100, "/shop")
		w.start(t, 2, "a.example", 100, "/")
		w.change(t, func(s *fsm.Settings) { s.UseAlias = c.useAlias })
		w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
		checkNotForwarded(t, w.table, "a.example/shop")
	}
}

func TestRequiredApplicationWithoutABalancerIsMissingInEach(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.change(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{Action: "route", Balancer: "mycluster"}} })
	w.configureShop(t, fsm.Application{MinWorkers: 1})
	if got := w.outcome("/shop"); got != "503" {
		t.Errorf("got %s", got)
	}
	w.configureShop(t, fsm.Application{})
	if got := w.outcome("/shop"); got != "w1" {
		t.Errorf("without min_workers: got %s", got)
	}
}

func TestRequiredApplicationYieldsToALongerContext(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop/api")
	w.configureShop(t, fsm.Application{MinWorkers: 1})
	if got := w.outcome("/shop/api"); got != "w1" {
		t.Errorf("got %s", got)
	}
}

func TestApplicationOfAnotherSiteCountsOnlyInTheRequiredBalancer(t *testing.T) {
	for balancer, want := range map[string]Reason{"mycluster": None, "blue": NoWorker} {
		w := newFixture()
		w.start(t, 1, "a.example", 100, "/")
		w.start(t, 2, "b.example", 100, "/shop")
		w.configureShop(t, fsm.Application{Balancer: balancer, MinWorkers: 1})
		if d := Decide(w.table, hostRequest("a.example/shop")); d.Why != want {
			t.Errorf("%s: got %s", balancer, d.describeOutcome())
		}
	}
}
