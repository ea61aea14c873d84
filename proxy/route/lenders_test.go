package route

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

// lendersOf lists the other lenders for a request with the cookies, in order.
func (w *fixture) lendersOf(cookies ...string) string {
	f := pathRequest("/shop/app.js", cookies...)
	f.Now = time.Now().UnixNano()
	d := Decide(w.table, f)
	lenders := w.table.LendersFor(f, &d)
	var names []string
	for _, n := range lenders.InOrder() {
		if n != d.Node && lenders.DecideFor(n).ToLender {
			names = append(names, n.Route)
		}
	}
	return strings.Join(names, " ")
}

// visitShop sends many requests with the cookies, so that every worker that can get one does.
func (w *fixture) visitShop(cookies ...string) {
	for range 500 {
		f := pathRequest("/shop", cookies...)
		f.Now = time.Now().UnixNano()
		d := Decide(w.table, f)
		d.Begin()
		d.NoteVisitor(f)
		d.End()
	}
}

func (w *fixture) redeployShop(t *testing.T, route string) {
	synctest.Sleep(time.Second)
	w.apply(t, appCommand(fsm.OpStop, route, "localhost", "/shop"))
	w.apply(t, appCommand(fsm.OpEnable, route, "localhost", "/shop"))
}

func startShops(t *testing.T, count int) *fixture {
	w := newFixture()
	for i := range count {
		w.start(t, i+1, "localhost", 100, "/shop")
	}
	return w
}

func TestLendersAreOrderedFromBothEndsOfTheirStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 5)
		w.redeployShop(t, "w3")
		w.redeployShop(t, "w2")
		if got, want := w.lendersOf("JSESSIONID=a.w5"), "w2 w1 w3 w4"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}

		// A replica that has just started knows the order of the registrations.
		w.table = Compile(w.state, Options{})
		if got, want := w.lendersOf("JSESSIONID=a.w5"), "w1 w4 w2 w3"; got != want {
			t.Errorf("after a restart, got %q, want %q", got, want)
		}
	})
}

