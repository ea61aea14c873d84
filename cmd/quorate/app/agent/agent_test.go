package agent

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/mcmp/client"
)

// wantStop checks the order and the times of the steps of a stop.
func (f *fixture) wantStop(want string) {
	f.Helper()
	var steps []string
	for _, e := range f.eventsNamed(disableApp, stopApp, "REMOVE-APP", "SIGTERM") {
		steps = append(steps, e.at.String()+" "+strings.TrimSuffix(e.name, "-APP"))
	}
	if got := strings.Join(steps, ", "); got != want {
		f.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestWorkerIsRegisteredOnlyOnceItIsReady(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.app.always(anyRequest, replyWith(503, ""))
		f.launch(nil)
		f.pass(12 * time.Second)
		f.replicas[0].wantReceived("PING")
		f.app.always(anyRequest, nil)
		f.pass(25 * time.Second)
		f.wantTimes("CONFIG", "12.25s")
		f.wantTimes(enableApp, "12.25s 22.25s 32.25s")
		f.wantBodies("STATUS", "JVMRoute=w1&Load=70", "JVMRoute=w1&Load=70", "JVMRoute=w1&Load=70")
	})
}

func TestWorkerIsRegisteredAsSoonAsAReplicaResponds(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.replicas[0].script("PING", disconnect, disconnect)
		f.launch(nil)
		f.pass(5 * time.Second)
		f.wantTimes(enableApp, "4s")
	})
}

func TestChangeOfReadinessIsReportedImmediately(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.start(nil)
		f.app.always(anyRequest, replyWith(503, ""))
		f.pass(16 * time.Second)
		f.app.always(anyRequest, nil)
		f.pass(4 * time.Second)
		f.wantTimes(stopApp, "5s 15s")
		f.wantTimes(enableApp, "19s")
	})
}

func TestSlowReadinessPageMakesTheWorkerAStandby(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.start(nil)
		f.app.always("/shop/ready", hang)
		f.pass(15 * time.Second)
		f.app.always("/shop/ready", nil)
		f.pass(10 * time.Second)
		f.wantTimes(stopApp, "")
		reports := f.eventsNamed("STATUS")
		if first, last := reports[0].body, reports[len(reports)-1].body; first != "JVMRoute=w1&Load=0" || last != "JVMRoute=w1&Load=70" {
			f.Errorf("reported %s, and finally %s", first, last)
		}

		f.app.script("/shop/ready", hang, hang, hang)
		f.app.always(anyRequest, replyWith(503, ""))
		f.pass(20 * time.Second)
		if len(f.eventsNamed(stopApp)) == 0 {
			f.Error("an error after the timeouts does not withdraw the worker")
		}
	})
}

func TestEnableIsRepeatedOnlyToAReplicaWithAnotherView(t *testing.T) {
	view := func(status client.Status) http.HandlerFunc {
		contexts := []client.InfoContext{{Path: "/shop", Status: status}}
		return listing("127.0.0.1", "8080", client.InfoVHost{ID: "1", Aliases: []string{"localhost"}, Contexts: contexts})
	}
	withFixture(t, 1, func(f *fixture) {
		r := f.replicas[0]
		r.always("INFO", view(client.Enabled)) // left by the previous version
		f.launch(nil)
		f.pass(15 * time.Second)
		r.script("INFO", disconnect) // the replica restarts
		f.pass(time.Minute)
		f.wantTimes("CONFIG", "0s 20.2s")
		f.wantTimes(enableApp, "0s")

		f.forget()
		r.script("INFO", view(client.Stopped))
		f.pass(time.Minute)
		f.wantTimes(enableApp, "5.2s")
	})
}

func TestServerThatRespondsToNothingIsWithdrawn(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.start(nil)
		f.app.always(anyRequest, hang)
		f.pass(15 * time.Second)
		if len(f.eventsNamed(stopApp)) == 0 {
			f.Error("the worker still receives requests")
		}
	})
}

func TestFailedReportIsRetriedQuicklyFiveTimes(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.start(nil)
		f.replicas[0].script("STATUS", notOK, notOK, notOK, notOK, notOK, notOK, notOK, nil, notOK)
		f.pass(56 * time.Second)
		f.wantTimes("STATUS", "9s 10s 11s 12s 13s 14s 24s 34s 44s 45s 55s")
	})
}

func TestStopDrainsAndUnregistersBeforeItEndsTheCommand(t *testing.T) {
	for name, stop := range map[string]func(*running){
		"signal":  func(r *running) { r.f.signal() },
		"context": func(r *running) { r.cancel() },
	} {
		runCase(t, name, 1, func(f *fixture) {
			r := f.start(f.newCommand())
			stop(r)
			r.wantExit(143)
			f.wantStop("0s DISABLE, 0s STOP, 100ms STOP, 200ms REMOVE, 200ms SIGTERM")
			f.wantLog("draining", "0s")
			f.wantLog("msg=unregistered", "200ms")
			f.wantNoWarning()
		})
	}
}

