package mcmp

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// startTomcat starts a cluster, and a worker that registers with each of its replicas.
func (w *world) startTomcat(replicas int) *instance {
	log := w.newLog()
	for range replicas {
		w.addReplica(log)
	}
	x := w.addInstance("w1", "10.0.0.1", w.replicas...)
	x.idleVersions = map[fsm.Path]bool{}
	x.start()
	return x
}

func forEachClusterSize(t *testing.T, test func(*world, *instance)) {
	for _, size := range []int{1, 2, 3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) { runWorld(t, func(w *world) { test(w, w.startTomcat(size)) }) })
	}
}

func (l *link) fail() { l.isOK, l.conn = false, nil }

// isAboutToReconnect reports whether the next message of any kind is the first on a new connection.
func (l *link) isAboutToReconnect() bool { return l.isOK && l.conn == nil }

func (x *instance) undeployVersion(p fsm.Path) { x.broadcast("REMOVE-APP", "/", appFields(p)) }

func (w *world) runScript(method string, p fsm.Path) {
	deliver(w.replicas[len(w.replicas)-1].Server, nil, "10.0.0.9", method, "/", "JVMRoute=w1"+appFields(p))
}

// notDeployed is the effective status of a context that the worker does not have.
const notDeployed fsm.Effective = 0

func (w *world) effectiveAt(r *replica, p fsm.Path) fsm.Effective {
	n := w.tableOf(r).Record("w1")
	c := n.Context("", p)
	if c == nil {
		return notDeployed
	}
	return n.Effective(c)
}

func (w *world) wantEffective(p fsm.Path, want ...fsm.Effective) {
	w.t.Helper()
	for _, r := range w.replicas {
		got := w.effectiveAt(r, p)
		if !slices.Contains(want, got) {
			w.t.Fatalf("%s is %v at %s, want %v", p, got, r.cfg.Name, want)
		}
	}
}

// isServedEverywhere reports whether every replica routes at least the sessions of a context.
func (w *world) isServedEverywhere(p fsm.Path) bool {
	return !slices.ContainsFunc(w.replicas, func(r *replica) bool {
		status := w.effectiveAt(r, p)
		return status != fsm.EffEnabled && status != fsm.EffDisabled
	})
}

// wantInIntervals checks the status of a context after each of the next status intervals.
func (w *world) wantInIntervals(p fsm.Path, want ...fsm.Effective) {
	w.t.Helper()
	for _, status := range want {
		w.passInterval()
		w.wantEffective(p, status)
	}
}

// wantSettled checks that a context keeps its status, and how many messages have been rejected in the end.
func (x *instance) wantSettled(p fsm.Path, want fsm.Effective, errors int) {
	x.w.t.Helper()
	x.w.wantInIntervals(p, want, want, want, want)
	if x.errors != errors {
		x.w.t.Fatalf("%d messages were rejected, want %d", x.errors, errors)
	}
}

func TestUndeployedVersionLeavesTheOtherInService(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
		x.wantSettled("/a", fsm.EffEnabled, 1)
	})
}

func TestPathReturnsAfterAnUndeploymentThatOpensAConnection(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.reconnect()
		x.undeployVersion("/a")
		w.wantEffective("/a", notDeployed)
		w.wantInIntervals("/a", notDeployed, fsm.EffEnabled)
		x.wantSettled("/a", fsm.EffEnabled, len(x.links))
	})
}

// hangUp is like reconnect, but the replicas notice that the connections have ended.
func (x *instance) hangUp() {
	for _, l := range x.links {
		l.to.recordHangUp(l.conn)
	}
	x.reconnect()
}

func TestUndeploymentAfterAHangUpLeavesThePathInService(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		w.passInterval()
		x.hangUp()
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
		w.wantInIntervals("/a", fsm.EffEnabled, fsm.EffEnabled, fsm.EffEnabled)
	})
}