func TestOnlyHealthyWorkersWithAPublicVersionLend(t *testing.T) {
	order := func(t *testing.T, w *fixture, op fsm.Op) {
		w.apply(t, fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: "w2"})
	}
	drainAfterVisits := func(t *testing.T, w *fixture) {
		w.visitShop()
		order(t, w, fsm.OpDrain)
	}
	for name, c := range map[string]struct {
		change func(*testing.T, *fixture)
		want   string
	}{
		"enabled":              {func(*testing.T, *fixture) {}, "w2"},
		"drained after visits": {drainAfterVisits, "w2"},
		"drained before any":   {func(t *testing.T, w *fixture) { order(t, w, fsm.OpDrain) }, ""},
		"drained after requests of sessions": {func(t *testing.T, w *fixture) {
			w.visitShop("JSESSIONID=a.w2")
			order(t, w, fsm.OpDrain)
		}, ""},
		"drained an hour ago": {func(t *testing.T, w *fixture) {
			drainAfterVisits(t, w)
			synctest.Sleep(time.Hour)
		}, ""},
		"drained and redeployed": {func(t *testing.T, w *fixture) {
			drainAfterVisits(t, w)
			w.redeployShop(t, "w2")
		}, ""},
		"drained and restarted without a message": {func(t *testing.T, w *fixture) {
			drainAfterVisits(t, w)
			w.table.Node("w2").RespondsSince.Store(new(time.Now().Add(time.Second)))
		}, ""},
		"drained and deployed in parallel": {func(t *testing.T, w *fixture) {
			drainAfterVisits(t, w)
			w.table.NoteStart(appCommand(fsm.OpEnable, "w2", "localhost", "/shop"))
		}, ""},
		"drained, while another application starts": {func(t *testing.T, w *fixture) {
			drainAfterVisits(t, w)
			w.table.NoteStart(appCommand(fsm.OpEnable, "w2", "localhost", "/blog"))
		}, "w2"},
		"enabled and deployed in parallel": {func(_ *testing.T, w *fixture) { w.table.NoteStart(fsm.Command{Route: "w2"}) }, "w2"},
		"held": {func(t *testing.T, w *fixture) {
			w.visitShop()
			order(t, w, fsm.OpHold)
		}, ""},
		"standby":     {func(t *testing.T, w *fixture) { w.apply(t, statusCommand("w2", 0)) }, ""},
		"unreachable": {func(_ *testing.T, w *fixture) { w.table.Node("w2").Doubt("refused", false) }, ""},
		"silent":      {func(_ *testing.T, w *fixture) { w.table.Node("w2").NoteSilence(time.Now()) }, ""},
		"failing": {func(_ *testing.T, w *fixture) {
			Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w2")).Context.SetHealth(&Health{State: HealthEjected})
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startShops(t, 2)
				c.change(t, w)
				if got := w.lendersOf("JSESSIONID=a.w1"); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestLendersBelongToTheSiteAndTheBalancer(t *testing.T) {
	w := newFixture()
	w.startIn(t, "older", "first", "a.example", "/shop")
	w.startIn(t, "own", "second", "a.example", "/shop")
	w.startIn(t, "peer", "second", "a.example", "/shop")
	w.startIn(t, "site", "second", "b.example", "/shop")
	w.startIn(t, "root", "second", "a.example", "/")
	w.startIn(t, "newer", "third", "a.example", "/shop")
	f := NewFacts("a.example", pathRequest("/shop/app.js").Path, []string{"JSESSIONID=a.own"})
	d := Decide(w.table, &f)
	lenders := w.table.LendersFor(&f, &d)
	for _, n := range w.table.Nodes() {
		if got, want := lenders.DecideFor(n).Node != nil, n.Route == "own" || n.Route == "peer"; got != want {
			t.Errorf("%s lends: %t, want %t", n.Route, got, want)
		}
	}
}

func TestVersionOfARolloutLendsOnlyOnceItIsReleased(t *testing.T) {
	const old = "JSESSIONID=a.w2"
	want := func(w *fixture, when, want string, cookies ...string) {
		t.Helper()
		if got := w.lendersOf(cookies...); got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	w := startRollout(t, 1)
	w.visitShop("beta=1")
	want(w, "for a tester", "", "beta=1")
	w.act(t, fsm.RolloutRollBack)
	want(w, "rolled back with only testers", "", old)

	w = startRollout(t, 1)
	Decide(w.table, pathRequest("/shop", "beta=1")).Context.files.lastVisitor.Store(time.Now().UnixNano())
	want(w, "at 0%, with a visitor from before the rollout", "", old)

	w = startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	want(w, "at 5%", "w1", old)
	w.visitShop()
	w.act(t, fsm.RolloutRollBack)
	want(w, "rolled back from 5%", "w1", old)
}

// searchFromW1 returns the decision for a request of a session on w1, and its lenders.
func (w *fixture) searchFromW1() (*Decision, *Lenders) {
	f := pathRequest("/shop/app.js", "JSESSIONID=a.w1")
	f.Now = time.Now().UnixNano()
	d := Decide(w.table, f)
	return &d, new(w.table.LendersFor(f, &d))
}

func TestFruitlessSearchesRestrictLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 2)
		searchInVain := func(kind FileKind, count int) {
			d, _ := w.searchFromW1()
			for range count {
				d.Context.NoteFruitlessSearch(kind, time.Now().UnixNano())
			}
		}
		want := func(when string, kind FileKind, want int) {
			t.Helper()
			_, lenders := w.searchFromW1()
			if got := lenders.Allowed(kind); got != want {
				t.Errorf("%s: %d lenders for kind %d, want %d", when, got, kind, want)
			}
		}
		w.redeployShop(t, "w2")
		searchInVain(Image, maxFruitless)
		want("after missing images", Image, 0)
		want("after missing images", Script, MaxLenders)
		searchInVain(Font, maxFruitless)
		want("after missing fonts", Script, maxLendersAfterMany)
		synctest.Sleep(SearchPeriod)
		want("in the next period", Image, MaxLenders)

		synctest.Sleep(time.Hour)
		want("without a deployment", Script, MaxLenders)
		searchInVain(Script, 1)
		want("without a deployment, after a missing script", Script, 0)
		_, lenders := w.searchFromW1()
		lenders.NoteLoan(Image, new(lenders.DecideFor(w.table.Node("w2"))))
		want("after a loan", Script, MaxLenders)
	})
}

func TestRolloutExcusesNoMissingFile(t *testing.T) {
	for want, w := range map[bool]*fixture{true: startShops(t, 2), false: startRollout(t, 1)} {
		d := Decide(w.table, pathRequest("/shop/app.js"))
		if got := d.ExcusesMissingFile(Script); got != want {
			t.Errorf("got %t, want %t", got, want)
		}
	}
}

func TestFileKindOf(t *testing.T) {
	for path, want := range map[string]FileKind{
		"/app.1.js": Script, "/a.wasm": Script, "/a.css": StyleSheet, "/a.woff2": Font, "/a.svg": Image,
		"/": NoFile, "/js": NoFile, "/a.json": NoFile, "/a.js/": NoFile, "/a.js.map": NoFile,
	} {
		if got := FileKindOf(path); got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}
