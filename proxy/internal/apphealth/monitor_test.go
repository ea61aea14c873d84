package apphealth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// A rig runs a Monitor and the real worker selection in virtual time. Its workers w1, w2, … have the
// contexts /shop and /blog.
type rig struct {
	Monitor
	t       *testing.T
	table   atomic.Pointer[route.Table]
	updater route.Updater
	failing sync.Map // the routes whose probes fail
	probes  atomic.Int64
	failed  atomic.Int64 // the probes that have failed
}

func run(t *testing.T, workers int, shop fsm.Application, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t}
		r.table.Store(route.Compile(fsm.New(), route.Options{}))
		r.Table, r.Log = r.table.Load, slog.New(slog.DiscardHandler)
		r.Probe = func(_ context.Context, d *route.Deployment, _ *fsm.HealthCheck) error {
			r.probes.Add(1)
			if _, fails := r.failing.Load(d.Node.Route); fails {
				r.failed.Add(1)
				return &route.CheckStatusError{Text: "status 503"}
			}
			return nil
		}
		r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
		for i := range workers {
			r.register(fsm.JVMRoute(fmt.Sprint("w", i+1)), "localhost")
		}
		r.configure(shop)
		go r.Run(t.Context())
		test(r)
	})
}

func (r *rig) apply(commands ...fsm.Command) {
	r.t.Helper()
	for i := range commands {
		commands[i].Origin = fsm.FromWorker
	}
	s, results, err := fsm.Apply(r.Table().State(), fsm.Entry{Schema: fsm.SchemaVersion, Time: time.Now().UnixMilli(), Commands: commands})
	if err != nil || slices.ContainsFunc(results, func(x fsm.Result) bool { return x.Code != fsm.OK }) {
		r.t.Fatal(err, results)
	}
	table, _ := r.updater.Apply(r.Table(), s, results)
	r.table.Store(table)
}

