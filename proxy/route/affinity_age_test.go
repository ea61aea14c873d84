package route

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

const testSessionTimeout = 30 * time.Minute

func timedApplication(path string, timeout time.Duration) fsm.Application {
	return fsm.Application{Context: path, SessionCookie: "ROUTEID", SessionTimeout: timeout.Milliseconds()}
}

func (w *fixture) setApplications(t fataler, list ...fsm.Application) {
	s := fsm.DefaultSettings()
	s.Applications = list
	w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
}

func (w *fixture) drainWorker(t fataler, route fsm.JVMRoute) {
	w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: route})
}

// twoTimedWorkers returns a fixture in which w1 and w2 have /shop, with an affinity cookie and a timeout.
func twoTimedWorkers(t fataler) *fixture {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.setApplications(t, timedApplication("/shop", testSessionTimeout))
	return w
}

// usedAgo returns the cookie that says when the client last used a worker.
func usedAgo(route string, age time.Duration) string {
	return string(appendLastUseName(nil, "ROUTEID", route)) + "=" + strconv.FormatInt(time.Now().Add(-age).UnixMilli(), 10)
}

func TestOldAffinityCookieIsIgnoredWhereNoSessionsStart(t *testing.T) {
	drained := twoTimedWorkers(t)
	drained.drainWorker(t, "w1")
	withheld := startRollout(t, 1)
	withheld.setApplications(t, timedApplication("/shop", testSessionTimeout))
	old := usedAgo("w1", time.Hour)
	for name, c := range map[string]struct {
		world         *fixture
		cookies, want string
	}{
		"drained":                  {drained, old, "w2"},
		"withheld by a rollout":    {withheld, old, "w2"},
		"session ID with a route":  {drained, old + "; JSESSIONID=8F.w1", "w2"},
		"enabled":                  {twoTimedWorkers(t), old, "w1"},
		"within the timeout":       {drained, usedAgo("w1", testSessionTimeout), "w1"},
		"clock behind":             {drained, usedAgo("w1", testSessionTimeout+90*time.Second), "w1"},
		"clock ahead":              {drained, usedAgo("w1", -time.Hour), "w1"},
		"cookie of 0.4.0":          {drained, "", "w1"},
		"time of another worker":   {drained, usedAgo("w2", time.Hour), "w1"},
		"an old and a recent time": {drained, old + "; " + usedAgo("w1", 0), "w1"},
		"invalid time":             {drained, old + "x", "w1"},
	} {
		f, set := pathRequest("/shop", "ROUTEID=.w1; "+c.cookies), make([]byte, 0, 512)
		var d Decision
		allocations := testing.AllocsPerRun(10, func() {
			d.Decide(c.world.table, f)
			set = d.AppendCookies(set[:0], f, Response{})
		})
		if d.Node.Route != c.want || d.Changed || allocations != 0 {
			t.Errorf("%s: reached %s (failover: %v) with %v allocations, want %s", name, d.Node.Route, d.Changed, allocations, c.want)
		}
		explained := false
		for _, s := range Explain(c.world.table, f).Steps {
			explained = explained || strings.Contains(s.Detail, "ROUTEID is ignored")
		}
		if explained != (c.want == "w2") {
			t.Errorf("%s: the explanation mentions the age: %v", name, explained)
		}
	}
}

// A browser keeps the cookies of its responses.
type browser struct {
	jar      http.CookieJar
	received int // number of Set-Cookie values
}

var shopURL = &url.URL{Scheme: "http", Host: "shop.example", Path: "/shop"}

func newBrowser() *browser {
	jar, _ := cookiejar.New(nil)
	jar.SetCookies(shopURL, []*http.Cookie{{Name: "ROUTEID", Value: ".w1", Path: "/"}})
	return &browser{jar: jar}
}

func (b *browser) wantWorker(t *testing.T, w *fixture, path string, want string) {
	t.Helper()
	var pairs []string
	for _, c := range b.jar.Cookies(shopURL) {
		pairs = append(pairs, c.String())
	}
	f := pathRequest(path, strings.Join(pairs, "; "))
	d := Decide(w.table, f)
	if d.Node.Route != want {
		t.Fatalf("%s with %q reached %s, want %s", path, pairs, d.Node.Route, want)
	}
	for line := range strings.Lines(string(d.AppendCookies(nil, f, Response{}))) {
		c, err := http.ParseSetCookie(strings.TrimSpace(line))
		if err != nil {
			t.Fatalf("sets %q: %v", line, err)
		}
		b.jar.SetCookies(shopURL, []*http.Cookie{c})
		b.received++
	}
}

func TestActiveSessionOutlastsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, b := twoTimedWorkers(t), newBrowser()
		w.drainWorker(t, "w1")
		for range 3600 {
			b.wantWorker(t, w, "/shop", "w1")
			time.Sleep(time.Second)
		}
		if b.received != 60 {
			t.Errorf("%d renewals in an hour", b.received)
		}
		for range 5 {
			time.Sleep(testSessionTimeout - time.Second)
			b.wantWorker(t, w, "/shop", "w1")
		}
		time.Sleep(testSessionTimeout + 3*time.Minute)
		b.wantWorker(t, w, "/shop", "w2")
		if got := b.jar.Cookies(shopURL); strings.Count(strings.Join(cookieNames(got), " "), lastUsePrefix) != 1 {
			t.Errorf("the browser keeps %v", got)
		}
	})
}

func cookieNames(cookies []*http.Cookie) (names []string) {
	for _, c := range cookies {
		names = append(names, c.Name)
	}
	return names
}

