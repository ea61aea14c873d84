package apphealth

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy/route"
)

// keepsSessions reports whether a session of /shop is routed to its worker.
func (r *rig) keepsSessions(worker string) bool {
	return route.Decide(r.Table(), request("localhost", "/shop", "JSESSIONID=a."+worker)).Sticky
}

// wantSessionsToStay checks the sessions of all workers throughout a period.
func (r *rig) wantSessionsToStay(period time.Duration) {
	r.t.Helper()
	for began := time.Now(); time.Since(began) < period; time.Sleep(100 * time.Millisecond) {
		for _, n := range r.Table().Nodes() {
			if !r.keepsSessions(n.Route) {
				r.t.Fatalf("after %s, the sessions of %s have left it", time.Since(began), n.Route)
			}
		}
	}
}

func (r *rig) inGrace() (names []string) {
	for d := range r.Table().InGrace() {
		names = append(names, d.Node.Route+string(d.Context.Path))
	}
	return names
}

func TestSharedFailureMovesNoSession(t *testing.T) {
	for _, interval := range []int64{500, 5000, 30_000} {
		settings := check
		settings.Interval = interval
		run(t, 3, fsm.Application{HealthCheck: settings}, func(r *rig) {
			for _, seconds := range []time.Duration{1, 5, 12, 16, 25, 60, 85, 300} {
				r.wantSessionsToStay(2 * time.Minute)
				for _, w := range []string{"w1", "w2", "w3"} {
					r.failing.Store(w, true)
				}
				r.wantSessionsToStay(seconds * time.Second)
				for _, w := range []string{"w1", "w2", "w3"} {
					r.failing.Delete(w)
					r.wantSessionsToStay(4 * time.Second)
				}
			}
			r.wantSessionsToStay(2 * time.Minute)
			r.want("")
		})
	}
}

// On w2, the failure is too short for the check to mark the application as failing.
func TestUnconfirmedFailureCountsAsShared(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("w1", true)
		r.awaitFailedProbes(check.Fall)
		r.failing.Store("w2", true)
		r.wantSessionsToStay(6 * time.Second)
		r.want("w1 /shop failing")
		r.failing.Delete("w2")
		r.wantSessionsToStay(10 * time.Second)
		if time.Sleep(11 * time.Second); r.keepsSessions("w1") {
			t.Error("w1 keeps its sessions after w2 has passed for the grace period and two intervals")
		}
	})
}

// The grace periods of other workers run from the end of the failure, which only a probe can show.
func TestUnconfirmedFailureLastsUntilAProbePasses(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		tracker := &route.Decide(r.Table(), request("localhost", "/shop", "JSESSIONID=a.w2")).Context.Failure
		r.failing.Store("w2", true)
		r.awaitFailedProbes(1)
		if got := tracker.Latest(); !got.Is(failure.Alive) || !got.Confirmed.IsZero() {
			t.Errorf("after a failed probe: %+v", got)
		}
		r.failing.Delete("w2")
		recovered := time.Now()
		time.Sleep(6 * time.Second)
		if got := tracker.Latest(); !got.Ended.After(recovered) {
			t.Errorf("after a probe has passed: %+v", got)
		}
	})
}

func TestOccasionalFailuresOfAnotherWorkerDoNotProlongTheGracePeriodForever(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("w1", true)
		r.awaitFailedProbes(check.Fall)
		for round := range 10 {
			r.failing.Store("w2", true)
			time.Sleep(6 * time.Second)
			if round >= 2 && r.keepsSessions("w1") {
				t.Errorf("w1 has its sessions in round %d", round)
			}
			r.failing.Delete("w2")
			time.Sleep(6 * time.Second)
		}
		r.want("w1 /shop failing")
	})
}

func TestWorkerThatFailsAloneLosesItsSessionsAfterTheGracePeriod(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		r.register("other-site", "other.example")
		for range 2 { // each failure has its own grace period
			time.Sleep(time.Minute)
			r.failed.Store(0)
			r.failing.Store("w1", true)
			r.awaitFailedProbes(check.Fall)
			time.Sleep(8 * time.Second)
			why := fmt.Sprint(route.Explain(r.Table(), request("localhost", "/shop", "JSESSIONID=a.w1")).Steps)
			if !r.keepsSessions("w1") || fmt.Sprint(r.inGrace()) != "[w1/shop]" || !strings.Contains(why, "keeps its sessions until it has failed for 10s") {
				t.Errorf("within the grace period: %v, %s", r.inGrace(), why)
			}
			time.Sleep(7 * time.Second)
			if r.keepsSessions("w1") || r.inGrace() != nil {
				t.Errorf("w1 keeps its sessions after the grace period and an interval: %v", r.inGrace())
			}
			r.failing.Delete("w1")
		}
	})
}