func (r *rig) register(name fsm.JVMRoute, aliases ...string) {
	config := fsm.NodeConfig{Type: "http", Host: string(name), Port: 8080, Smax: -1, Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid"}
	r.apply(fsm.Command{Op: fsm.OpConfig, Route: name, Config: &config},
		fsm.Command{Op: fsm.OpEnable, Route: name, Aliases: aliases, Contexts: []fsm.Path{"/blog", "/shop"}},
		fsm.Command{Op: fsm.OpStatus, Route: name, Load: 100})
}

func (r *rig) configure(shop fsm.Application) {
	settings := *r.Table().State().Settings()
	shop.Context = "/shop"
	settings.Applications = []fsm.Application{shop}
	r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
}

func request(host, path string, cookies ...string) *route.Request {
	var p route.Path
	p.Parse(path, route.PathOptions{}, nil)
	return new(route.NewFacts(host, p, cookies))
}

// send routes a request, records a failure if one of the broken workers receives it, and returns the worker.
func (r *rig) send(f *route.Request, broken ...string) string {
	d := route.Decide(r.Table(), f)
	d.Begin()
	defer d.End()
	d.CountInZone(f)
	result := outcome.Served
	if slices.Contains(broken, d.Node.Route) {
		result = outcome.NoResponse
	}
	d.RecordOutcome(result)
	return d.Node.Route
}

// traffic sends 200 new sessions per second to path, and counts them by worker.
func (r *rig) traffic(seconds int, path string, broken ...string) map[string]int {
	count := map[string]int{}
	for range 200 * seconds {
		count[r.send(request("localhost", path), broken...)]++
		time.Sleep(5 * time.Millisecond)
	}
	return count
}

func (r *rig) want(findings string) {
	r.t.Helper()
	synctest.Wait()
	var got []string
	for _, f := range r.Findings() {
		got = append(got, fmt.Sprintf("%s %s %s", f.Node.Route, f.Context.Path, f.State))
	}
	if got := strings.Join(got, ", "); got != findings {
		r.t.Fatalf("findings %q, want %q", got, findings)
	}
}

// awaitFailedProbes waits until n probes have failed in all, and then for the next tick. The intervals
// between probes are random, so a fixed time does not determine their number.
func (r *rig) awaitFailedProbes(n int) {
	r.t.Helper()
	testenv.Eventually(r.t, fmt.Sprint(n, " failed probes"), func() bool { return r.failed.Load() == int64(n) })
	time.Sleep(time.Second)
}

func (r *rig) ejected() (routes []string) {
	for _, f := range r.Findings() {
		if f.State == route.HealthEjected {
			routes = append(routes, f.Node.Route)
		}
	}
	return routes
}

func TestOutlierIsOnlyReportedByDefault(t *testing.T) {
	run(t, 4, fsm.Application{}, func(r *rig) {
		if count := r.traffic(30, "/shop", "w2"); count["w2"] != 1500 {
			t.Errorf("routing changed: %v", count)
		}
		r.want("w2 /shop outlier")
		r.traffic(20, "/shop")
		r.want("")
	})
}

func TestOutlierIsEjectedAndReturns(t *testing.T) {
	for _, leastRequests := range []bool{false, true} {
		run(t, 3, fsm.Application{OutlierDetection: true, LeastRequests: leastRequests}, func(r *rig) {
			r.traffic(10, "/shop", "w2")
			r.want("w2 /shop ejected")
			if count := r.traffic(60, "/shop", "w2"); count["w2"] > 12 || count["w1"] < 5400 || count["w3"] < 5400 {
				t.Errorf("new sessions after the ejection: %v", count)
			}
			if got := r.send(request("localhost", "/shop", "JSESSIONID=a.w2")); got != "w2" {
				t.Errorf("an existing session moved to %s", got)
			}
			for range 6 {
				if r.send(request("localhost", "/shop", "JSESSIONID=a.gone")) == "w2" {
					t.Error("a session failed over to the ejected worker")
				}
			}
			if count := r.traffic(3, "/blog"); count["w2"] != 200 {
				t.Errorf("the worker's other application: %v", count)
			}
			r.traffic(90, "/shop")
			r.want("")
		})
	}
}

func TestEjectionLimits(t *testing.T) {
	run(t, 5, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(30, "/shop", "w1", "w2", "w3", "w4")
		if got := r.ejected(); len(got) != 2 {
			t.Errorf("ejected %v of five workers", got)
		}
	})
	run(t, 2, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(10, "/shop", "w1")
		r.want("w1 /shop ejected")
		r.Table().Node("w2").SetSlow(true)
		if count := r.traffic(2, "/shop", "w1"); count["w1"] > 1 {
			t.Errorf("the ejected worker is preferred to a slow one: %v", count)
		}
		r.Table().Node("w2").Doubt("", false)
		if count := r.traffic(2, "/shop", "w1"); count["w2"] != 0 || len(r.ejected()) > 0 {
			t.Errorf("the last available worker is avoided: %v", count)
		}
	})
}

func TestOneClientEjectsNoWorker(t *testing.T) {
	all := []string{"w1", "w2", "w3"}
	for name, badRequest := range map[string]func(r *rig, i int){
		"all workers":    func(r *rig, _ int) { r.send(request("localhost", "/shop"), all...) },
		"one session ID": func(r *rig, _ int) { r.send(request("localhost", "/shop", "JSESSIONID=a.w1"), "w1") },
		"many session IDs": func(r *rig, i int) {
			r.send(request("localhost", fmt.Sprintf("/shop;jsessionid=%d.w1", i)), "w1")
		},
		"session ID without a route": func(r *rig, _ int) { r.send(request("localhost", "/shop", "JSESSIONID=a"), "w1") },
		"aligned with round-robin": func(r *rig, _ int) {
			for r.send(request("localhost", "/shop")) != "w3" {
			}
			r.send(request("localhost", "/shop"), all...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, fsm.Application{OutlierDetection: true}, func(r *rig) {
				for i := range 12_000 {
					badRequest(r, i)
					if i%4 == 0 {
						r.send(request("localhost", "/shop"))
					}
					time.Sleep(5 * time.Millisecond)
					if got := r.ejected(); got != nil {
						t.Fatalf("ejected %v", got)
					}
				}
			})
		})
	}
}

func TestOnlyWorkersWithACommonHostAreCompared(t *testing.T) {
	run(t, 0, fsm.Application{}, func(r *rig) {
		r.register("a1", "a.example", "a1.example", "localhost")
		r.register("a2", "a.example", "a2.example", "localhost")
		r.register("b1", "b.example", "localhost")
		for range 500 {
			r.send(request("a.example", "/shop"), "a2")
			r.send(request("b.example", "/shop"), "b1")
			time.Sleep(10 * time.Millisecond)
		}
		r.want("a2 /shop outlier")
	})
}

