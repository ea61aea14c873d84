package apphealth

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/failure"
	"github.com/quorate/quorate/proxy/route"
)

func TestSessionStaysWhileItsWorkerBecomesReachable(t *testing.T) {
	testRecoveryDuringSelection(t,
		func(d route.Decision) {
			d.Node.Failure.Fail(failure.Alive, time.Now(), time.Second)
			d.Node.Doubt("status 503", false)
		},
		func(d route.Decision) {
			d.Node.Trust()
			d.Node.Failure.End(time.Now())
		})
}

func TestSessionStaysWhileItsApplicationRecovers(t *testing.T) {
	testRecoveryDuringSelection(t,
		func(d route.Decision) {
			d.Context.Failure.Fail(failure.Alive, time.Now(), time.Second)
			d.Context.SetHealth(&route.Health{State: route.HealthUnhealthy})
		},
		func(d route.Decision) {
			d.Context.SetHealth(nil)
			d.Context.Failure.End(time.Now())
		})
}

// testRecoveryDuringSelection repeatedly starts a grace period, and routes a session while another
// goroutine ends the failure. A selection can thus read one part of the state before, and another after.
func testRecoveryDuringSelection(t *testing.T, startFailure, endFailure func(route.Decision)) {
	run(t, 2, fsm.Application{}, func(r *rig) {
		synctest.Wait()
		session := request("localhost", "/shop", "JSESSIONID=a.w1")
		own := route.Decide(r.Table(), session)
		for round := range 3000 {
			startFailure(own)
			var hasRecovered atomic.Bool
			go func() {
				endFailure(own)
				hasRecovered.Store(true)
			}()
			for i := 0; i < 1000 && !hasRecovered.Load(); i++ {
				if got := route.Decide(r.Table(), session).Node; got != own.Node {
					r.t.Fatalf("in round %d, the session moved to %s", round, got.Route)
				}
			}
			synctest.Wait()
		}
	})
}
