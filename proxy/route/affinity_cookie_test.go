package route

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// staticFixture registers static workers with the affinity cookie ROUTEID. Each is given as "NAME
// BALANCER PATH,PATH".
func staticFixture(t *testing.T, configure func(*fsm.Settings), workers ...string) *fixture {
	w := newFixture()
	for i, text := range workers {
		words := strings.Fields(text)
		c := nodeConfig(9000 + i)
		c.Fixed, c.Cookie, c.Balancer = true, "ROUTEID", words[1]
		for _, cmd := range []fsm.Command{
			{Op: fsm.OpConfig, Route: fsm.JVMRoute(words[0]), Config: c},
			appCommand(fsm.OpEnable, words[0], "*", strings.Split(words[2], ",")...),
			statusCommand(words[0], 100),
		} {
			cmd.Origin = fsm.FromOperator
			w.apply(t, cmd)
		}
	}
	if configure != nil {
		s := fsm.DefaultSettings()
		configure(&s)
		if res := w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s}); res[0].Mess != "" {
			t.Fatal(res[0].Mess)
		}
	}
	return w
}

// visitWithJar routes a request with the cookies in jar, stores the affinity cookie and returns the
// decision.
func visitWithJar(t *testing.T, w *fixture, jar http.CookieJar, path string) Decision {
	t.Helper()
	u := &url.URL{Scheme: "http", Host: "shop.example", Path: path}
	var pairs []string
	for _, c := range jar.Cookies(u) {
		pairs = append(pairs, c.String())
	}
	f := pathRequest(path, strings.Join(pairs, "; "))
	w.table.Match(f, new(Matched))
	d := Decide(w.table, f)
	if d.Node == nil {
		t.Fatalf("%s with %q: %s", path, pairs, d.Why)
	}
	d.Begin()
	d.End()
	for line := range strings.Lines(string(d.AppendCookies(nil, f, Response{}))) {
		c, err := http.ParseSetCookie(strings.TrimSpace(line))
		if err != nil {
			t.Fatal(err)
		}
		jar.SetCookies(u, []*http.Cookie{c})
	}
	return d
}

// A client stays on one worker for all URLs of that worker, even if other applications use the same
// cookie name.
func TestAffinityCookieCoversAllContexts(t *testing.T) {
	rules := func(list ...fsm.Rule) func(*fsm.Settings) { return func(s *fsm.Settings) { s.Rules = list } }
	for name, c := range map[string]struct {
		world *fixture
		paths []string // one element per application: its paths, separated by spaces
	}{
		"two contexts":     {staticFixture(t, nil, "a1 x /ui,/api", "a2 x /ui,/api"), []string{"/ui/ /api/me"}},
		"two applications": {staticFixture(t, nil, "a1 x /ui,/api", "a2 x /ui,/api", "b1 x /shop,/cart", "b2 x /shop,/cart", "c1 x /c", "c2 x /c"), []string{"/ui /api", "/shop /cart", "/c"}},
		"two balancers":    {staticFixture(t, nil, "a1 x /ui,/api", "a2 x /ui,/api", "b1 y /", "b2 y /"), []string{"/ui /api", "/ /other"}},
		"published by rules": {staticFixture(t, rules(
			fsm.Rule{PathPrefix: "/ui", ReplacePrefix: "/", Action: "route", Balancer: "x"},
			fsm.Rule{PathPrefix: "/api", ReplacePrefix: "/v2", Action: "route", Balancer: "x"},
			fsm.Rule{PathPrefix: "/shop", ReplacePrefix: "/", Action: "route", Balancer: "y"},
		), "a1 x /", "a2 x /", "b1 y /", "b2 y /"), []string{"/ui /api", "/shop"}},
	} {
		used := map[string]bool{}
		for client := range 4 {
			jar, _ := cookiejar.New(nil)
			workers := map[int]string{}
			for range 3 {
				for i, paths := range c.paths {
					for path := range strings.FieldsSeq(paths) {
						d := visitWithJar(t, c.world, jar, path)
						if was, ok := workers[i]; (ok && (was != d.Node.Route || !d.Sticky)) || (!ok && d.Session+d.Wanted != "") {
							t.Errorf("%s: client %d was on %q, %s goes to %s with the route %q", name, client, was, path, d.Node.Route, d.Wanted)
						}
						workers[i], used[d.Node.Route] = d.Node.Route, true
					}
				}
			}
		}
		if len(used) != 2*len(c.paths) {
			t.Errorf("%s: only these workers got clients: %v", name, used)
		}
	}
}

