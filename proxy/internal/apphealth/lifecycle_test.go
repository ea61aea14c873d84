package apphealth

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func (r *rig) wantSessionOn(session, want string) {
	r.t.Helper()
	if got := r.send(request("localhost", "/shop", "JSESSIONID=a."+session)); got != want {
		r.t.Errorf("a session of %s reached %s, want %s", session, got, want)
	}
}

func TestIgnoredCheckStillAvoidsUnreachableWorker(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		r.failing.Store("w1", true)
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.Table().Node("w2").Doubt("", false)
		if count := r.traffic(1, "/shop"); count["w2"] != 0 {
			t.Errorf("new sessions: %v", count)
		}
		r.wantSessionOn("w2", "w1")
	})
}

func TestIgnoredCheckKeepsSessionsOffDrainingWorker(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.wantSessionOn("w2", "w1")
		r.apply(fsm.Command{Op: fsm.OpDrain, By: "ops", Route: "w1"})
		r.wantSessionOn("w2", "w2")
		r.wantSessionOn("w1", "w1")
	})
}

func TestFailingWorkerStaysOutAfterBreak(t *testing.T) {
	for name, commands := range map[string][2]fsm.Command{
		"hold":    {{Op: fsm.OpHold, By: "ops", Route: "w2"}, {Op: fsm.OpRelease, By: "ops", Route: "w2"}},
		"load -1": {{Op: fsm.OpStatus, Route: "w2", Load: -1}, {Op: fsm.OpStatus, Route: "w2", Load: 100}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
				r.failing.Store("w2", true)
				time.Sleep(time.Minute)
				r.apply(commands[0])
				time.Sleep(time.Minute)
				r.want("")
				r.failing.Clear()
				r.apply(commands[1])
				r.wantSessionOn("w2", "w1")
				if count := r.traffic(2, "/shop"); count["w2"] != 0 {
					r.t.Errorf("new sessions before the second success: %v", count)
				}
				time.Sleep(10 * time.Second)
				r.wantSessionOn("w2", "w2")
			})
		})
	}
}

func TestFailureEndsWithCheckThatWasRemovedDuringHold(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.apply(fsm.Command{Op: fsm.OpHold, By: "ops", Route: "w2"})
		time.Sleep(time.Minute)
		r.configure(fsm.Application{})
		r.apply(fsm.Command{Op: fsm.OpRelease, By: "ops", Route: "w2"})
		time.Sleep(2 * time.Second)
		r.wantSessionOn("w2", "w2")
	})
}

func TestNewWorkerWaitsForItsFirstCheck(t *testing.T) {
	run(t, 1, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute + time.Millisecond)
		r.failing.Store("w2", true)
		r.register("w2", "localhost")
		r.register("w3", "localhost")
		r.wantSessionOn("w3", "w3")
		if count := r.traffic(3, "/shop"); count["w2"] != 0 || count["w3"] < 150 {
			t.Errorf("new sessions: %v", count)
		}
	})
}

func TestRestartedWorkerReturnsAfterOneCheck(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute + time.Millisecond)
		crashed := r.Table().Node("w2")
		crashed.AwaitsStatus.Store(true)
		crashed.Doubt("connection refused", false)
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.want("")

		r.failing.Delete("w2")
		crashed.AwaitsStatus.Store(false)
		crashed.Trust()
		r.wantSessionOn("w2", "w2")
		time.Sleep(time.Second)
		if count := r.traffic(1, "/shop"); count["w2"] != 100 {
			t.Errorf("new sessions: %v", count)
		}
	})
}

func TestRestartedWorkerThatFailsItsFirstCheckGetsNoSessions(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute + time.Millisecond)
		crashed := r.Table().Node("w2")
		crashed.AwaitsStatus.Store(true)
		r.failing.Store("w2", true)
		time.Sleep(2 * time.Second)
		crashed.AwaitsStatus.Store(false)
		if count := r.traffic(3, "/shop"); count["w2"] != 0 {
			t.Errorf("new sessions: %v", count)
		}
		r.want("w2 /shop failing")
	})
}

func TestErrorsOfALastResortAreForgottenAtItsReturn(t *testing.T) {
	run(t, 2, fsm.Application{}, func(r *rig) {
		restarted := r.Table().Node("w2")
		restarted.AwaitsStatus.Store(true)
		r.traffic(10, "/shop", "w2")
		time.Sleep(time.Second + time.Millisecond)
		restarted.AwaitsStatus.Store(false)
		for range 5 {
			r.traffic(1, "/shop")
			r.want("")
		}
	})
}

// portalTraffic is like traffic, but every request has a session of a worker that lacks /shop.
func (r *rig) portalTraffic(seconds int, broken ...string) map[string]int {
	config := fsm.NodeConfig{Type: "http", Host: "portal", Port: 8080, Sticky: true, Cookie: "JSESSIONID", PathParam: "jsessionid"}
	r.apply(fsm.Command{Op: fsm.OpConfig, Route: "portal", Config: &config, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}})
	count := map[string]int{}
	for i := range 200 * seconds {
		count[r.send(request("localhost", "/shop", fmt.Sprintf("JSESSIONID=%d.portal", i)), broken...)]++
		time.Sleep(5 * time.Millisecond)
	}
	return count
}

func TestOutlierIsEjectedDespiteForeignSessions(t *testing.T) {
	run(t, 3, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.portalTraffic(10, "w2")
		r.want("w2 /shop ejected")
	})
}

func TestSlowStartAppliesToForeignSessions(t *testing.T) {
	run(t, 2, fsm.Application{SlowStart: 600_000}, func(r *rig) {
		r.register("w3", "localhost")
		if count := r.portalTraffic(5); count["w3"] > 20 {
			t.Errorf("during the slow start: %v", count)
		}
		time.Sleep(time.Hour)
		if count := r.portalTraffic(5); count["w3"] < 280 {
			t.Errorf("after the slow start: %v", count)
		}
	})
}

// A worker that shuts down removes its contexts before it removes itself.
func TestSlowStartDoesNotMoveSessionsOfUndeployedApplication(t *testing.T) {
	run(t, 2, fsm.Application{SlowStart: 60_000}, func(r *rig) {
		time.Sleep(time.Hour)
		r.register("w3", "localhost")
		targets := func(op fsm.Op) (list []string) {
			r.apply(fsm.Command{Op: op, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
			for i := range 20 {
				list = append(list, r.send(request("localhost", "/shop", fmt.Sprintf("JSESSIONID=%d.w1", i))))
			}
			return list
		}
		if stopped, removed := targets(fsm.OpStop), targets(fsm.OpRemove); !slices.Equal(stopped, removed) {
			t.Errorf("the sessions moved from %v to %v", stopped, removed)
		}
	})
}
