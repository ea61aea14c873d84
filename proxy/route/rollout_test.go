package route

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// startRollout returns a fixture in which w1 is the new version of /shop, at 0%, beside old workers from w2.
func startRollout(t *testing.T, old int) *fixture {
	w := newFixture()
	for i := range old + 1 {
		w.start(t, i+1, "localhost", 100-10*i, "/shop")
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1"},
		Plan: fsm.RolloutPlan{Steps: []int{5, 100}, PreviewClients: []string{"10.9.0.0/16"}, PreviewCookie: "beta=1"}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	return w
}

func (w *fixture) act(t *testing.T, action fsm.RolloutAction) {
	t.Helper()
	c := w.state.Rollout("/shop").Command(action, fsm.Figures{})
	c.Origin = fsm.FromOperator
	if r := w.apply(t, c)[0]; r.Code != fsm.OK {
		t.Fatal(r.Mess)
	}
}

// percentAtNew returns the share of a kind of request that w1 receives.
func (w *fixture) percentAtNew(request func(i int) *Request) (percent float64) {
	const requests = 4000
	for i := range requests {
		d := Decide(w.table, request(i))
		if d.Node == nil {
			return -1
		}
		d.Begin()
		d.End()
		if d.Node.Route == "w1" {
			percent += 100.0 / requests
		}
	}
	return percent
}

func withCookies(cookies ...string) func(int) *Request {
	return func(int) *Request { return pathRequest("/shop", cookies...) }
}

func TestRolloutShareIgnoresTheNumberOfWorkers(t *testing.T) {
	for _, old := range []int{1, 9} {
		w := startRollout(t, old)
		w.act(t, fsm.RolloutPromote)
		for name, request := range map[string]func(int) *Request{
			"new sessions":             withCookies(),
			"sessions of lost workers": func(i int) *Request { return pathRequest("/shop", fmt.Sprintf("JSESSIONID=%d.gone", i)) },
		} {
			if got := w.percentAtNew(request); math.Abs(got-5) > 1 {
				t.Errorf("%s beside %d old workers: %.1f%%", name, old, got)
			}
		}
	}
}

func TestRolloutSelectsTheVersion(t *testing.T) {
	fromOffice := func(int) *Request {
		f := pathRequest("/shop")
		f.Client = netip.MustParseAddr("::ffff:10.9.1.1")
		return f
	}
	w := startRollout(t, 2)
	for _, step := range []struct {
		action fsm.RolloutAction
		want   string // for a new session, an old one, one at w1, a tester by cookie and one by address
	}{{fsm.RolloutPause, "0 0 100 100 100"}, {fsm.RolloutPromote, "5 0 100 100 100"}, {fsm.RolloutPromote, "100 0 100 100 100"}, {fsm.RolloutRollBack, "0 0 100 0 0"}} {
		w.act(t, step.action)
		var got []string
		for _, request := range []func(int) *Request{withCookies("beta=2"), withCookies("JSESSIONID=a.w2"), withCookies("JSESSIONID=a.w1"), withCookies("a=b; beta=1"), fromOffice} {
			got = append(got, fmt.Sprint(5*math.Round(w.percentAtNew(request)/5)))
		}
		if got := strings.Join(got, " "); got != step.want {
			t.Errorf("%s: got %s, want %s", w.state.Rollout("/shop"), got, step.want)
		}
	}
}

// A worker that shuts down removes its contexts one by one, and then itself.
func TestSessionStaysOnItsVersionAfterItsContextIsRemoved(t *testing.T) {
	w := startRollout(t, 2)
	w.act(t, fsm.RolloutPromote)
	w.act(t, fsm.RolloutPromote)
	w.start(t, 4, "localhost", 100, "/portal")
	w.apply(t, appCommand(fsm.OpEnable, "w2", "localhost", "/other"), appCommand(fsm.OpRemove, "w2", "localhost", "/shop"))
	for cookie, want := range map[string]float64{"JSESSIONID=a.w2": 0, "JSESSIONID=a.w4": 100} {
		if got := math.Round(w.percentAtNew(withCookies(cookie))); got != want {
			t.Errorf("%s: the new version receives %v%%, want %v%%", cookie, got, want)
		}
	}
}

func TestRemovedContextsOfAnotherSiteDoNotAffectSessions(t *testing.T) {
	w := startRollout(t, 2)
	w.act(t, fsm.RolloutPromote)
	w.act(t, fsm.RolloutPromote)
	w.start(t, 4, "localhost", 100, "/portal")
	w.start(t, 5, "other.example", 100, "/")
	w.apply(t, appCommand(fsm.OpEnable, "w2", "localhost", "/other"), appCommand(fsm.OpRemove, "w2", "localhost", "/shop"))
	for i := range 8000 {
		path := fmt.Sprint("/preview-", i)
		w.apply(t, appCommand(fsm.OpEnable, "w5", "other.example", path))
		w.apply(t, appCommand(fsm.OpRemove, "w5", "other.example", path))
	}
	for cookie, want := range map[string]float64{"JSESSIONID=a.w2": 0, "JSESSIONID=a.w4": 100} {
		if got := math.Round(w.percentAtNew(withCookies(cookie))); got != want {
			t.Errorf("%s: the new version receives %v%%, want %v%%", cookie, got, want)
		}
	}
}

func TestVersionCookieKeepsAClientOnItsVersion(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	cookies := map[string]string{}
	for len(cookies) < 2 {
		f := pathRequest("/shop")
		d := Decide(w.table, f)
		cookies[d.Node.Route], _, _ = strings.Cut(string(d.AppendCookies(nil, f, Response{})), ";")
	}
	old, new := withCookies(cookies["w2"]), withCookies(cookies["w1"])
	if a, b := w.percentAtNew(old), w.percentAtNew(new); a != 0 || math.Round(b) != 100 {
		t.Errorf("%q: %.1f%% and %.1f%% at the new version", cookies, a, b)
	}
	w.act(t, fsm.RolloutPromote)
	if got := w.percentAtNew(old); got != 0 {
		t.Errorf("at 100%%, the old version's cookie leads to the new one in %.1f%%", got)
	}
	w.act(t, fsm.RolloutRollBack)
	if got := w.percentAtNew(new); got != 0 {
		t.Errorf("after the rollback: %.1f%%", got)
	}
}

// The new version stands in for the old one, but not before its first step.
func TestRolloutWithoutOldWorkers(t *testing.T) {
	w := startRollout(t, 1)
	w.apply(t, statusCommand("w2", -1))
	if got := w.percentAtNew(withCookies()); got != -1 {
		t.Errorf("at 0%%: %.1f%%, want an error", got)
	}
	w.act(t, fsm.RolloutPromote)
	if got := w.percentAtNew(withCookies()); math.Round(got) != 100 {
		t.Errorf("at 5%%: %.1f%%", got)
	}
}

// Tomcat's valve redirects a request without a valid session if IsDraining is true. The next must not be.
func TestOnlyASessionIDMakesARequestDraining(t *testing.T) {
	w := startRollout(t, 2)
	w.apply(t, fsm.Command{Op: fsm.OpDrain, Route: "w3"})
	for cookie, want := range map[string]bool{"JSESSIONID=a.w1": true, "JSESSIONID=a.w2": false, "JSESSIONID=a.w3": true, "beta=1": false} {
		if d := Decide(w.table, pathRequest("/shop", cookie)); d.IsDraining() != want {
			t.Errorf("%s at %s: %t", cookie, d.Node.Route, !want)
		}
	}
}

func TestUnnamedRolloutLeavesASiteInTheSameDomainAlone(t *testing.T) {
	w := twoSites(t, func(_ string, c *fsm.NodeConfig) { c.Domain = "green" })
	w.start(t, 1, "localhost", 100, "/")
	r := fsm.Rollout{Path: "/", Unnamed: true, Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	if res := w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))[0]; res.Code != fsm.OK {
		t.Fatal(res.Mess)
	}
	if d := Decide(w.table, siteRequest("a", "")); d.Node == nil {
		t.Errorf("the rollout at 0%% withholds the site's workers: %s", d.Why)
	}
}