// After a failover, all contexts follow, the client does not move back, and other applications are not affected.
func TestAffinityCookieFailover(t *testing.T) {
	w := staticFixture(t, nil, "a1 x /ui,/api", "a2 x /ui,/api", "b1 x /shop,/cart", "b2 x /shop,/cart")
	jar, _ := cookiejar.New(nil)
	first, shop := visitWithJar(t, w, jar, "/ui").Node.Route, visitWithJar(t, w, jar, "/shop").Node.Route
	w.apply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(first)})
	second := visitWithJar(t, w, jar, "/ui").Node.Route
	w.apply(t, fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(first)})
	for path, want := range map[string]string{"/ui": second, "/api": second, "/cart": shop} {
		if got := visitWithJar(t, w, jar, path).Node.Route; got != want || got == first {
			t.Errorf("%s goes to %s, want %s", path, got, want)
		}
	}
}

// A client that has failed over does not move back when its former worker deploys the application again.
func TestAffinityCookieFailoverDuringDeployment(t *testing.T) {
	undeploy := func(paths ...string) fsm.Command { return appCommand(fsm.OpRemove, "w1", "localhost", paths...) }
	stop := fsm.Command{Op: fsm.OpStop, Origin: fsm.FromWorker, Route: "w1", Whole: true}
	remove := fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true}
	register := fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: nodeConfig(8001)}
	for name, c := range map[string]struct {
		leave    []fsm.Command
		restarts bool // the replica starts from a snapshot after the removal
	}{
		"redeployment":              {leave: []fsm.Command{undeploy("/shop")}},
		"restart":                   {leave: []fsm.Command{stop, remove, register}},
		"restart, on a new replica": {leave: []fsm.Command{undeploy("/shop", "/own")}, restarts: true},
	} {
		w, s := newFixture(), fsm.DefaultSettings()
		s.Applications = []fsm.Application{{Context: "/shop", SessionCookie: "ROUTEID"}, {Context: "/own", SessionCookie: "ROUTEID"}}
		w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
		w.start(t, 1, "localhost", 100, "/shop", "/own")
		jar, _ := cookiejar.New(nil)
		visitWithJar(t, w, jar, "/shop")
		w.start(t, 2, "localhost", 100, "/shop", "/other")
		w.start(t, 3, "localhost", 100, "/own")
		if w.apply(t, c.leave...); c.restarts {
			w = w.fromSnapshot(t)
		}
		visitWithJar(t, w, jar, "/shop")
		w.apply(t, appCommand(fsm.OpEnable, "w1", "localhost", "/shop", "/own"), statusCommand("w1", 100))
		for path, want := range map[string]string{"/shop": "w2", "/own": "w1"} {
			if d := visitWithJar(t, w, jar, path); d.Node.Route != want || !d.Sticky {
				t.Errorf("%s: %s goes to %s (sticky: %v), want %s", name, path, d.Node.Route, d.Sticky, want)
			}
		}
	}
}

