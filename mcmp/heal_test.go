package mcmp

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func runSole(t *testing.T, test func(w *world, a, b *replica, x *instance)) {
	runPair(t, func(w *world, a, b *replica) {
		x := w.addInstance("w1", "10.0.0.1", a)
		x.start()
		test(w, a, b, x)
	})
}

func TestStopOnOneOfTwoHostsSurvivesHeal(t *testing.T) {
	const one, two = "&Alias=one&Context=/", "&Alias=two&Context=/"
	for _, name := range []string{"swap", "other host after the heal"} {
		t.Run(name, func(t *testing.T) {
			runSole(t, func(w *world, a, _ *replica, x *instance) {
				x.broadcast("ENABLE-APP", "/", one)
				x.broadcast("STOP-APP", "/", two)
				w.setCut(a, true)
				x.broadcast("STOP-APP", "/", one)
				w.setCut(a, name == "swap")
				x.broadcast("ENABLE-APP", "/", two)
				w.setCut(a, false)
				w.passInterval()
				if got := w.tableOf(a).Record("w1").Context("one", "/").Status; got != fsm.Stopped {
					w.t.Errorf("one/ is %s after %d errors", got, x.errors)
				}
			})
		})
	}
}

func TestWildcardAfterHealKeepsLocalDeployment(t *testing.T) {
	runSole(t, func(w *world, a, _ *replica, x *instance) {
		w.setCut(a, true)
		x.deploy("/c")
		x.undeploy("/a")
		w.setCut(a, false)
		x.broadcast("ENABLE-APP", "/*", "")
		for range 10 {
			w.passInterval()
		}
		w.wantHoldersContexts()
	})
}

func TestManagementInfoKeepsLocalStop(t *testing.T) {
	runSole(t, func(w *world, a, _ *replica, x *instance) {
		w.setCut(a, true)
		x.stop("/a")
		w.setCut(a, false)
		x.reconnect()
		x.broadcast("INFO", "/", "")
		for range 10 {
			w.passInterval()
		}
		w.wantHoldersContexts()
	})
}

func TestLoadFactorWithoutQuorumDoesNotUndoAScript(t *testing.T) {
	runSole(t, func(w *world, a, _ *replica, x *instance) {
		deliver(a.Server, nil, "10.9.9.9", "DISABLE-APP", "/", "JVMRoute=w1"+appFields("/a"))
		w.setCut(a, true)
		x.load = 50
		w.passInterval()
		w.setCut(a, false)
		w.passInterval()
		if got := w.contextsAt(a, "w1")["/a"]; got != fsm.Disabled || x.errors > 0 {
			w.t.Errorf("/a is %s after %d errors", got, x.errors)
		}
	})
}

func TestProvisionalWorkerStopsJustAfterHeal(t *testing.T) {
	runPair(t, func(w *world, a, _ *replica) {
		x := w.addInstance("w1", "10.0.0.1", a)
		w.setCut(a, true)
		x.start()
		w.setCut(a, false)
		x.stop("/a")
		x.stop("/b")
		if got := w.contextsAt(a, "w1"); got["/a"] != fsm.Stopped || got["/b"] != fsm.Stopped {
			w.t.Errorf("routes by %v", got)
		}
	})
}

func TestNoGapWhenAllContextsWereReplaced(t *testing.T) {
	runSole(t, func(w *world, a, _ *replica, x *instance) {
		w.setCut(a, true)
		x.deploy("/c")
		x.undeploy("/a")
		x.undeploy("/b")
		w.setCut(a, false)
		w.passInterval()
		for _, m := range [][3]string{{"INFO", "/"}, {"REMOVE-APP", "/*"}, {"CONFIG", "/", "&Host=10.0.0.1&Port=8080&Type=http"}, {"ENABLE-APP", "/", appFields("/c")}} {
			x.broadcast(m[0], m[1], m[2])
			if n := w.tableOf(a).Record("w1"); n == nil || n.Load <= 0 || n.Context("localhost", "/c") == nil {
				w.t.Errorf("/c is not served after %s", m[0])
			}
		}
	})
}

func TestRequestEndsAfterRegistrationElsewhere(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		x := w.addInstance("w1", "10.0.0.1", a)
		x.source = "192.0.2.1"
		x.start()
		w.setCut(a, true)
		x.stop("/a")
		w.setCut(a, false)
		for range 5 { // round robin
			x.reconnect()
			x.links[0].to = a
			w.passInterval()
			x.reconnect()
			x.links[0].to = b
			for range 10 {
				w.passInterval()
			}
		}
		if x.errors > 2 {
			w.t.Errorf("%d errors", x.errors)
		}
	})
}

func TestShutdownWithoutQuorumIsStoredUnlessTheWorkerHasReturned(t *testing.T) {
	for _, returns := range []bool{false, true} {
		runSole(t, func(w *world, a, b *replica, x *instance) {
			w.setCut(a, true)
			x.shutDown()
			w.setCut(a, false)
			if returns {
				x.links[0].to = b
				x.start()
			}
			w.passInterval()
			w.passInterval()
			for _, r := range w.replicas {
				if got := w.contextsAt(r, "w1"); (len(got) > 0) != returns {
					w.t.Errorf("returns=%t: %s routes to %v", returns, r.cfg.Name, got)
				}
			}
		})
	}
}

func TestRequestEndsAlthoughEveryConfigReachesAnotherReplica(t *testing.T) {
	runSole(t, func(w *world, a, b *replica, x *instance) {
		a.registrations.setRequested("w1", true)
		for range 10 {
			x.links[0] = &link{to: a, isOK: true}
			w.passInterval()
			x.register(&link{to: b})
		}
		if x.errors != maxRequests {
			w.t.Errorf("%d errors", x.errors)
		}
	})
}

func TestOldDoubtsAndBeliefsAreForgotten(t *testing.T) {
	all, n := newRegistrations(), &fsm.Node{Route: "w1"}
	all.update("w1", func(x *registration) { x.doubt = 1 })
	all.setBelief("w1", "10.0.0.1", belief{node: n, heard: time.Now().Add(-2 * maxMemory)})
	all.prune(func(fsm.JVMRoute) *fsm.Node { return n }, 2*maxMemory.Milliseconds())
	if x := all.byRoute["w1"]; x.doubt != 0 || len(x.beliefs) > 0 {
		t.Errorf("%+v remains", x)
	}
}
