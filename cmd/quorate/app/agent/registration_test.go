package agent

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/mcmp/client"
)

func TestFirstRoundRegistersWithEveryReplica(t *testing.T) {
	withFixture(t, 2, func(f *fixture) {
		a := f.connect()
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
		for _, r := range f.replicas {
			r.wantReceived("PING CONFIG INFO DISABLE-APP STATUS INFO ENABLE-APP STATUS")
		}
		f.wantLog("msg=registered address=http://127.0.0.1:8080 contexts=/shop", "0s")
		f.wantLog("the replica responds", "")
		f.wantNoWarning()

		f.forget()
		f.wantSync(a, enableApp, outcome{confirmed: true})
		for _, r := range f.replicas {
			r.wantReceived("INFO ENABLE-APP STATUS")
		}
		f.wantLog("registered", "")
	})
}

// listShop makes all replicas list the worker's context with a status.
func listShop(f *fixture, status client.Status) {
	contexts := []client.InfoContext{{Path: "/shop", Status: status}}
	for _, r := range f.replicas {
		r.always("INFO", listing("127.0.0.1", "8080", client.InfoVHost{ID: "1", Aliases: []string{"localhost"}, Contexts: contexts}))
	}
}

func TestNoReplicaStartsSessionsUntilAllRouteThem(t *testing.T) {
	lag := func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(time.Second)
		io.WriteString(w, "Type=STATUS-RSP&State=OK\n")
	}
	runCase(t, "registration", 2, func(f *fixture) {
		f.cfg.Idle = time.Minute
		f.replicas[1].script("STATUS", lag)
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, confirmed: true})
		const body = "Alias=localhost&Context=%2Fshop&JVMRoute=w1"
		f.wantBodies(disableApp, body, body)
		f.wantBodies("STATUS", slices.Repeat([]string{"JVMRoute=w1&Load=70"}, 4)...)
		f.wantTimes("STATUS", "0s 0s 1s 1s")
		f.wantTimes(enableApp, "1s 1s")
		f.wantLog("msg=registered", "1s")
	})
	runCase(t, "ready again", 2, func(f *fixture) {
		a := f.register()
		f.wantSync(a, stopApp, outcome{confirmed: true})
		listShop(f, client.Stopped)
		f.replicas[1].script("STATUS", lag)
		f.wantSync(a, enableApp, outcome{confirmed: true})
		f.wantTimes(disableApp, "0s 0s")
		f.wantTimes(enableApp, "1s 1s")
	})
	runCase(t, "no replica accepts the first round", 2, func(f *fixture) {
		for _, r := range f.replicas {
			r.always(disableApp, noLeader)
		}
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, failed: true})
		f.wantTimes(enableApp, "")
	})
	runCase(t, "a frozen replica delays only one round", 2, func(f *fixture) {
		a := f.connect()
		f.replicas[1].always(anyRequest, hang)
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
		f.wantTimes(enableApp, "4s")
	})
}

func TestAgentThatRestartsKeepsItsContextsEnabled(t *testing.T) {
	withFixture(t, 2, func(f *fixture) {
		listShop(f, client.Enabled)
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, confirmed: true})
		for _, r := range f.replicas {
			r.wantReceived("PING CONFIG INFO INFO ENABLE-APP STATUS")
		}
	})
}

func TestSingleAddressNeedsNoRoundWithDisable(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, confirmed: true})
		f.replicas[0].wantReceived("PING CONFIG INFO ENABLE-APP STATUS")
	})
}

func TestMessagesDescribeTheWorker(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Domain, f.cfg.Zone, f.cfg.Idle = "blue", "dc1", time.Minute
		f.cfg.Contexts, f.cfg.Aliases = []string{"/a", "/b"}, []string{"x", "y"}
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, confirmed: true})
		f.wantBodies("PING", "")
		f.wantBodies("CONFIG", "Domain=blue&Host=127.0.0.1&JVMRoute=w1&KeepBalancer=yes&Port=8080&StickySessionForce=no&Type=http&Zone=dc1")
		f.wantBodies("INFO", "JVMRoute=w1")
		f.wantBodies(enableApp, "Alias=x%2Cy&Context=%2Fa%2C%2Fb&JVMRoute=w1")
		f.wantBodies("STATUS", "JVMRoute=w1&Load=70")
	})
}

func TestDisableAsksForTheIdleTimeOnlyIfItIsNeeded(t *testing.T) {
	for idle, want := range map[time.Duration]string{
		0:           "Alias=localhost&Context=%2Fshop&JVMRoute=w1",
		time.Second: "Alias=localhost&Context=%2Fshop&JVMRoute=w1&ReportIdle=yes",
	} {
		withFixture(t, 1, func(f *fixture) {
			f.cfg.Idle = idle
			f.wantSync(f.register(), disableApp, outcome{confirmed: true})
			f.wantBodies(disableApp, want)
		})
	}
}