func TestAffinityCookieValue(t *testing.T) {
	workers := []string{"a1 x /ui,/api", "b1 x /shop,/cart", "c1 x /c"}
	var others []string
	for i := range 2 * maxAffinityEntries {
		workers = append(workers, fmt.Sprintf("o%d x /o%d", i, i))
		others = append(others, fmt.Sprintf(".o%d", i))
	}
	w := staticFixture(t, nil, workers...)
	for _, c := range []struct{ path, cookie, want string }{
		{"/ui", "", "ROUTEID=.a1; Path=/; HttpOnly"},
		{"/c", "", "ROUTEID=.c1; Path=/c; HttpOnly"},
		{"/ui", "ROUTEID=.b1", "ROUTEID=.b1|.a1; Path=/; HttpOnly"},
		{"/ui", "ROUTEID=.b1|.a1", ""},
		{"/ui", "ROUTEID=.removed; ROUTEID=.a1", ""},
		{"/ui", "ROUTEID=.removed|.b1|.<x>", "ROUTEID=.b1|.a1; Path=/; HttpOnly"},
		{"/ui", "ROUTEID=|.|.", "ROUTEID_ALT=.a1; Path=/; HttpOnly"}, // not a value of quorate's
		{"/ui", "ROUTEID=.|.|.", "ROUTEID=.a1; Path=/; HttpOnly"},
		{"/ui", "ROUTEID=" + strings.Repeat(".b1|", 100) + ".b1", "ROUTEID=.b1|.a1; Path=/; HttpOnly"},
		{"/ui", "ROUTEID=" + strings.Join(others, "|"), "ROUTEID=" + strings.Join(others[1:maxAffinityEntries], "|") + "|.a1; Path=/; HttpOnly"},
	} {
		f, got := pathRequest(c.path, c.cookie), make([]byte, 0, 256)
		n := testing.AllocsPerRun(100, func() {
			d := Decide(w.table, f)
			got = d.AppendCookies(got[:0], f, Response{})
		})
		if first, _, _ := strings.Cut(string(got), "\n"); first != c.want || n != 0 {
			t.Errorf("%s with %q sets %q with %v allocations, want %q", c.path, c.cookie, got, n, c.want)
		}
	}
}

func TestAffinityCookieAttributes(t *testing.T) {
	yes, no := true, false
	for _, c := range []struct {
		name, sameSite string
		secure         *bool
		https          bool
		want           string
	}{
		{"ROUTEID", "", nil, true, "/ui; Secure; HttpOnly; SameSite=None"},
		{"ROUTEID", "", nil, false, "/ui; HttpOnly"},
		{"ROUTEID", "", &no, true, "/ui; HttpOnly"},
		{"ROUTEID", "lax", nil, true, "/ui; Secure; HttpOnly; SameSite=Lax"},
		{"ROUTEID", "lax", nil, false, "/ui; HttpOnly; SameSite=Lax"},
		{"ROUTEID", "strict", &no, true, "/ui; HttpOnly; SameSite=Strict"},
		{"ROUTEID", "none", nil, true, "/ui; Secure; HttpOnly; SameSite=None"},
		{"ROUTEID", "none", nil, false, "/ui; HttpOnly"},
		{"ROUTEID", "none", &yes, false, "/ui; Secure; HttpOnly; SameSite=None"},
		{"__Secure-ROUTE", "", nil, false, "/ui; Secure; HttpOnly; SameSite=None"},
		{"__Host-ROUTE", "", &no, true, "/; Secure; HttpOnly; SameSite=None"},
	} {
		w := staticFixture(t, func(s *fsm.Settings) { s.Affinity.SameSite, s.Affinity.Secure = c.sameSite, c.secure }, "a1 x /ui")
		renamed := w.state.Node("a1").Config
		renamed.Cookie = c.name
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromOperator, Route: "a1", Config: &renamed, Aliases: []string{"*"}, Contexts: []fsm.Path{"/ui"}},
			fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromOperator, Route: "a1", Whole: true},
			fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromOperator, Route: "a1", Load: 100})
		f := pathRequest("/ui")
		f.HTTPS = c.https
		d := Decide(w.table, f)
		if got, want := string(d.AppendCookies(nil, f, Response{})), c.name+"=.a1; Path="+c.want+"\n"; got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
}

