package route

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// join registers a worker that has /app in the given balancer.
func (w *fixture) join(t *testing.T, route, balancer string) {
	config := nodeConfig(8080)
	config.Host, config.Balancer = route, balancer
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
		appCommand(fsm.OpEnable, route, "localhost", "/app"), statusCommand(route, 100))
}

// leave removes a worker, and lets enough time pass for the state to delete it.
func (w *fixture) leave(t *testing.T, route string) {
	w.apply(t, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Whole: true})
	w.now += time.Minute.Milliseconds()
	w.apply(t, fsm.Command{Op: fsm.OpTick, Origin: fsm.FromSystem})
}

func (w *fixture) change(t *testing.T, edit func(*fsm.Settings)) {
	t.Helper()
	s := *w.state.Settings()
	edit(&s)
	if r := w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, By: "ops", Settings: &s}); r[0].Code != fsm.OK {
		t.Fatal(r[0].Mess)
	}
}

// outcome returns the worker that receives a request, or else the status code.
func (w *fixture) outcome(path string, cookies ...string) string {
	d := Decide(w.table, pathRequest(path, cookies...))
	if d.Node == nil {
		return fmt.Sprint(d.Status)
	}
	return d.Node.Route
}

func TestDefaultBalancerSurvivesRestart(t *testing.T) {
	testers := fsm.Rule{When: []fsm.Condition{{Cookie: "beta", Equals: "1"}}, Action: "route", Balancer: "beta"}
	elsewhere := testers
	elsewhere.PathPrefix = "/other"
	for name, c := range map[string]struct {
		rules     []fsm.Rule
		betaFirst bool
	}{
		"no rule":               {nil, false},
		"cookie":                {[]fsm.Rule{testers}, true},
		"clients":               {[]fsm.Rule{{Clients: []string{"10.0.0.0/8"}, Action: "route", Balancer: "beta"}}, true},
		"host":                  {[]fsm.Rule{{Hosts: []string{"beta.example"}, Action: "route", Balancer: "beta"}}, true},
		"cookie and host":       {[]fsm.Rule{testers, {Hosts: []string{"beta.example"}, Action: "route", Balancer: "beta"}}, true},
		"cookie and path":       {[]fsm.Rule{testers, {PathPrefix: "/other", Action: "route", Balancer: "beta"}}, true},
		"cookie for other path": {[]fsm.Rule{elsewhere}, true},
	} {
		meanwhile := "404 404"
		if c.rules == nil {
			meanwhile = "test test"
		}
		w := newFixture()
		w.change(t, func(s *fsm.Settings) { s.Rules = c.rules })
		if c.betaFirst {
			w.join(t, "test", "beta")
		}
		w.join(t, "app", "production")
		w.join(t, "test", "beta")
		got := []string{w.outcome("/app")}
		w.leave(t, "app")
		got = append(got, w.outcome("/app"), w.outcome("/app", "JSESSIONID=1.test"))
		w.join(t, "next", "production")
		got = append(got, w.outcome("/app"))
		if got, want := strings.Join(got, " "), "app "+meanwhile+" next"; got != want {
			t.Errorf("%s: before, during (without and with a session) and after the restart: %s, want %s", name, got, want)
		}
	}
}

func TestRestoredBalancerDoesNotTakeOver(t *testing.T) {
	w := newFixture()
	w.join(t, "old", "blue")
	backup := w.state
	w.join(t, "new", "green")
	w.leave(t, "old")
	if w.apply(t, w.state.PlanRestore(backup, func(r fsm.JVMRoute) bool { return r == "new" }).Commands...); w.table.Node("old") == nil || w.outcome("/app") != "new" {
		t.Errorf("the restored worker is %v, and requests reach %s", w.table.Node("old"), w.outcome("/app"))
	}
}

func TestSessionCookieOfRemovedWorker(t *testing.T) {
	w := newFixture()
	w.join(t, "app", "production")
	n := w.table.Node("app")
	if w.leave(t, "app"); n.SessionCookie() != "JSESSIONID" {
		t.Errorf("the session cookie is %q", n.SessionCookie())
	}
}

func TestDrainRemembersRequestsOfEarlierRegistration(t *testing.T) {
	w := newFixture()
	w.join(t, "app", "production")
	Decide(w.table, pathRequest("/app")).Context.Ended(59 * time.Minute)
	w.leave(t, "app")
	for _, route := range []string{"app", "new"} {
		w.join(t, route, "production")
		w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(route)})
	}
	if got := w.table.Draining(time.Hour); len(got) != 2 || got[0].Idle != time.Minute || got[1].Idle != time.Hour {
		t.Errorf("want idle times of a minute and an hour: %+v", got)
	}
}

// A browser must stay on the worker to which it has failed over, whichever way the cookie's path changes.
func TestAffinityCookieSurvivesChangeOfPath(t *testing.T) {
	rewriting := []fsm.Rule{{PathPrefix: "/handbook", ReplacePrefix: "/docs"}}
	for _, rules := range [][2][]fsm.Rule{{nil, rewriting}, {rewriting, nil}} {
		w := newFixture()
		add := func(route string) {
			config := &fsm.NodeConfig{Type: "http", Host: route, Port: 80, Fixed: true, Sticky: true, Cookie: "ROUTEID", PathParam: "jsessionid"}
			for _, c := range []fsm.Command{{Op: fsm.OpConfig, Route: fsm.JVMRoute(route), Config: config}, appCommand(fsm.OpEnable, route, "*", "/app"), statusCommand(route, 100)} {
				c.Origin = fsm.FromOperator
				w.apply(t, c)
			}
		}
		jar, _ := cookiejar.New(nil)
		page := &url.URL{Scheme: "http", Host: "localhost", Path: "/app/cart"}
		visit := func(want string) {
			t.Helper()
			f := pathRequest(page.Path)
			for _, c := range jar.Cookies(page) {
				f.Cookies = append(f.Cookies, c.String())
			}
			d := Decide(w.table, f)
			if d.Node.Route != want {
				t.Fatalf("%v reached %s, want %s", f.Cookies, d.Node.Route, want)
			}
			for line := range bytes.Lines(d.AppendCookies(nil, f, Response{})) {
				c, err := http.ParseSetCookie(string(line))
				if err != nil {
					t.Fatal(err)
				}
				jar.SetCookies(page, []*http.Cookie{c})
			}
		}
		w.change(t, func(s *fsm.Settings) { s.Rules = rules[0] })
		add("api-1")
		visit("api-1")
		add("api-2")
		w.change(t, func(s *fsm.Settings) { s.Rules = rules[1] })
		for _, op := range []fsm.Op{fsm.OpHold, fsm.OpRelease} {
			w.apply(t, fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: "api-1"})
			visit("api-2")
		}
	}
}