func TestUnnamedRolloutWithholdsANumberedNameOnlyIfItGuesses(t *testing.T) {
	for _, byListedNames := range []bool{false, true} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/")
		w.start(t, 2, "localhost", 100, "/")
		w.start(t, 3, "localhost,shop2", 100, "/")
		r := fsm.Rollout{Path: "/", Unnamed: true, ByListedNames: byListedNames, Balancer: "mycluster",
			NewWorkers: []fsm.JVMRoute{"w2", "w3"}, Plan: fsm.DefaultRolloutPlan()}
		if res := w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))[0]; res.Code != fsm.OK {
			t.Fatal(res.Mess)
		}
		path, _ := ParsePath("/", PathOptions{})
		d := Decide(w.table, new(NewFacts("shop2", path, nil)))
		if isServed := d.Node != nil && d.Node.Route == "w3"; isServed != byListedNames {
			t.Errorf("by listed names %t: served %t: %s", byListedNames, isServed, d.Why)
		}
	}
}

func TestVersionCookieCannotReachAnUntestedVersion(t *testing.T) {
	w := startRollout(t, 1)
	r := w.table.trials.byPath["/shop"][0].rollout
	if got := w.percentAtNew(withCookies(r.cookie + "=" + r.values[fsm.NewVersion])); got != 0 {
		t.Errorf("at 0%%: %.1f%%", got)
	}
}

