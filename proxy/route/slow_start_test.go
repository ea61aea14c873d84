package route

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

// configureShop sets the application settings of /shop.
func (w *fixture) configureShop(t *testing.T, app fsm.Application) {
	t.Helper()
	settings := *w.state.Settings()
	app.Context = "/shop"
	settings.Applications = []fsm.Application{app}
	if r := w.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}); r[0].Code != fsm.OK {
		t.Fatalf("settings: %+v", r[0])
	}
}

// advance moves the clock of a synctest bubble and the leader time forward.
func (w *fixture) advance(d time.Duration) {
	time.Sleep(d)
	w.now = time.Now().UnixMilli()
}

// checkShare checks the share of w2 in sequential requests for path.
func checkShare(t *testing.T, table *Table, path string, want float64) {
	t.Helper()
	const requests = 2000
	var count float64
	for range requests {
		d := Decide(table, pathRequest(path))
		d.Begin()
		d.End()
		if d.Node.Route == "w2" {
			count++
		}
	}
	if math.Abs(count-want*requests) > 5 {
		t.Errorf("w2 received %v of %d requests for %s, want %.0f", count, requests, path, want*requests)
	}
}

func TestSlowStartRampsUp(t *testing.T) {
	for _, load := range []int{1, 100} {
		for _, leastRequests := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				w := newFixture()
				w.advance(0)
				w.start(t, 1, "localhost", load, "/shop", "/other")
				w.configureShop(t, fsm.Application{SlowStart: 40_000, LeastRequests: leastRequests})
				w.start(t, 2, "localhost,default-host", load, "/shop", "/other")
				checkShare(t, w.table, "/shop", 0.01/1.01)
				checkShare(t, w.table, "/other", 0.5)
				if !Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w2")).Sticky {
					t.Error("a sticky session moved")
				}

				w.advance(10 * time.Second)
				w.apply(t, statusCommand("w2", 50), statusCommand("w2", load), appCommand(fsm.OpEnable, "w2", "localhost,default-host", "/shop"))
				checkShare(t, w.table, "/shop", 0.25/1.25)
				checkShare(t, w.fromSnapshot(t).table, "/shop", 0.25/1.25)
				x := Explain(w.table, pathRequest("/shop"))
				if why := x.Candidates(w.now)[1].Why; !strings.HasSuffix(why, "slow start at 25%") {
					t.Errorf("why: %q", why)
				}
				if got := fmt.Sprint(w.table.SlowStart("w2", w.now)); got != "map[/shop:25]" {
					t.Errorf("SlowStart = %s", got)
				}

				w.advance(10 * time.Second)
				w.apply(t, fsm.SetWeight("w2", 50))
				checkShare(t, w.table, "/shop", 0.25/1.25)

				w.advance(20 * time.Second)
				checkShare(t, w.table, "/shop", 0.5/1.5)
				checkShare(t, w.fromSnapshot(t).table, "/shop", 0.5/1.5)
			})
		}
	}
}

func TestSlowStartTriggers(t *testing.T) {
	operator := func(op fsm.Op) fsm.Command { return fsm.Command{Op: op, Origin: fsm.FromOperator, Route: "w2"} }
	for name, trigger := range map[string]func(*testing.T, *fixture){
		"restart": func(t *testing.T, w *fixture) {
			w.apply(t, operator(fsm.OpDrop))
			w.start(t, 2, "localhost", 100, "/shop")
		},
		"redeployment": func(t *testing.T, w *fixture) {
			w.apply(t, appCommand(fsm.OpStop, "w2", "localhost", "/shop"), appCommand(fsm.OpEnable, "w2", "localhost", "/shop"))
		},
		"release":        func(t *testing.T, w *fixture) { w.apply(t, operator(fsm.OpHold), operator(fsm.OpRelease)) },
		"end of standby": func(t *testing.T, w *fixture) { w.apply(t, statusCommand("w2", 0), statusCommand("w2", 100)) },
		"reachable again": func(_ *testing.T, w *fixture) {
			w.table.Node("w2").Doubt("refused", false)
			w.table.Node("w2").Trust()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFixture()
				w.advance(0)
				w.start(t, 1, "localhost", 100, "/shop")
				w.start(t, 2, "localhost", 100, "/shop")
				w.configureShop(t, fsm.Application{SlowStart: 40_000})
				w.table.Node("w2").Trust()
				checkShare(t, w.table, "/shop", 0.5) // neither the new setting nor a successful probe starts a ramp

				trigger(t, w)
				w.advance(10 * time.Second)
				checkShare(t, w.table, "/shop", 0.25/1.25)
				w.configureShop(t, fsm.Application{})
				checkShare(t, w.table, "/shop", 0.5)
			})
		})
	}
}

func TestColdWorkersShareTraffic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture()
		w.advance(0)
		w.configureShop(t, fsm.Application{SlowStart: 40_000})
		w.start(t, 2, "localhost", 100, "/shop")
		checkShare(t, w.table, "/shop", 1)
		w.start(t, 1, "localhost", 100, "/shop")
		w.start(t, 3, "localhost", 0, "/shop")
		checkShare(t, w.table, "/shop", 0.5)
	})
}

func TestRampFollowsClockRewind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture()
		w.now = time.Now().Add(time.Hour).UnixMilli()
		w.start(t, 1, "localhost", 100, "/shop")
		w.configureShop(t, fsm.Application{SlowStart: 40_000})
		w.start(t, 2, "localhost", 100, "/shop")
		w.advance(0)
		w.apply(t, statusCommand("w1", 100))
		w.advance(10 * time.Second)
		checkShare(t, w.table, "/shop", 0.25/1.25)
	})
}

// The requests that an ejected or failing worker would have received must not flood a cold worker.
func TestSlowStartNextToUnhealthyWorker(t *testing.T) {
	for _, state := range []string{HealthEjected, HealthUnhealthy} {
		synctest.Test(t, func(t *testing.T) {
			w := newFixture()
			w.advance(0)
			w.start(t, 1, "localhost", 100, "/shop")
			w.start(t, 3, "localhost", 100, "/shop")
			w.configureShop(t, fsm.Application{SlowStart: 40_000, LeastRequests: true})
			w.start(t, 2, "localhost", 100, "/shop")
			w.advance(10 * time.Second)
			Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w3")).Context.SetHealth(&Health{State: state})
			if counts := beginRequests(w.table, 2000); counts["w3"] != 0 || counts["w2"] < 360 || counts["w2"] > 440 {
				t.Errorf("%s: %v, want about 400 for w2 and none for w3", state, counts)
			}
		})
	}
}