var check = fsm.HealthCheck{Path: "/shop/ready", Interval: 5000, Timeout: 2000, Rise: 2, Fall: 3}

func TestHealthCheckTakesOutOneApplication(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Second)
		r.failing.Store("w1", true)
		r.awaitFailedProbes(check.Fall - 1)
		r.want("")
		r.awaitFailedProbes(check.Fall)
		r.want("w1 /shop failing")
		session := request("localhost", "/shop", "JSESSIONID=a.w1")
		if shop, blog := r.traffic(1, "/shop"), r.traffic(1, "/blog"); shop["w1"] != 0 || blog["w1"] != 100 || r.send(session) != "w1" {
			t.Errorf("/shop: %v, /blog: %v, session: %s", shop, blog, r.send(session))
		}
		if why := fmt.Sprint(route.Explain(r.Table(), session).Steps); !strings.Contains(why, "w1 fails the health check of /shop") {
			t.Error(why)
		}

		r.failing.Store("w2", true)
		time.Sleep(20 * time.Second)
		r.want("w1 /shop failing, w2 /shop failing")
		if count := r.traffic(1, "/shop"); count["w1"] != 100 || r.send(session) != "w1" || !r.Findings()[0].AllFailing {
			t.Errorf("all workers fail: %v, %+v", count, r.Findings())
		}

		r.failing.Delete("w1")
		time.Sleep(12 * time.Second)
		r.want("w2 /shop failing")

		r.configure(fsm.Application{})
		time.Sleep(2 * time.Second)
		r.want("")
		before := r.probes.Load()
		if time.Sleep(time.Minute); r.probes.Load() != before {
			t.Error("probes continue after the health check was removed")
		}
	})
}

func TestSlowStartFollowsRecovery(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check, OutlierDetection: true, SlowStart: 30_000}, func(r *rig) {
		wantRamp := func(cause string) {
			for len(r.Findings()) > 0 {
				r.traffic(1, "/shop")
			}
			if count := r.traffic(3, "/shop"); count["w1"] == 0 || count["w1"] > 100 {
				t.Errorf("after %s: %v", cause, count)
			}
			time.Sleep(time.Minute)
		}
		r.failing.Store("w1", true)
		time.Sleep(time.Minute)
		r.want("w1 /shop failing")
		r.failing.Clear()
		wantRamp("a failed health check")
		r.traffic(8, "/shop", "w1")
		r.want("w1 /shop ejected")
		wantRamp("an ejection")
	})
}

func TestRiseAndFall(t *testing.T) {
	for results, want := range map[string]string{"-++": "--+", "+--+---": "++++++-", "-+-++": "----+"} {
		c, got := healthCheck{settings: &check}, ""
		for _, result := range results {
			c.record(map[rune]error{'-': errors.New("-")}[result])
			got += map[bool]string{true: "+", false: "-"}[c.failure == ""]
		}
		if got != want {
			t.Errorf("probes %s: states %s, want %s", results, got, want)
		}
	}
}

func TestSelectionDuringAnExperimentDoesNotAllocate(t *testing.T) {
	run(t, 3, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(1, "/shop", "w1")
		r.want("w1 /shop outlier")
		f := request("localhost", "/shop")
		if n := testing.AllocsPerRun(100, func() { r.send(f); r.send(f); r.send(f) }); n != 0 {
			t.Errorf("%v allocations", n)
		}
	})
}

func TestEjectionMovesTheClientsOfAHash(t *testing.T) {
	run(t, 3, fsm.Application{HashesClient: true, OutlierDetection: true}, func(r *rig) {
		traffic := func(seconds int) (toBroken int) {
			for i := range 200 * seconds {
				f := request("localhost", "/shop")
				f.Client = netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})
				if r.send(f, "w2") == "w2" {
					toBroken++
				}
				time.Sleep(5 * time.Millisecond)
			}
			return toBroken
		}
		traffic(10)
		r.want("w2 /shop ejected")
		if got := traffic(20); got > 12 {
			t.Errorf("%d requests reach the ejected worker", got)
		}
	})
}