func TestAgentWithoutACommandExitsWithZero(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		r := f.start(nil)
		f.signal()
		r.wantExit(0)
		f.wantStop("0s DISABLE, 0s STOP, 100ms STOP, 200ms REMOVE")
	})
}

func TestDrainNeedsTwoCountsOfZeroInARow(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		r := f.start(f.newCommand())
		f.replicas[0].script(stopApp, inFlight(2), inFlight(0), inFlight(1))
		f.signal()
		r.wantExit(143)
		f.wantTimes(stopApp, "0s 100ms 200ms 300ms 400ms")
		f.wantTimes("SIGTERM", "500ms")
	})
}

func TestDrainWaitsForTheRequestsOfEveryContext(t *testing.T) {
	for _, busy := range []string{"/a", "/b", "/c"} {
		runCase(t, busy[1:], 1, func(f *fixture) {
			f.cfg.Contexts = []string{"/a", "/b", "/c"}
			r := f.start(f.newCommand())
			ends := time.Now().Add(time.Second)
			f.replicas[0].always(stopApp, func(w http.ResponseWriter, req *http.Request) {
				if strings.HasPrefix(req.Form.Get("Context"), busy) && time.Now().Before(ends) {
					inFlight(1)(w, req)
				}
			})
			f.signal()
			r.wantExit(143)
			f.wantTimes("SIGTERM", "1.2s")
		})
	}
}

func TestStopTimeoutEndsTheDrain(t *testing.T) {
	for requests, warnedAt := range map[int]string{0: "", 1: "150ms"} {
		withFixture(t, 1, func(f *fixture) {
			f.cfg.StopTimeout = 150 * time.Millisecond
			r := f.start(f.newCommand())
			f.replicas[0].always(stopApp, inFlight(requests))
			f.signal()
			r.wantExit(143)
			f.wantStop("0s DISABLE, 0s STOP, 100ms STOP, 150ms SIGTERM, 150ms REMOVE")
			f.wantLog("stopping with requests in flight", warnedAt)
			f.wantLog("msg=unregistered", "150ms")
		})
	}
}

func TestTCPWorkerWaitsForItsOpenConnections(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Scheme = "tcp"
		f.cfg.Ready = ""
		f.cfg.StopTimeout = 150 * time.Millisecond
		r := f.start(f.newCommand())
		f.replicas[0].always(stopApp, inFlight(1))
		f.signal()
		r.wantExit(143)
		f.wantLog("stopping with open connections", "150ms")
		f.app.wantReceived("")
	})
}

func TestSecondSignalSkipsTheDrain(t *testing.T) {
	for _, c := range []struct {
		name     string
		timeLeft time.Duration
		removal  http.HandlerFunc
		want     string
	}{
		{"time for the removal", lastTimeout + 1, nil, "1s REMOVE, 1s SIGTERM"},
		{"no time for the removal", lastTimeout, nil, "1s SIGTERM, 1s REMOVE"},
		{"rejected removal", time.Minute, noLeader, "1s REMOVE, 1s SIGTERM, 1s REMOVE"},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			f.cfg.StopTimeout = duplicateWindow + c.timeLeft
			r := f.start(f.newCommand())
			f.replicas[0].always(stopApp, hang)
			f.replicas[0].script("REMOVE-APP", c.removal)
			f.signal()
			f.pass(duplicateWindow)
			f.signal()
			r.wantExit(143)
			f.wantStop("0s DISABLE, 0s STOP, " + c.want)
			f.wantLog("msg=unregistered", "1s")
			f.wantNoWarning()
		})
	}
}

func TestDuplicateSignalDoesNotSkipTheDrain(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		r := f.start(f.newCommand())
		for range 3 {
			f.signal()
			f.pass(50 * time.Millisecond)
		}
		r.wantExit(143)
		f.wantStop("0s DISABLE, 0s STOP, 100ms STOP, 200ms REMOVE, 200ms SIGTERM")
	})
}

func TestThirdSignalKillsTheCommand(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Idle = time.Hour
		child := f.newCommand()
		child.ignoresTerm = true
		r := f.start(child)
		for range 3 {
			f.pass(time.Second)
			f.signal()
		}
		r.wantExit(137)
		f.wantStop("1s DISABLE, 2s REMOVE, 2s SIGTERM")
		f.wantTimes("SIGKILL", "3s")
	})
}

func TestExitOfTheCommandEndsTheDrain(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		child := f.newCommand()
		r := f.start(child)
		f.replicas[0].always(stopApp, inFlight(1))
		f.signal()
		f.pass(50 * time.Millisecond)
		child.exit(3)
		r.wantExit(3)
		f.wantStop("0s DISABLE, 0s STOP, 50ms REMOVE, 50ms SIGTERM")
	})
}