// The worker of another site passes all the time, but could not take the sessions.
func TestWorkerThatDoesNotRecoverWithTheOthersLosesItsSessions(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		r.register("other-site", "other.example")
		time.Sleep(2 * time.Second)
		r.failing.Store("w1", true)
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.failing.Delete("w2")
		if time.Sleep(14 * time.Second); !r.keepsSessions("w1") || fmt.Sprint(r.inGrace()) != "[w1/shop]" {
			t.Errorf("w1 has lost its sessions within the grace period: %v", r.inGrace())
		}
		if time.Sleep(12 * time.Second); r.keepsSessions("w1") {
			t.Error("w1 still has its sessions")
		}
	})
}

func TestSilentWorkerKeepsItsSessionsAlthoughItsCheckFails(t *testing.T) {
	for _, kind := range []failure.Kind{failure.Silent, failure.LateReset} {
		run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
			time.Sleep(time.Second)
			w1 := r.Table().Node("w1")
			w1.Failure.Notice(kind, time.Now())
			r.failing.Store("w1", true)
			r.wantSessionsToStay(50 * time.Second)
			r.want("w1 /shop failing")
			w1.Failure.End(time.Now())
			r.wantSessionsToStay(4 * time.Second) // it works off its backlog
			r.failing.Delete("w1")
			r.wantSessionsToStay(20 * time.Second)
		})
	}
}

func TestStartingApplicationHasNoGracePeriod(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("new", true)
		r.register("new", "localhost")
		if time.Sleep(2 * time.Second); r.keepsSessions("new") {
			t.Error("a worker that has never passed keeps sessions")
		}
		crashed := r.Table().Node("w1")
		crashed.Failure.Fail(failure.Dead, time.Now(), 0)
		r.failing.Store("w1", true)
		time.Sleep(16 * time.Second)
		if crashed.Failure.End(time.Now()); r.keepsSessions("w1") {
			t.Error("a worker that has restarted keeps sessions")
		}
	})
}

func TestUnconfirmedFailureBringsNoSessionBackToAStartingApplication(t *testing.T) {
	run(t, 1, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("new", true)
		r.register("new", "localhost")
		time.Sleep(2 * time.Second)
		r.failing.Store("w1", true)
		time.Sleep(6 * time.Second)
		r.want("new /shop failing")
		if r.keepsSessions("new") {
			t.Error("sessions have returned to a worker that has never passed")
		}
	})
}

func TestLeastRequestsDoesNotRewardFastFailure(t *testing.T) {
	for _, broken := range [][]string{{"w1"}, {"w1", "w2", "w3"}} {
		run(t, 4, fsm.Application{LeastRequests: true}, func(r *rig) {
			r.traffic(5, "/shop", broken...)
			failed := 0
			for range 100 {
				d := route.Decide(r.Table(), request("localhost", "/shop"))
				if d.Begin(); slices.Contains(broken, d.Node.Route) {
					failed++
					d.End() // the other requests stay in flight
				}
			}
			if failed != 25*len(broken) {
				t.Errorf("%v received %d of 100 requests", broken, failed)
			}
		})
	}
}

func TestWorkerThatStartsAfterASharedFailureTakesNoSessions(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("w1", true)
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.register("new", "localhost")
		r.wantSessionsToStay(5 * time.Second)
		if got := r.send(request("localhost", "/shop", "JSESSIONID=a.gone.w2")); got != "w2" {
			t.Errorf("a session with a ranked list went to %s", got)
		}
		r.failing.Clear()
		r.wantSessionsToStay(time.Minute)
	})
}

func TestOneLostConnectionDoesNotEndASharedFailure(t *testing.T) {
	run(t, 2, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(time.Minute)
		r.failing.Store("w1", true)
		r.failing.Store("w2", true)
		w1 := r.Table().Node("w1")
		w1.Failure.Fail(failure.Dead, time.Now(), 0)
		time.Sleep(20 * time.Second)
		w1.Failure.End(time.Now())
		r.failing.Delete("w2")
		r.wantSessionsToStay(14 * time.Second)
	})
}

// The application passes on w3 all the time, as it can on a management port.
func TestUnreachableWorkerDoesNotEndTheGracePeriodOfOthers(t *testing.T) {
	run(t, 3, fsm.Application{HealthCheck: check}, func(r *rig) {
		time.Sleep(2 * time.Second)
		r.Table().Node("w3").Doubt("connection refused", false)
		r.failing.Store("w1", true)
		r.failing.Store("w2", true)
		time.Sleep(time.Minute)
		r.failing.Delete("w2")
		if time.Sleep(14 * time.Second); !r.keepsSessions("w1") {
			t.Error("w1 has lost its sessions within the grace period")
		}
	})
}