func TestScriptRemovesAtOnceUnlessItCanBeTheReconnectedWorker(t *testing.T) {
	for name, prepare := range map[string]func(*world, *instance) (source string){
		"the worker is still connected": func(_ *world, x *instance) string { return x.source },
		"another host": func(_ *world, x *instance) string {
			x.hangUp()
			return "10.0.0.9"
		},
		"the worker is silent": func(_ *world, x *instance) string {
			x.hangUp()
			time.Sleep(2 * defaultPeriod)
			return x.source
		},
		"a connection for each STATUS": func(w *world, x *instance) string {
			x.hangUp()
			w.passInterval()
			x.hangUp()
			return x.source
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWorld(t, func(w *world) {
				x, s := w.startTomcat(1), w.replicas[0].Server
				w.passInterval()
				source := prepare(w, x)
				deliver(s, newSilentConn(s), source, "REMOVE-APP", "/", "JVMRoute=w1"+appFields("/a"))
				w.wantEffective("/a", notDeployed)
			})
		})
	}
}

func TestRegistrationEndsADeferredRequest(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		x.reconnect()
		x.undeployVersion("/a")
		w.wantEffective("/a", notDeployed)
		x.reconnect()
		x.register(x.links[0])
		x.wantSettled("/a", fsm.EffEnabled, 0)
	})
}

func TestPathReturnsDespiteAnotherInterruption(t *testing.T) {
	for name, interrupt := range map[string]func(w *world, x *instance, dataDir string){
		"the connection closes again": func(_ *world, x *instance, _ string) { x.reconnect() },
		"the replica restarts":        func(w *world, _ *instance, dataDir string) { w.restart(w.replicas[0], dataDir) },
		"the rejection is lost": func(w *world, x *instance, _ string) {
			w.passInterval()
			x.links[0].isOK = true
		},
		"the removal is repeated at another replica": func(w *world, x *instance, _ string) {
			x.links[0].to = w.replicas[1]
			x.reconnect()
			x.undeployVersion("/a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWorld(t, func(w *world) {
				x := w.startTomcat(3)
				x.links = x.links[:1]
				dataDir := w.t.TempDir()
				w.restart(w.replicas[0], dataDir)
				x.undeployVersion("/a")
				interrupt(w, x, dataDir)
				w.passInterval()
				w.passInterval()
				w.wantInIntervals("/a", fsm.EffEnabled)
				x.wantSettled("/a", fsm.EffEnabled, x.errors)
			})
		})
	}
}

func TestPathReturnsWithoutTheReplicaThatRemovedIt(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.links[0].conn = nil
		x.undeployVersion("/a")
		x.links = x.links[1:]
		w.wantInIntervals("/a", notDeployed, fsm.EffEnabled)
		x.wantSettled("/a", fsm.EffEnabled, len(x.links))
	})
}

// The local record lacks the path, but INFO shows it as enabled once the quorum has returned.
func TestPathThatIsRemovedWithoutQuorumReturnsBesideAnIdleVersion(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		w.setCut(w.replicas[0], true)
		x.reconnect()
		x.undeployVersion("/a")
		x.idleVersions["/a"] = true
		w.passInterval()
		w.setCut(w.replicas[0], false)
		w.passInterval()
		w.passInterval()
		x.wantSettled("/a", fsm.EffEnabled, 2)
	})
}

func TestRemovalOfAStoppedContextOnANewConnectionIsFinal(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		x.stop("/a")
		x.reconnect()
		delete(x.contexts, "/a")
		x.undeployVersion("/a")
		x.wantSettled("/a", notDeployed, 0)
	})
}

func TestRemovalThatAwaitsConfirmationIsLogged(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		var logged strings.Builder
		w.replicas[0].Server.log = slog.New(slog.NewTextHandler(&logged, nil))
		x.undeploy("/b")
		x.undeployVersion("/a")
		const want = `msg="removal awaits confirmation; a script must send STOP-APP before REMOVE-APP" worker=w1 context=/a source=10.0.0.1`
		if got := logged.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != 1 {
			w.t.Errorf("the log has %q, want only %q", got, want)
		}
	})
}