func TestCrashIsReportedAndLeavesTheWorkerRegistered(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		child := f.newCommand()
		r := f.start(child)
		child.exit(7)
		r.wantExit(7)
		f.wantBodies("STATUS", "JVMRoute=w1&Load=-1")
		f.wantStop("0s SIGTERM")
		f.wantLog(`msg="the application has exited" status=7`, "0s")
	})
}

func TestUnconfirmedDrainEndsAfterAFixedTime(t *testing.T) {
	for _, c := range []struct {
		name     string
		response http.HandlerFunc
		want     string
	}{
		{"no replica", disconnect, "5.2s"},
		{"no quorum", noLeader, "30.2s"},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			r := f.start(f.newCommand())
			f.replicas[0].always(stopApp, inFlight(1))
			f.signal()
			f.pass(150 * time.Millisecond) // the last confirmation is at 100 ms
			f.replicas[0].always(stopApp, nil)
			f.replicas[0].always(anyRequest, c.response)
			r.wantExit(143)
			f.wantLog("no replica has confirmed the drain", c.want)
			f.wantTimes("SIGTERM", c.want)
			f.wantLog("unregistered", "")
		})
	}
}

func TestStopLeavesAnotherWorkersRegistrationAlone(t *testing.T) {
	runCase(t, "never registered", 1, func(f *fixture) {
		f.replicas[0].always("CONFIG", nameTaken)
		r := f.start(f.newCommand())
		f.signal()
		r.wantExit(143)
		f.wantStop("0s SIGTERM")
		f.wantLog("draining", "")
	})
	runCase(t, "replaced", 1, func(f *fixture) {
		f.cfg.Idle = time.Hour
		r := f.start(f.newCommand())
		f.replicas[0].always("INFO", listing("127.0.0.9", "8080"))
		f.replicas[0].always("CONFIG", nameTaken)
		f.signal()
		r.wantExit(143)
		f.wantStop("0s DISABLE, 20s SIGTERM")
	})
}

func TestDrainWaitsUntilTheSessionsAreIdle(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		name              string
		responses         []http.HandlerFunc
		disabled, stopped string
	}{
		{"a request restarts the wait", []http.HandlerFunc{idleFor(0), idleFor(0), idleFor(12 * s), idleFor(15 * s)}, "0s 10s 20s 23s", "23s 23.1s"},
		{"idle from the start", []http.HandlerFunc{idleFor(60 * s), idleFor(60 * s)}, "0s 100ms", "100ms 200ms"},
		{"no further report", []http.HandlerFunc{idleFor(2 * s)}, "0s 10s 13s", "13s 13.1s"},
		{"no quorum for a while", []http.HandlerFunc{idleFor(2 * s), noLeader, noLeader}, "0s 10s 10s 20s 25s", "25s 25.1s"},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			f.cfg.Idle = 15 * s
			r := f.start(f.newCommand())
			f.replicas[0].script(disableApp, c.responses...)
			f.signal()
			r.wantExit(143)
			f.wantTimes(disableApp, c.disabled)
			f.wantTimes(stopApp, c.stopped)
			f.wantLog("sessions are still active", "")
		})
	}
}

func TestActiveSessionsLeaveTimeForTheRequests(t *testing.T) {
	for timeout, want := range map[time.Duration]string{30 * time.Second: "24s", 205 * time.Second: "2m55s"} {
		withFixture(t, 1, func(f *fixture) {
			f.cfg.Idle, f.cfg.StopTimeout = time.Minute, timeout
			r := f.start(f.newCommand())
			f.replicas[0].always(disableApp, idleFor(3*time.Second))
			f.signal()
			r.wantExit(143)
			f.wantLog(`raise --stop-timeout" idle_for=3s`, want)
			f.wantLog("level=WARN", want)
		})
	}
}

func TestDrainDoesNotWaitForTheSessionsOfAFailedApplication(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Idle = time.Hour
		r := f.start(f.newCommand())
		f.app.always(anyRequest, disconnect)
		f.pass(6 * time.Second)
		f.forget()
		f.signal()
		r.wantExit(143)
		f.wantStop("0s STOP, 100ms STOP, 200ms REMOVE, 200ms SIGTERM")
	})
}

func TestRemainingProcessesAreKilledAfterThirtySeconds(t *testing.T) {
	for _, c := range []struct {
		remain, wantWait time.Duration
		killedAt         string
	}{
		{0, 0, ""},
		{time.Second, time.Second, ""},
		{time.Hour, 30*time.Second + pollInterval, "30.1s"},
	} {
		withFixture(t, 0, func(f *fixture) {
			child := f.newCommand()
			child.othersRemain = c.remain
			child.exit(5)
			status := child.wait()
			if took := time.Since(f.began); status != 5 || took != c.wantWait {
				f.Errorf("got the status %d after %s, want 5 after %s", status, took, c.wantWait)
			}
			f.wantTimes("SIGKILL", c.killedAt)
		})
	}
}