func TestSessionLeavesTheDomainOfALosingVersionDespiteForce(t *testing.T) {
	w := newFixture()
	for i, domain := range []string{"green", "blue"} {
		route := fsm.JVMRoute(fmt.Sprint("w", i+1))
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Type: "http", Host: domain, Port: 80, Domain: domain, Sticky: true, StickyForce: true, Cookie: "JSESSIONID", PathParam: "jsessionid"}},
			fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}}, statusCommand(string(route), 100))
	}
	w.apply(t, statusCommand("w1", -1))
	session := pathRequest("/shop", "JSESSIONID=a.w1")
	if d := Decide(w.table, session); d.Why != Forced {
		t.Fatalf("without a rollout: %s", d.Why)
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	for _, action := range []fsm.RolloutAction{fsm.RolloutRollBack, fsm.RolloutFinish} {
		w.act(t, action)
		if d := Decide(w.table, session); d.Node == nil || d.Node.Route != "w2" {
			t.Errorf("after action %d: %s", action, d.Why)
		}
	}
}

func TestLostRolloutOfAnotherSiteDoesNotOverrideForce(t *testing.T) {
	w := newFixture()
	for i, domain := range []string{"green", "blue"} {
		route := fsm.JVMRoute(fmt.Sprint("w", i+1))
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Type: "http", Host: domain, Port: 80, Domain: domain, Sticky: true, StickyForce: true, Cookie: "JSESSIONID", PathParam: "jsessionid"}})
		for _, host := range []string{"git.example", "shop.example"} {
			w.apply(t, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{host}, Contexts: []fsm.Path{"/shop"}}, statusCommand(string(route), 100))
		}
	}
	r := fsm.Rollout{Path: "/shop", Alias: "shop.example", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}), statusCommand("w1", -1))
	w.act(t, fsm.RolloutRollBack)
	for host, want := range map[string]Reason{"shop.example": None, "git.example": Forced} {
		session := pathRequest("/shop", "JSESSIONID=a.w1")
		session.host = host
		if d := Decide(w.table, session); d.Why != want {
			t.Errorf("%s: got %s, want %s", host, d.Why, want)
		}
	}
}

func TestCanaryWithWeightZeroGetsNoNewVisitors(t *testing.T) {
	w := startRollout(t, 1)
	want := func(who string, percent float64, cookies ...string) {
		t.Helper()
		if got := w.percentAtNew(withCookies(cookies...)); math.Round(got*100) != percent*100 {
			t.Errorf("%s: the canary received %.2f%%, want %.0f%%", who, got, percent)
		}
	}
	w.apply(t, fsm.SetWeight("w1", 0))
	for range 2 {
		w.act(t, fsm.RolloutPromote)
		want("new visitors", 0)
		want("sessions of lost workers", 0, "JSESSIONID=1.gone")
		want("its own sessions", 100, "JSESSIONID=1.w1")
		want("testers", 100, "beta=1")
	}
	reason := Step{"rollout", "the available workers of that version have weight 0%, so the old one is used"}
	if steps := Explain(w.table, pathRequest("/shop")).Steps; !slices.Contains(steps, reason) {
		t.Errorf("%q is not among %q", reason, steps)
	}
	w.apply(t, statusCommand("w2", 0))
	want("beside an old standby", 0)
	w.apply(t, statusCommand("w2", -1))
	want("without an old worker", 100)
}