// With the default settings, a session route that matches no worker's name is treated as a ranked
// list of worker names.
func TestRankedSessionIDByDefault(t *testing.T) {
	w := newFixture()
	for i := range 4 {
		w.start(t, i+1, "localhost", 100, "/app")
	}
	w.apply(t, statusCommand("w4", -1))
	for routes, want := range map[string]string{"w2.w1": "w2", "w3.w2.w1": "w3", "w4.w1": "w1", "removed.w3": "w3"} {
		for id := range 20 {
			if d := Decide(w.table, pathRequest("/app", "JSESSIONID="+strconv.Itoa(id)+"."+routes)); d.Node.Route != want {
				t.Fatalf("session %d.%s goes to %s, want %s", id, routes, d.Node.Route, want)
			}
		}
	}
}

// A session that has only the affinity cookie fails over to a single worker, even if the browser
// sends several requests before it receives the new cookie. The clients of the failed worker are
// spread over the other workers.
func TestAffinityCookieFailoverIsConsistent(t *testing.T) {
	w := newFixture()
	for _, name := range []string{"f1", "f2", "f3"} {
		w.applyLine(t, new(strings.Builder), []string{"UP", name, "/api", "fixed=yes", "cookie=ROUTEID"})
	}
	w.applyLine(t, new(strings.Builder), []string{"HOLD", "f1"})
	took := map[string]int{}
	for user := range 300 {
		f := pathRequest("/api", "ROUTEID=.f1")
		f.Client = netip.AddrFrom4([4]byte{10, 0, byte(user / 250), byte(user % 250)})
		first := Decide(w.table, f)
		first.Begin()
		second := Decide(w.table, f)
		if first.Node != second.Node {
			t.Fatalf("user %d gets to %s and %s", user, first.Node.Route, second.Node.Route)
		}
		took[first.Node.Route]++
	}
	if took["f2"] < 100 || took["f3"] < 100 {
		t.Errorf("the users of f1 are at %v", took)
	}
	one, other := pathRequest("/api", "ROUTEID=.f1; SID=1"), pathRequest("/api", "ROUTEID=.f1; SID=4")
	if a, b := Decide(w.table, one), Decide(w.table, other); a.Node == b.Node {
		t.Errorf("users behind one address all get to %s", a.Node.Route)
	}
}

func TestApplicationCookieAppliesToRegisteredWorkers(t *testing.T) {
	w := newFixture()
	for i := 1; i <= 3; i++ {
		w.start(t, i, "localhost", 100, "/shop", "/plain")
	}
	configure := func(cookie string) {
		s := fsm.DefaultSettings()
		s.Applications = []fsm.Application{{Context: "/shop", SessionCookie: cookie}}
		w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
	}
	workersOf := func(jar http.CookieJar, path string) map[string]bool {
		seen := map[string]bool{}
		for range 6 {
			seen[visitWithJar(t, w, jar, path).Node.Route] = true
		}
		return seen
	}
	jar, _ := cookiejar.New(nil)
	for _, cookie := range []string{"ROUTEID", "OTHER"} {
		configure(cookie)
		if shop, plain := workersOf(jar, "/shop"), workersOf(jar, "/plain"); len(shop) != 1 || len(plain) != 3 {
			t.Errorf("%s: /shop reached %v, and /plain %v", cookie, shop, plain)
		}
	}

	// A session that started before the setting stays on its worker, and receives the cookie.
	f := pathRequest("/shop", "JSESSIONID=8F3A.w2")
	if d := Decide(w.table, f); d.Node.Route != "w2" || !strings.HasPrefix(string(d.AppendCookies(nil, f, Response{})), "OTHER=.w2;") {
		t.Errorf("a session of w2 reached %s, with the cookie %q", d.Node.Route, d.AppendCookies(nil, f, Response{}))
	}
	if n := testing.AllocsPerRun(10, func() { Decide(w.table, f) }); n != 0 {
		t.Errorf("%v allocations", n)
	}

	first := visitWithJar(t, w, jar, "/shop").Node.Route
	w.apply(t, appCommand(fsm.OpStop, first, "localhost", "/shop"))
	second := visitWithJar(t, w, jar, "/shop").Node.Route
	w.apply(t, appCommand(fsm.OpEnable, first, "localhost", "/shop"))
	if got := workersOf(jar, "/shop"); second == first || len(got) != 1 || !got[second] {
		t.Errorf("after a failover from %s to %s: %v", first, second, got)
	}
	if configure(""); len(workersOf(jar, "/shop")) != 3 {
		t.Error("the cookie outlasts its setting")
	}
}

