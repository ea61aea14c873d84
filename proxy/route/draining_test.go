package route

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// begin starts a request of a session on a worker.
func (w *fixture) begin(route, url string) *Decision {
	f := hostRequest(url)
	f.Cookies = []string{"JSESSIONID=a." + route}
	d := Decide(w.table, f)
	d.Begin()
	return &d
}

// busyFixture has two workers with /a and /b on two virtual hosts each. w1 has three requests for
// /a and one for /b, and w2 has two for /a.
func busyFixture(t *testing.T) *fixture {
	w := newFixture()
	for _, alias := range []string{"x", "y"} {
		w.start(t, 1, alias, 100, "/a", "/b")
		w.start(t, 2, alias, 100, "/a", "/b")
	}
	w.start(t, 3, "x", 100, "/c")
	w.begin("w1", "x/a").Context.Ended(10 * time.Second)
	w.begin("w1", "y/a")
	w.begin("w1", "y/a").Context.Ended(20 * time.Second)
	w.begin("w1", "x/b").Context.Ended(50 * time.Second)
	w.begin("w2", "x/a")
	w.begin("w2", "x/a").Context.Ended(30 * time.Second)
	return w
}

func TestRequestsInFlightAreCountedByContextAndVirtualHost(t *testing.T) {
	table := busyFixture(t).table
	if got, want := table.InFlightAll(), []InFlight{{"w1", "/a", 3}, {"w1", "/b", 1}, {"w2", "/a", 2}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	vhosts, lookUp := table.Record("w1").VHosts, table.InFlightOf("w1")
	x, y := vhosts[0].ID, vhosts[1].ID
	got := []int64{lookUp(x, "/a"), lookUp(y, "/a"), lookUp(y, "/b"), table.InFlightAt("w1", y, "/a"), table.InFlightAt("w1", y, "/c"), table.InFlight("w1", "/a")}
	if want := []int64{1, 2, 0, 2, 0, 3}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if table.InFlightOf("w3") != nil || table.InFlightOf("unknown") != nil {
		t.Error("an idle or unknown worker has requests")
	}
}

func TestDrainingListsEachTargetOnceWithItsActivity(t *testing.T) {
	w := busyFixture(t)
	if got := w.table.Draining(time.Minute); got != nil {
		t.Errorf("without a drain: %v", got)
	}
	for _, c := range []fsm.Command{
		{Route: "w2", Context: "/b"},
		{Route: "w1"},
		{Route: "w1", Context: "/a", Alias: "x"},
		{Route: "w1", Context: "/a", Alias: "y"},
		{Route: "w1", Context: "/b"},
		{Context: "/a", Alias: "x"},
		{Context: "/a", Alias: "y"},
		{Context: "/c"},
	} {
		c.Op, c.Origin = fsm.OpDrain, fsm.FromOperator
		w.apply(t, c)
	}
	want := []Draining{
		{Route: "w1", Path: "", Requests: 4, Idle: 10 * time.Second},
		{Route: "w1", Path: "/a", Requests: 3, Idle: 40 * time.Second},
		{Route: "w1", Path: "/b", Requests: 1, Idle: 10 * time.Second},
		{Route: "w2", Path: "/b", Requests: 0, Idle: time.Minute},
		{Route: "", Path: "/a", Requests: 5, Idle: 30 * time.Second},
		{Route: "", Path: "/c", Requests: 0, Idle: time.Minute},
	}
	if got := w.table.Draining(time.Minute); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestContextRemembersItsEightLatestClients(t *testing.T) {
	w := busyFixture(t)
	c := w.contextOf("w3", "/c")
	for _, step := range []struct{ visitors, want string }{
		{"aba", "ab"},
		{"cb", "bca"},
		{"defgh", "hgfedbca"},
		{"i", "ihgfedbc"},
		{"c", "cihgfedb"},
	} {
		for _, agent := range step.visitors {
			c.RecordClient(Client{Agent: string(agent)})
		}
		got := ""
		for _, client := range w.table.ClientsOf("w3", appid.ID{Path: "/c"}) {
			got += client.Agent
		}
		if got != step.want {
			t.Errorf("after %s: got %s, want %s", step.visitors, got, step.want)
		}
	}
}

func TestClientsAreToldApartByAddressAndTheStartOfTheirAgent(t *testing.T) {
	w := busyFixture(t)
	one, other, agent := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), strings.Repeat("x", 100)
	for _, c := range []Client{{one, agent + "1", 1}, {other, agent, 2}, {one, agent + "2", 3}} {
		w.contextOf("w1", "/a").RecordClient(c)
	}
	both := []Client{{one, agent, 3}, {other, agent, 2}}
	for _, c := range []struct {
		route fsm.JVMRoute
		path  fsm.Path
		want  []Client
	}{{"w1", "/a", both}, {"", "/a", both}, {"w1", "", both}, {"w1", "/b", nil}, {"w2", "", nil}} {
		if got := w.table.ClientsOf(c.route, appid.ID{Path: c.path}); !slices.Equal(got, c.want) {
			t.Errorf("%s%s: got %v, want %v", c.route, c.path, got, c.want)
		}
	}
}

func TestSessionTimeoutIsTheLongestOfTheSelectedContexts(t *testing.T) {
	w := busyFixture(t)
	w.change(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/a", SessionTimeout: 2000}, {Context: "/c", SessionTimeout: 9000}}
	})
	for route, want := range map[fsm.JVMRoute]string{"": "9s [/b]", "w1": "2s [/b]", "w3": "9s []"} {
		if got := fmt.Sprint(w.table.SessionTimeoutOf(route, appid.ID{Path: ""})); got != want {
			t.Errorf("%q: got %s, want %s", route, got, want)
		}
	}
	if !w.contextOf("w1", "/a").TracksSessions() || w.contextOf("w1", "/b").TracksSessions() {
		t.Error("exactly the applications with a timeout must track sessions")
	}
}