func TestOtherApplicationsOfTheWorkerKeepItsCookieAlive(t *testing.T) {
	for timeout, want := range map[time.Duration]string{0: "w1", 2 * time.Hour: "w1", time.Minute: "w2"} {
		synctest.Test(t, func(t *testing.T) {
			w, b := newFixture(), newBrowser()
			w.start(t, 1, "localhost", 100, "/shop", "/api", "/manager")
			w.start(t, 2, "localhost", 100, "/shop", "/api")
			w.setApplications(t, timedApplication("/shop", testSessionTimeout), timedApplication("/api", timeout))
			w.drainWorker(t, "w1")
			for _, path := range []string{"/shop", "/api", "/api", "/shop"} {
				b.wantWorker(t, w, path, "w1")
				time.Sleep(20 * time.Minute)
			}
			time.Sleep(time.Hour)
			b.wantWorker(t, w, "/shop", want)
		})
	}
}

func TestTimeOfLastUseDoesNotOutlastItsSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, b := twoTimedWorkers(t), newBrowser()
		w.drainWorker(t, "w1")
		b.wantWorker(t, w, "/shop", "w1")
		w.setApplications(t, timedApplication("/shop", 0))
		time.Sleep(time.Hour)
		b.wantWorker(t, w, "/shop", "w1")
		w.setApplications(t, timedApplication("/shop", testSessionTimeout))
		b.wantWorker(t, w, "/shop", "w1")
	})
}

func FuzzLastUse(f *testing.F) {
	for _, value := range []string{"1767225600000", "", "0", "-1", "1e9", "99999999999999999999", `"1"; a=b`} {
		f.Add(value)
	}
	w := twoTimedWorkers(f)
	name := string(appendLastUseName(nil, "ROUTEID", "w1"))
	f.Fuzz(func(t *testing.T, value string) {
		request := pathRequest("/shop", "ROUTEID=.w1; "+name+"="+value)
		at, found := request.lastUse("ROUTEID", "w1")
		if found && !strings.Contains(value, strconv.FormatInt(at.UnixMilli(), 10)) {
			t.Errorf("read %d", at.UnixMilli())
		}
		d := Decide(w.table, request)
		if set := d.AppendCookies(nil, request, Response{}); d.Node.Route != "w1" {
			t.Errorf("reached %s, and sets %q", d.Node.Route, set)
		}
	})
}

func TestFailedResponseRenewsASessionButStartsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := twoTimedWorkers(t)
		for cookie, want := range map[string]string{"": "", "ROUTEID=.w1": usedAgo("w1", 0)} {
			f := pathRequest("/shop", cookie)
			d := Decide(w.table, f)
			set := d.AppendCookies(nil, f, Response{Failed: true})
			if got, _, _ := strings.Cut(string(set), ";"); got != want {
				t.Errorf("%q: got %q, want %q", cookie, set, want)
			}
		}
	})
}

func TestExpiredSessionDoesNotReplaceAnEarlierID(t *testing.T) {
	w := twoTimedWorkers(t)
	w.drainWorker(t, "w1")
	if got := w.outcome("/shop", "JSESSIONID=a.gone; JSESSIONID=b.w1; "+usedAgo("w1", time.Hour)); got != "w2" {
		t.Errorf("got %s, want w2", got)
	}
}

func TestLastUseIsTheLatestValidTime(t *testing.T) {
	name := string(appendLastUseName(nil, "ROUTEID", "w1"))
	for second, want := range map[string]int64{"4": 5, "6": 6, "+6": 5, "1000000000000000": 5} {
		at, found := pathRequest("/", name+"=5; "+name+"="+second).lastUse("ROUTEID", "w1")
		if !found || at.UnixMilli() != want {
			t.Errorf("%s: got %d, want %d", second, at.UnixMilli(), want)
		}
	}
}

func TestTimeOfLastUseIsDeletedWithItsEntry(t *testing.T) {
	w := newFixture()
	for i, path := range []string{"/shop", "/shop", "/wiki", "/blog"} {
		w.start(t, i+1, "localhost", 100, path)
	}
	w.configureShop(t, fsm.Application{SessionCookie: "ROUTEID"})
	w.apply(t, leaveCommand("w4"))
	for route, want := range map[string]bool{"w1": false, "w2": true, "w3": false, "w4": true, "gone": true} {
		name := string(appendLastUseName(nil, "ROUTEID", route))
		f := pathRequest("/shop", "ROUTEID=.w1|."+route, name+"=5")
		d := Decide(w.table, f)
		if got := string(d.appendReplacedLastUses(nil, f, &cookieForm{})); strings.HasPrefix(got, name+"=; Max-Age=0; Path=/") != want {
			t.Errorf("%s: got %q", route, got)
		}
	}
}

func TestFailedResponseKeepsTheVersionCookie(t *testing.T) {
	f := pathRequest("/shop")
	d := Decide(startRollout(t, 1).table, f)
	want := string(d.AppendCookies(nil, f, Response{}))
	if got := string(d.AppendCookies(nil, f, Response{Failed: true})); got != want || got == "" {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A cache that removes cookies from requests for static files must be able to store them during a rollout.
func TestRequestThatMayHideItsCookiesGetsNoVersionCookie(t *testing.T) {
	f := pathRequest("/shop")
	d := Decide(startRollout(t, 1).table, f)
	if got := d.AppendCookies(nil, f, Response{MayHideCookies: true}); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}
