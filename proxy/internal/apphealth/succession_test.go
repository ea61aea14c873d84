package apphealth

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/route"
)

// A tcpRig has the TCP workers db1 to db3.
type tcpRig struct {
	*rig
	closings atomic.Int64 // the calls of Monitor.Superseded
}

var databases = []string{"db1", "db2", "db3"}

// runTCP starts the test before the first checks, which only the listed workers pass.
func runTCP(t *testing.T, app fsm.Application, passing []string, test func(*tcpRig)) {
	run(t, 0, fsm.Application{}, func(base *rig) {
		synctest.Wait()
		r, path := &tcpRig{rig: base}, fsm.TCPPath("db")
		r.Superseded = func() { r.closings.Add(1) }
		r.pass(passing...)
		for _, name := range databases {
			config := fsm.NodeConfig{Type: fsm.TypeTCP, Balancer: "db", Host: name, Port: 5432, Smax: -1, KeepsBalancer: true}
			r.apply(fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(name), Config: &config},
				fsm.Command{Op: fsm.OpEnable, Route: fsm.JVMRoute(name), Aliases: []string{fsm.TCPAlias}, Contexts: []fsm.Path{path}},
				fsm.Command{Op: fsm.OpStatus, Route: fsm.JVMRoute(name), Load: 100})
		}
		settings := *r.Table().State().Settings()
		app.Context = string(path)
		settings.Applications = []fsm.Application{app}
		r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
		test(r)
	})
}

// pass lets only the listed workers pass their next probes.
func (r *tcpRig) pass(names ...string) {
	for _, name := range databases {
		if slices.Contains(names, name) {
			r.failing.Delete(name)
		} else {
			r.failing.Store(name, true)
		}
	}
}

// wantRoles checks which workers get new connections, and which must lose their open ones.
func (r *tcpRig) wantRoles(receiving, superseded string) {
	r.t.Helper()
	synctest.Wait()
	reached := map[string]bool{}
	for range 6 {
		f := route.NewTCPRequest("db")
		if d := route.Decide(r.Table(), &f); d.Node != nil {
			d.Pass()
			reached[d.Node.Route] = true
		}
	}
	if got := strings.Join(slices.Sorted(maps.Keys(reached)), " "); got != receiving {
		r.t.Errorf("new connections reach %q, want %q", got, receiving)
	}
	got := slices.DeleteFunc(slices.Clone(databases), func(name string) bool {
		h := r.Table().TCPContext(r.Table().Node(name)).Health()
		return h == nil || !h.Superseded
	})
	if got := strings.Join(got, " "); got != superseded {
		r.t.Errorf("%q are superseded, want %q", got, superseded)
	}
}

var (
	roleCheck = fsm.HealthCheck{Path: "/primary", Port: 8008, Interval: 2000, Timeout: 2000, Rise: 1, Fall: 1}
	patroni   = fsm.Application{HealthCheck: roleCheck, MinWorkers: 1}
)

func TestConnectionsFollowASwitchoverWithinOneInterval(t *testing.T) {
	runTCP(t, patroni, []string{"db1"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.wantRoles("db1", "db2 db3")
		for _, step := range [][3]string{{"db1", "db2", "db1 db3"}, {"db2", "db1", "db2 db3"}, {"db1", "db3", "db1 db2"}} {
			closings := r.closings.Load()
			r.pass(step[1])
			time.Sleep(2100 * time.Millisecond)
			r.wantRoles(step[1], step[2])
			if got := r.closings.Load() - closings; got != 1 {
				r.t.Errorf("%d calls for the connections of %s", got, step[0])
			}
		}
	})
}

func TestConnectionsStayWithTheLastPrimaryWhileNonePasses(t *testing.T) {
	runTCP(t, patroni, []string{"db1"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.pass("db2")
		time.Sleep(3 * time.Second)
		r.pass()
		time.Sleep(time.Minute)
		r.wantRoles("db2", "db1 db3")
		for _, f := range r.Findings() {
			if isLast := f.Node.Route == "db2"; f.AllFailing != isLast || f.Barred == isLast || f.IsStandby == isLast {
				r.t.Errorf("%s: %+v, %+v", f.Node.Route, f, f.Health)
			}
		}

		r.Table().Node("db2").Doubt("", false)
		r.wantRoles("db2", "db1 db3")
		r.apply(fsm.Command{Op: fsm.OpHold, By: "ops", Route: "db2"})
		time.Sleep(time.Minute)
		r.wantRoles("", "db1 db3")
		r.Table().Node("db2").Trust()
		r.apply(fsm.Command{Op: fsm.OpRelease, By: "ops", Route: "db2"})
		time.Sleep(time.Minute)
		r.wantRoles("db2", "db1 db3")
	})
}

func TestNoConnectionGoesToAWorkerThatHasNeverPassed(t *testing.T) {
	runTCP(t, patroni, nil, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.wantRoles("", "")
		r.pass("db3")
		time.Sleep(time.Minute)
		r.wantRoles("db3", "db1 db2")
	})
}