func TestUndeployedVersionLeavesNoneThatRuns(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.contexts["/a"] = fsm.Stopped
		x.undeployVersion("/a")
		w.wantInIntervals("/a", fsm.EffEnabled, fsm.EffDisabled)
		x.wantSettled("/a", fsm.EffStopped, 2)

		delete(x.contexts, "/b")
		x.undeployVersion("/b")
		w.passInterval()
		x.wantSettled("/b", notDeployed, 2+len(x.links)) // a removal before CONFIG raises a doubt
	})
}

func TestRegistrationBesideAnIdleVersionKeepsTheSessions(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.idleVersions["/a"] = true
		for i, l := range x.links {
			l.fail()
			w.wantInIntervals("/a", fsm.EffDisabled)
			x.wantSettled("/a", fsm.EffEnabled, i+1)
		}
	})
}

func TestFirstRegistrationWithAnIdleVersionNeedsNoConfirmation(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.shutDown()
		x.idleVersions["/a"] = true
		x.start()
		x.wantSettled("/a", fsm.EffEnabled, 0)
	})
}

func TestParallelVersionsWithoutQuorum(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		w.setCut(w.replicas[0], true)
		x.undeployVersion("/a")
		x.wantSettled("/a", fsm.EffEnabled, 1)
		x.idleVersions["/a"] = true
		x.links[0].fail()
		w.wantInIntervals("/a", fsm.EffDisabled)
		x.wantSettled("/a", fsm.EffEnabled, 2)
	})
}

func TestConfirmationOutlastsTheReplicaThatRequestedIt(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.idleVersions["/a"] = true
		x.links[2].fail()
		w.passInterval()
		x.links = x.links[1:]
		w.passInterval()
		x.wantSettled("/a", fsm.EffEnabled, 2)
	})
}

func TestLaggingFollowerRepeatsNoConfirmation(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.idleVersions["/a"] = true
		x.links[2].fail()
		w.passInterval()
		w.setCut(w.replicas[1], true)
		x.register(x.links[0])
		w.setCut(w.replicas[1], false) // it has yet to apply the ENABLE-APP
		x.wantSettled("/a", fsm.EffEnabled, 1)
	})
}

func TestDeliberateStopsNeedNoConfirmation(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.stop("/a")
		x.contexts["/a"] = fsm.Enabled // as after :stop-context
		x.wantSettled("/a", fsm.EffStopped, 0)
		x.undeploy("/b")
		x.wantSettled("/b", notDeployed, 0)
		for method, want := range map[string]fsm.Effective{"STOP-APP": fsm.EffStopped, "REMOVE-APP": notDeployed} {
			x.deploy("/b")
			w.runScript(method, "/b")
			x.wantSettled("/b", want, 0)
		}
	})
}

func TestScriptWithTheClientsUserAgentRemovesAtOnce(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		s := w.replicas[0].Server
		deliver(s, newSilentConn(s), "10.0.0.9", "REMOVE-APP", "/", "JVMRoute=w1"+appFields("/a"))
		w.wantEffective("/a", notDeployed)
	})
}

func TestConfirmationKeepsTheChangesOfAScript(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		w.runScript("DISABLE-APP", "/b")
		x.undeployVersion("/a")
		x.wantSettled("/b", fsm.EffDisabled, 1)
		x.undeployVersion("/a")
		w.runScript("STOP-APP", "/a")
		x.wantSettled("/a", fsm.EffStopped, 2)
		w.wantEffective("/b", fsm.EffDisabled)

		x.links[0].fail() // an ordinary registration undoes them
		x.wantSettled("/b", fsm.EffEnabled, 2)

		x.idleVersions["/a"] = true
		x.links[0].fail()
		w.passInterval()
		w.runScript("STOP-APP", "/a")
		x.wantSettled("/a", fsm.EffStopped, 3)
	})
}