func TestStopAddsUpTheRequestsOfAllContexts(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.cfg.Contexts = []string{"/a", "/b", "/c"}
		a := f.register()
		f.replicas[0].script(stopApp, inFlight(2), inFlight(3), inFlight(0))
		f.wantSync(a, stopApp, outcome{confirmed: true, requests: 5})
		f.wantBodies(stopApp,
			"Alias=localhost&Context=%2Fa%2C%2Fb%2C%2Fc&JVMRoute=w1",
			"Alias=localhost&Context=%2Fb%2C%2Fc&JVMRoute=w1",
			"Alias=localhost&Context=%2Fc&JVMRoute=w1")
	})
}

// after delays a response, which fixes the order in which the replicas of a round respond.
func after(delay time.Duration, respond http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(delay)
		respond(w, r)
	}
}

func TestRoundCombinesTheResponsesInEitherOrder(t *testing.T) {
	for _, c := range []struct {
		name, method string
		one, other   http.HandlerFunc
		want         outcome
	}{
		{"most requests", stopApp, inFlight(4), inFlight(1), outcome{confirmed: true, requests: 4}},
		{"shortest idle time", disableApp, idleFor(time.Second), idleFor(time.Hour), outcome{confirmed: true, idle: time.Second, idleKnown: true}},
		{"one idle time", disableApp, idleFor(time.Hour), reply(""), outcome{confirmed: true, idle: time.Hour, idleKnown: true}},
		{"one is down", stopApp, inFlight(1), disconnect, outcome{confirmed: true, requests: 1}},
		{"both are down", stopApp, disconnect, disconnect, outcome{}},
		{"one rejects", stopApp, inFlight(1), noLeader, outcome{accepted: true, confirmed: true, failed: true, requests: 1}},
	} {
		for first := range 2 {
			runCase(t, c.name, 2, func(f *fixture) {
				a := f.register()
				f.replicas[0].always(c.method, after(time.Duration(first)*time.Millisecond, c.one))
				f.replicas[1].always(c.method, after(time.Duration(1-first)*time.Millisecond, c.other))
				f.wantSync(a, c.method, c.want)
			})
		}
	}
}

func TestWithdrawnWorkerReportsItsLoadEveryHalfInterval(t *testing.T) {
	for elapsed, want := range map[time.Duration]string{
		5*time.Second - 1: "STOP-APP",
		5 * time.Second:   "INFO STOP-APP STATUS",
	} {
		withFixture(t, 1, func(f *fixture) {
			a := f.register()
			f.pass(elapsed)
			f.wantSync(a, stopApp, outcome{confirmed: true})
			f.replicas[0].wantReceived(want)
		})
	}
}

func TestWorkerRegistersAgainUnlessInfoListsItsAddress(t *testing.T) {
	const unchanged, again = "INFO ENABLE-APP STATUS", "INFO CONFIG INFO ENABLE-APP STATUS"
	for _, c := range []struct {
		name, host string
		info       http.HandlerFunc
		want       string
	}{
		{"same address", "127.0.0.1", listing("127.0.0.1", "8080"), unchanged},
		{"IPv6", "::1", listing("[::1]", "8080"), unchanged},
		{"host chosen by the replica", "", listing("127.0.0.9", "8080"), unchanged},
		{"other port", "127.0.0.1", listing("127.0.0.1", "8081"), again},
		{"other host", "127.0.0.1", listing("127.0.0.9", "8080"), again},
		{"not listed", "127.0.0.1", reply(""), again},
		{"rejected", "127.0.0.1", noLeader, again},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			a := f.register()
			a.host = c.host
			f.replicas[0].script("INFO", c.info)
			f.wantSync(a, enableApp, outcome{accepted: c.want == again, confirmed: true})
			f.replicas[0].wantReceived(c.want)
			f.wantLog("registered", "")
		})
	}
}

func TestRegistrationRemovesTheContextsOfEarlierFlags(t *testing.T) {
	contexts := []client.InfoContext{{Path: "/old", Status: client.Enabled}, {Path: "/shop", Status: client.Enabled}}
	earlier := listing("127.0.0.1", "8080",
		client.InfoVHost{ID: "1", Aliases: []string{"LocalHost"}, Contexts: contexts},
		client.InfoVHost{ID: "2", Aliases: []string{"localhost", "other"}, Contexts: contexts[1:]})
	runCase(t, "accepted", 1, func(f *fixture) {
		f.replicas[0].script("INFO", earlier)
		f.wantSync(f.connect(), enableApp, outcome{accepted: true, confirmed: true})
		f.wantBodies("REMOVE-APP", "Alias=LocalHost&Context=%2Fold&JVMRoute=w1", "Alias=localhost%2Cother&Context=%2Fshop&JVMRoute=w1")
	})
	runCase(t, "failed", 1, func(f *fixture) {
		f.replicas[0].script("INFO", earlier)
		f.replicas[0].script("REMOVE-APP", disconnect)
		f.wantSync(f.connect(), enableApp, outcome{})
		f.replicas[0].wantReceived("PING CONFIG INFO REMOVE-APP")
	})
}