func TestSeenSessionsCoverTheTimeoutOnceTrackingHasLastedThatLong(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/other", "/shop")
	want := func(running time.Duration, count int, complete bool) {
		t.Helper()
		seen, gotComplete := w.table.SeenSessionsOf("w1", appid.ID{Path: ""}, running)
		if seen.Count() != count || gotComplete != complete {
			t.Errorf("after %s: got %d and %t, want %d and %t", running, seen.Count(), gotComplete, count, complete)
		}
	}
	want(0, 0, true)
	w.contextOf("w1", "/shop").Ended(10 * time.Second)
	w.configureShop(t, fsm.Application{SessionTimeout: 60_000})
	want(69*time.Second, 0, false)
	for _, c := range []struct {
		cookie, created string
		at              time.Duration
	}{
		{"JSESSIONID=early.w1", "", 20 * time.Second},
		{"JSESSIONID=expired.w1", "b", 50 * time.Second},
		{"JSESSIONID=b.w1", "", 50 * time.Second},
		{"JSESSIONID=c", "", 50 * time.Second},
		{"", "w1", 50 * time.Second},
		{"", "", 50 * time.Second},
	} {
		f := pathRequest("/shop", c.cookie)
		d := Decide(w.table, f)
		d.RecordSession(f, c.created, c.at)
		d.Context.Ended(c.at)
	}
	want(70*time.Second-1, 3, false)
	want(70*time.Second, 3, true)
	want(95*time.Second, 2, true)
}

func TestRoutelessSessionsNeedSeveralWorkersAndEndWithARoute(t *testing.T) {
	for _, c := range []struct {
		workers    string
		setCookies []string // one per response
		want       map[fsm.Path]string
	}{
		{"up down", []string{"SESSION=abc"}, map[fsm.Path]string{"/shop": "SESSION"}},
		{"up down", []string{"JSESSIONID=w1abc"}, map[fsm.Path]string{"/shop": "JSESSIONID"}},
		{"up down", []string{"SESSION=abc", "other=a.w1"}, map[fsm.Path]string{"/shop": "SESSION"}},
		{"up down", []string{"SESSION=abc", "JSESSIONID=a.w1"}, nil},
		{"up down", []string{"SESSION=", "SESSION=w1", "other=abc"}, nil},
		{"up", []string{"SESSION=abc"}, nil},
	} {
		w := workersInStates(t, fsm.Application{}, c.workers)
		d := Decide(w.table, pathRequest("/shop"))
		for _, value := range c.setCookies {
			d.NoteCookies([]string{value})
		}
		if got := w.table.RoutelessSessions(); !maps.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDrainOfAHostCountsOnlyTheSiteThatServesIt(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "*.blog.example", 100, "/a")
	w.begin("w1", "x.blog.example/a")
	for _, alias := range []string{"vip.blog.example", "x.blog.example"} {
		w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Context: "/a", Alias: alias, By: "ops"})
	}
	wantRequests := func(vip int) {
		t.Helper()
		got := map[string]int{}
		for _, d := range w.table.DrainingHosts(time.Minute) {
			got[d.Host] = d.Requests
		}
		if want := map[string]int{"vip.blog.example": vip, "x.blog.example": 1}; !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	wantRequests(1)
	w.start(t, 2, "vip.blog.example", 100, "/a")
	wantRequests(0)
}

func TestDrainOfAWorkersHostIsListedIfTheWorkerHasOthers(t *testing.T) {
	w := newFixture()
	for i := 1; i <= 3; i++ {
		route := w.start(t, i, "a.example", 100, "/a", "/b")
		w.begin(route, "a.example/a").Context.Ended(time.Second)
		w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: fsm.JVMRoute(route), Context: "/a", Alias: "a.example"})
	}
	w.apply(t, appCommand(fsm.OpEnable, "w1", "b.example", "/a"), leaveCommand("w3"),
		fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "w1", Context: "/b"})
	w.begin("w1", "b.example/a")
	want := []Draining{{Route: "w1", Path: "/a", Host: "a.example", Requests: 1, Idle: 59 * time.Second}}
	if got := w.table.DrainingHosts(time.Minute); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRoutelessSessionsEndWithACookieSetting(t *testing.T) {
	for _, app := range []fsm.Application{{SessionCookie: "ROUTEID"}, {RouteCookie: "SID"}} {
		w := workersInStates(t, fsm.Application{}, "up up")
		d := Decide(w.table, pathRequest("/shop"))
		d.NoteCookies([]string{"SESSION=abc"})
		w.configureShop(t, app)
		if got := w.table.RoutelessSessions(); len(got) > 0 {
			t.Errorf("%+v: got %v", app, got)
		}
	}
}