func TestContextThatStartsDuringAConfirmationIsEnabled(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.stop("/b")
		x.undeployVersion("/a")
		w.passInterval()
		x.deploy("/b")
		x.wantSettled("/b", fsm.EffEnabled, 1)
	})
}

func TestStopDuringAConfirmationAppliesAtOnce(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.undeployVersion("/a")
		w.passInterval()
		x.stop("/a")
		w.wantEffective("/a", fsm.EffStopped)
	})
}

func TestParallelVersionsKeepTheirSessionsAndSettle(t *testing.T) {
	forEachSequence(t, func(w *world, random *rand.Rand) {
		x := w.startTomcat(pick(random, 1, 2, 3, 5))
		paths := []fsm.Path{"/a", "/b"}
		// An undeployment that opens a connection removes its path until the next registration.
		mayBeMissing := map[fsm.Path]bool{}
		for range 30 {
			p, l := pick(random, paths...), pick(random, x.links...)
			pick(random, w.passInterval, w.passInterval, l.fail, x.reconnect,
				func() { x.deploy(p) },
				func() { x.idleVersions[p] = true },
				func() { w.setCut(w.replicas[0], random.IntN(3) == 0) },
				func() {
					x.idleVersions[p] = false
					mayBeMissing[p] = mayBeMissing[p] || slices.ContainsFunc(x.links, (*link).isAboutToReconnect)
					x.undeployVersion(p)
				},
			)()
			for _, p := range paths {
				if mayBeMissing[p] && !w.isServedEverywhere(p) {
					continue
				}
				mayBeMissing[p] = false
				w.wantEffective(p, fsm.EffEnabled, fsm.EffDisabled)
			}
		}
		w.setCut(w.replicas[0], false)
		w.locked(w.replicas[0].catchUp)
		for range 5 {
			w.passInterval()
		}
		for _, p := range paths {
			x.wantSettled(p, fsm.EffEnabled, x.errors)
		}
	})
}

func TestParallelVersionsSettleThroughOneProxyAddress(t *testing.T) {
	forEachSequence(t, func(w *world, random *rand.Rand) {
		x := w.startTomcat(3)
		x.links = x.links[:1]
		l := x.links[0]
		l.proxy = sharedAddress
		passInterval := func() {
			if l.conn == nil {
				l.to = pick(random, w.replicas...)
			}
			w.passInterval()
		}
		paths := []fsm.Path{"/a", "/b"}
		for range 30 {
			p := pick(random, paths...)
			pick(random, passInterval, passInterval, passInterval, l.fail,
				func() { x.deploy(pick(random, p, "/c")) },
				func() { x.idleVersions[p] = true },
				func() { w.setCut(w.replicas[0], random.IntN(2) == 0) },
				func() {
					x.idleVersions[p] = false
					x.undeployVersion(p)
				},
			)()
			for _, p := range paths {
				w.wantEffective(p, fsm.EffEnabled, fsm.EffDisabled)
			}
		}
		w.setCut(w.replicas[0], false)
		w.locked(w.replicas[0].catchUp)
		for range 3 * registrationPeriods {
			passInterval()
		}
		for _, p := range paths {
			x.wantSettled(p, fsm.EffEnabled, x.errors)
		}
	})
}

func TestStopThatIsRepeatedOnANewConnectionIsStillConfirmed(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		sendOnNewConnection := func(p fsm.Path) {
			s := w.replicas[len(w.replicas)-1].Server
			deliver(s, newSilentConn(s), "10.0.0.1", "STOP-APP", "/", "JVMRoute=w1"+appFields(p))
		}
		x.idleVersions["/a"] = true
		x.links[0].fail()
		w.wantInIntervals("/a", fsm.EffDisabled)
		sendOnNewConnection("/a")
		w.wantEffective("/a", fsm.EffDisabled)
		sendOnNewConnection("/b") // this one repeats nothing
		w.wantEffective("/b", fsm.EffStopped)
		for range 4 {
			w.passInterval()
		}
		w.wantInIntervals("/a", fsm.EffEnabled, fsm.EffEnabled, fsm.EffEnabled)
	})
}