func TestRejectionIsFollowedByOneMoreAttempt(t *testing.T) {
	runCase(t, "rejected once", 1, func(f *fixture) {
		a := f.register()
		f.replicas[0].script(enableApp, reject("MEM: Can't read node"))
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
		f.replicas[0].wantReceived("INFO ENABLE-APP CONFIG INFO ENABLE-APP STATUS")
		f.wantNoWarning()
	})
	runCase(t, "never accepted", 1, func(f *fixture) {
		f.replicas[0].always("CONFIG", noLeader)
		a := f.connect()
		f.wantSync(a, enableApp, outcome{failed: true})
		f.wantSync(a, enableApp, outcome{failed: true})
		f.replicas[0].wantReceived("PING CONFIG CONFIG CONFIG CONFIG")
		f.wantLog(`msg="a replica has rejected a message" error="no leader"`, "0s")
		f.wantLog("registered", "")
	})
}

func TestRegisteredWorkerIsWithdrawnWithoutAQuorum(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		a := f.register()
		f.replicas[0].script(stopApp, noLeader, inFlight(2))
		f.replicas[0].always("CONFIG", noLeader)
		f.wantSync(a, stopApp, outcome{confirmed: true, failed: true, requests: 2})
		f.replicas[0].wantReceived("STOP-APP CONFIG STOP-APP")
		if !a.registered {
			f.Error("the worker no longer counts as registered")
		}
	})
}

func TestConflictEndsTheRegistrationAndNamesTheFlag(t *testing.T) {
	for advice, conflict := range map[string]http.HandlerFunc{"change --name": nameTaken, "change --host or --port": addressTaken} {
		runCase(t, advice, 1, func(f *fixture) {
			a := f.register()
			f.replicas[0].script("INFO", listing("127.0.0.9", "8080"))
			f.replicas[0].script("CONFIG", conflict)
			f.wantSync(a, enableApp, outcome{failed: true})
			if a.sendLast(f.Context(), "REMOVE-APP", "/*", url.Values{}) {
				f.Error("the agent has removed the other worker")
			}
			f.replicas[0].wantReceived("INFO CONFIG PING")
			f.wantBodies("PING", "JVMRoute=w1")
			f.wantLog(advice, "0s")
			f.wantLog("level=WARN", "0s")

			f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
			f.wantLog("msg=registered", "0s")
		})
	}
}

func TestConflictAtOneReplicaRepeatsConfigAtAll(t *testing.T) {
	withFixture(t, 2, func(f *fixture) {
		a := f.register()
		f.replicas[0].script("INFO", reply(""))
		f.replicas[0].script("CONFIG", nameTaken)
		f.wantSync(a, enableApp, outcome{confirmed: true, failed: true})
		f.forget()
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})
		f.replicas[1].wantReceived("CONFIG INFO ENABLE-APP STATUS")
	})
}

func TestOneAcceptedConfigOutweighsAConflict(t *testing.T) {
	withFixture(t, 2, func(f *fixture) {
		f.replicas[0].always("CONFIG", nameTaken)
		a := f.connect()
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true, failed: true})
		if !a.registered {
			f.Error("the worker does not count as registered")
		}
	})
}

func TestFailedReplicaReceivesOnlyPingUntilItResponds(t *testing.T) {
	withFixture(t, 2, func(f *fixture) {
		a, failing := f.register(), f.replicas[0]
		failing.always(anyRequest, disconnect)
		f.wantSync(a, enableApp, outcome{confirmed: true})
		f.pass(3 * time.Second)
		f.wantSync(a, enableApp, outcome{confirmed: true})
		failing.always(anyRequest, nil)
		f.pass(time.Minute)
		f.wantSync(a, enableApp, outcome{accepted: true, confirmed: true})

		failing.wantReceived("INFO PING PING PING CONFIG INFO ENABLE-APP STATUS")
		f.wantTimes("PING", "200ms 2.2s 4.2s")
		f.wantLog("cannot reach a replica; check that --mcmp", "200ms")
		f.wantLog(`msg="the replica responds" replica=http://127.0.0.1:6661`, "4.2s")
	})
}