// WildFly's affinity-cookie contains a route or a ranked list, and no session ID.
func TestCookieValueCanBeARoute(t *testing.T) {
	w := newFixture()
	for i := 1; i <= 4; i++ {
		w.start(t, i, "localhost", 100, "/shop")
	}
	s := fsm.DefaultSettings()
	s.Affinity.Cookie = "SRV"
	w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s}, appCommand(fsm.OpStop, "w4", "localhost", "/shop"))
	for value, want := range map[string]string{"w2": "w2", "w3.w2": "w3", "w4.w2": "w2", "8F3A.w3": "w3", "8F3A": ""} {
		if d := Decide(w.table, pathRequest("/shop", "SRV="+value)); d.Sticky != (want != "") || (d.Sticky && d.Node.Route != want) {
			t.Errorf("SRV=%s reached %s, sticky %v", value, d.Node.Route, d.Sticky)
		}
	}
	reached := map[string]bool{}
	for i := range 50 {
		reached[Decide(w.table, pathRequest("/shop", "SRV=w4; JSESSIONID="+strconv.Itoa(i))).Node.Route] = true
	}
	if len(reached) != 3 {
		t.Errorf("the sessions of w4 failed over only to %v", reached)
	}
}

func TestRoutelessSessionsAreNoticed(t *testing.T) {
	for cookies, want := range map[string]string{
		"JSESSIONID=8F3A; Path=/": "JSESSIONID", "theme=dark|SESSION=ZmE0": "SESSION", "JSESSIONID=node0abc.node0": "JSESSIONID",
		"JSESSIONID=8F3A.w1": "", "SESSION=ZmE0|JSESSIONID=8F3A.w1": "", "JSESSIONID=; Max-Age=0": "", "theme=dark": "",
	} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/shop")
		w.start(t, 2, "localhost", 100, "/shop")
		d := Decide(w.table, pathRequest("/shop"))
		if d.NoteCookies(strings.Split(strings.ReplaceAll(cookies, "w1", d.Node.Route), "|")); w.table.RoutelessSessions()["/shop"] != want {
			t.Errorf("%s: %v, want %q", cookies, w.table.RoutelessSessions(), want)
		}
	}
}

func TestAffinityCookieKeepsOnlyTheEntriesOfOtherBalancers(t *testing.T) {
	w := staticFixture(t, func(s *fsm.Settings) { s.Rules = []fsm.Rule{{Action: "route", Balancer: "blue"}} },
		"b1 blue /shop", "b2 blue /shop", "g1 green /shop")
	f := pathRequest("/shop", "ROUTEID=.g1|.b1")
	f.Avoid(w.table.Node("b1"))
	w.table.Match(f, new(Matched))
	d := Decide(w.table, f)
	if got := string(d.AppendCookies(nil, f, Response{})); !strings.HasPrefix(got, "ROUTEID=.g1|.b2;") {
		t.Errorf("got %q", got)
	}
}

func TestFailoverToALaterEntryDropsThatOfTheRemovedWorker(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/shop", SessionCookie: "ROUTEID"}}
	})
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.start(t, 3, "localhost", 100, "/other")
	for removed, want := range map[string]string{"w2": "ROUTEID=.w1; Path=/shop; HttpOnly\n", "w3": ""} {
		w.apply(t, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: fsm.JVMRoute(removed), Whole: true})
		f := pathRequest("/shop", "ROUTEID=."+removed+"|.w1")
		d := Decide(w.table, f)
		if got := string(d.AppendCookies(nil, f, Response{})); got != want {
			t.Errorf("after the removal of %s: got %q, want %q", removed, got, want)
		}
	}
}