func TestUndeployedVersionOfADeclaredSiteLeavesNoneThatRuns(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.shutDown()
		x.settings = "&Balancer=declared"
		x.start()
		x.contexts["/a"] = fsm.Stopped
		x.undeployVersion("/a")
		w.wantInIntervals("/a", fsm.EffEnabled, fsm.EffDisabled)
		x.wantSettled("/a", fsm.EffStopped, 2)
	})
}

// The client repeats a message whose response is lost on a new connection, which has not seen its INFO.
func TestConfigThatIsRepeatedOnANewConnectionStillAllowsConfirmations(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.reconnect()
		x.broadcast("CONFIG", "/", "&Host="+x.host+"&Port=8080&Type=http")
		w.passInterval()
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
		x.wantSettled("/a", fsm.EffEnabled, 1)
	})
}

func TestScriptThatRegistersWithoutInfoRemovesAtOnce(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.shutDown()
		s := w.replicas[0].Server
		send := func(method, fields string) {
			deliver(s, newSilentConn(s), x.source, method, "/", "JVMRoute=w1"+fields)
		}
		for range 2 {
			send("CONFIG", "&Host="+x.host+"&Port=8080&Type=http")
			send("ENABLE-APP", appFields("/a"))
			send("STATUS", "&Load=50")
			w.wantEffective("/a", fsm.EffEnabled)
			send("REMOVE-APP", appFields("/a"))
			w.wantEffective("/a", notDeployed)
		}

		x.start() // the real worker takes over
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
	})
}

func TestConfigThatIsRepeatedWithoutQuorumStillAllowsConfirmations(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(1)
		x.shutDown()
		w.setCut(w.replicas[0], true)
		x.start() // only the local copy has the worker
		x.reconnect()
		x.broadcast("CONFIG", "/", "&Host="+x.host+"&Port=8080&Type=http")
		w.passInterval()
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
	})
}

func TestScriptThatTakesOverARouteAtAnotherAddressRemovesAtOnce(t *testing.T) {
	forEachClusterSize(t, func(w *world, x *instance) {
		x.crash()
		s := w.replicas[0].Server
		send := func(method, fields string) {
			deliver(s, newSilentConn(s), "10.0.0.9", method, "/", "JVMRoute=w1"+fields)
		}
		send("CONFIG", "&Host=10.0.0.9&Port=8080&Type=http")
		send("ENABLE-APP", appFields("/a"))
		send("STATUS", "&Load=50")
		w.wantEffective("/a", fsm.EffEnabled)
		send("REMOVE-APP", appFields("/a"))
		w.wantEffective("/a", notDeployed)
	})
}

func TestConfigThatIsRepeatedAtALaggingFollowerStillAllowsConfirmations(t *testing.T) {
	runWorld(t, func(w *world) {
		x := w.startTomcat(3)
		x.shutDown()
		x.links, x.isRunning = x.links[:1], true
		l, config := x.links[0], "&Host="+x.host+"&Port=8080&Type=http"
		l.proxy = sharedAddress
		w.setCut(w.replicas[1], true)
		x.send(l, "INFO", "/", "")
		x.send(l, "CONFIG", "/", config)
		w.setCut(w.replicas[1], false) // it has yet to apply the CONFIG
		l.to, l.conn = w.replicas[1], nil
		x.send(l, "CONFIG", "/", config)
		x.deploy("/a")
		x.deploy("/b")
		w.passInterval()
		x.undeployVersion("/a")
		w.wantEffective("/a", fsm.EffEnabled)
		x.wantSettled("/a", fsm.EffEnabled, 1)
	})
}