func TestCanceledRoundKeepsItsLinks(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		a := f.register()
		f.replicas[0].script(stopApp, hang)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		a.sync(ctx, stopApp, 70)
		if !a.sendLast(f.Context(), "REMOVE-APP", "/*", url.Values{}) {
			f.Error("the last message was not accepted")
		}
		f.replicas[0].wantReceived("STOP-APP REMOVE-APP")
	})
}

func TestLastMessageNeedsOneReplicaAndWaitsTwoSeconds(t *testing.T) {
	for _, accepts := range []bool{true, false} {
		withFixture(t, 2, func(f *fixture) {
			a := f.register()
			f.replicas[0].always(anyRequest, hang)
			if !accepts {
				f.replicas[1].always(anyRequest, noLeader)
			}
			accepted := a.sendLast(f.Context(), "REMOVE-APP", "/*", url.Values{})
			if took := time.Since(f.began); accepted != accepts || took != 2*time.Second {
				f.Errorf("got %t after %s, want %t after 2s", accepted, took, accepts)
			}
		})
	}
}

func TestDenialIsLoggedOnceForAllReplicas(t *testing.T) {
	withFixture(t, 3, func(f *fixture) {
		for _, r := range f.replicas {
			r.always(anyRequest, replyWith(http.StatusForbidden, "see mcmp.tokens_file\n"))
		}
		f.connect()
		f.pass(time.Minute)
		f.wantLog("access denied; set --token-file", "0s")
		f.wantLog("level=WARN", "0s")
	})
}

func TestEndOfTheAgentIsNotReportedAsAnUnreachableReplica(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.replicas[0].always("PING", hang)
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		r := newRegistration(ctx, &f.cfg, &f.tasks)
		f.tasks.Wait()
		f.wantNoWarning()
		if len(r.arrivals) != 0 {
			f.Error("the replica counts as linked")
		}
	})
}

func TestThirdNotOKInARowIsLogged(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		a := f.register()
		f.replicas[0].script("STATUS", notOK, notOK, nil, notOK, notOK, notOK)
		for _, failed := range []bool{true, true, false, true, true, true} {
			f.pass(time.Second)
			f.wantSync(a, enableApp, outcome{confirmed: true, failed: failed})
		}
		f.wantLog("a replica cannot reach the application; check --host, --port and --scheme", "6s")
	})
}

func TestNotOKIsExpectedWhileTheWorkerIsWithdrawn(t *testing.T) {
	withFixture(t, 1, func(f *fixture) {
		f.replicas[0].always("STATUS", notOK)
		f.wantSync(f.connect(), stopApp, outcome{accepted: true, confirmed: true})
		f.replicas[0].wantReceived("PING CONFIG INFO STOP-APP STATUS")
	})
}

func TestHostFollowsTheLocalAddressUnlessItIsInUse(t *testing.T) {
	const (
		wildcard = "0.0.0.0"      // every host can bind it, and it is never the result of a route
		lost     = "fe80::1%none" // no host can bind it
	)
	for _, c := range []struct {
		name, flag, host      string
		registered, noArrival bool
		want                  string
	}{
		{name: "at first", want: "127.0.0.1"},
		{name: "set by the flag", flag: "shop", host: "shop", want: "shop"},
		{name: "not registered", host: wildcard, want: "127.0.0.1"},
		{name: "registered", host: wildcard, registered: true, want: wildcard},
		{name: "registered at a lost address", host: lost, registered: true, want: "127.0.0.1"},
		{name: "no replica has returned", host: lost, noArrival: true, want: lost},
	} {
		runCase(t, c.name, 1, func(f *fixture) {
			f.cfg.Host = c.flag
			if c.noArrival {
				f.replicas[0].always("PING", disconnect)
			}
			a := f.connect()
			a.host, a.registered = c.host, c.registered
			a.round(f.Context(), func(*link) error { return nil })
			if a.host != c.want {
				f.Errorf("got %q, want %q", a.host, c.want)
			}
		})
	}
}

func TestPreferredAddressIsTheFirstThatIsNotLoopback(t *testing.T) {
	loopback, first, second := net.ParseIP("127.0.0.1"), net.ParseIP("192.0.2.1"), net.ParseIP("192.0.2.2")
	for _, c := range []struct {
		local []net.IP
		want  string
	}{
		{[]net.IP{nil}, ""},
		{[]net.IP{nil, loopback, nil}, "127.0.0.1"},
		{[]net.IP{loopback, first, second}, "192.0.2.1"},
		{[]net.IP{nil, first, loopback}, "192.0.2.1"},
	} {
		if got := preferredAddress(c.local); got != c.want {
			t.Errorf("%v: got %q, want %q", c.local, got, c.want)
		}
	}
}