func TestSharedFailureOfTheCheckClosesNothing(t *testing.T) {
	for _, h := range []fsm.HealthCheck{check, roleCheck} {
		runTCP(t, fsm.Application{HealthCheck: h}, databases, func(r *tcpRig) {
			time.Sleep(time.Minute)
			for _, passing := range [][]string{{"db2", "db3"}, {"db3"}, nil} {
				r.pass(passing...)
				time.Sleep(3 * time.Second)
			}
			time.Sleep(time.Minute)
			r.wantRoles("db1 db2 db3", "")
			for _, passing := range [][]string{{"db1"}, {"db1", "db2"}, databases} {
				r.pass(passing...)
				time.Sleep(2 * time.Second)
			}
			time.Sleep(time.Minute)
			r.wantRoles("db1 db2 db3", "")
			if got := r.closings.Load(); got != 0 {
				r.t.Errorf("connections were closed %d times", got)
			}
		})
	}
}

func TestOneOfSeveralActiveWorkersLosesItsConnectionsAfterTheGracePeriod(t *testing.T) {
	runTCP(t, fsm.Application{HealthCheck: roleCheck}, databases, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.pass("db2", "db3")
		time.Sleep(9 * time.Second)
		r.wantRoles("db2 db3", "")
		time.Sleep(6 * time.Second)
		r.wantRoles("db2 db3", "db1")
		if f := r.Findings()[0]; f.IsStandby {
			r.t.Error("a standby without min_workers")
		}
		r.pass(databases...)
		time.Sleep(3 * time.Second)
		r.wantRoles("db1 db2 db3", "")
	})
}

func TestWorkerThatGetsNoConnectionsSupersedesNone(t *testing.T) {
	runTCP(t, patroni, []string{"db1"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.apply(fsm.Command{Op: fsm.OpDrain, By: "ops", Route: "db2"})
		r.Table().Node("db3").Doubt("", false)
		time.Sleep(2 * time.Second)
		r.pass("db2", "db3")
		time.Sleep(time.Minute)
		r.wantRoles("db1", "")
	})
}

func TestWorkerWhoseApplicationIsDrainedSupersedesNone(t *testing.T) {
	runTCP(t, patroni, []string{"db1"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.apply(fsm.Command{Op: fsm.OpDrain, By: "ops", Route: "db2", Context: fsm.TCPPath("db")})
		time.Sleep(2 * time.Second)
		r.pass("db2")
		time.Sleep(time.Minute)
		r.wantRoles("db1", "db3")

		r.apply(fsm.Command{Op: fsm.OpRelease, By: "ops", Route: "db2", Context: fsm.TCPPath("db")})
		time.Sleep(time.Minute)
		r.wantRoles("db2", "db1 db3")
	})
}

func TestStandbyMustRespondToItsCheck(t *testing.T) {
	runTCP(t, patroni, []string{"db1"}, func(r *tcpRig) {
		probe := r.Probe
		r.Probe = func(ctx context.Context, d *route.Deployment, h *fsm.HealthCheck) error {
			if d.Node.Route == "db3" {
				return errors.New("connection refused")
			}
			return probe(ctx, d, h)
		}
		time.Sleep(time.Minute)
		r.want("db2 /tcp:db failing, db3 /tcp:db failing")
		if list := r.Findings(); !list[0].IsStandby || list[1].IsStandby {
			r.t.Errorf("got %+v", list)
		}
	})
}

func TestRecoveryOfAnotherWorkerIsNoSwitchoverAmongSeveralActiveOnes(t *testing.T) {
	runTCP(t, fsm.Application{HealthCheck: check}, []string{"db1"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		r.pass()
		time.Sleep(time.Minute)
		closings := r.closings.Load()
		r.pass("db2")
		time.Sleep(2 * time.Second)
		r.pass("db1", "db2")
		time.Sleep(time.Minute)
		r.wantRoles("db1 db2", "db3")
		if r.closings.Load() != closings {
			r.t.Error("db1 has lost its connections")
		}
	})
}

func TestSuccessorOfAProcessKnowsWhichWorkerPassedLast(t *testing.T) {
	var routes []string
	runTCP(t, patroni, []string{"db2"}, func(r *tcpRig) {
		time.Sleep(time.Minute)
		routes = r.Table().LastResorts()
	})
	runTCP(t, patroni, nil, func(r *tcpRig) {
		r.Table().InheritLastResorts(routes)
		time.Sleep(time.Minute)
		r.wantRoles("db2", "")
		r.pass("db1")
		time.Sleep(2100 * time.Millisecond)
		r.wantRoles("db1", "db2")
	})
}

func TestFirstCheckAfterARestartInPlaceLeavesAnActiveWorkerItsGracePeriod(t *testing.T) {
	runTCP(t, fsm.Application{HealthCheck: roleCheck}, []string{"db3"}, func(r *tcpRig) {
		r.Table().InheritLastResorts(databases)
		probe := r.Probe
		r.Probe = func(ctx context.Context, d *route.Deployment, h *fsm.HealthCheck) error {
			if d.Node.Route != "db3" {
				syncutil.Sleep(ctx, 100*time.Millisecond) // db3 has passed by then
			}
			return probe(ctx, d, h)
		}
		time.Sleep(5 * time.Second)
		r.wantRoles("db3", "")
		r.pass("db1", "db3")
		time.Sleep(15 * time.Second)
		r.wantRoles("db1 db3", "db2")
	})
}
