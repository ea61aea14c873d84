package mcmp

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestWorkerWithOneAddressFindsTheMajority(t *testing.T) {
	runPair(t, func(w *world, majority, isolated *replica) {
		x := w.addInstance("w1", "10.0.0.1", isolated)
		x.links[0].proxy = sharedAddress
		x.start()
		w.setCut(isolated, true)
		x.undeploy("/a")
		x.deploy("/c")
		for range 3 {
			if x.links[0].conn == nil {
				x.links[0].to = majority
			}
			w.passInterval()
		}
		w.wantHoldersContexts()

		x.undeploy("/c")
		w.setCut(isolated, false)
		w.passInterval()
		w.locked(isolated.catchUp)
		w.wantHoldersContexts()
		for range 2 * registrationPeriods {
			w.passInterval()
		}
		if x.errors != 1 {
			w.t.Errorf("%d errors, want 1", x.errors)
		}
	})
}

func TestSearchForTheMajorityIsLimited(t *testing.T) {
	deploy := func(x *instance) { x.deploy("/c") }
	for name, c := range map[string]struct {
		proxy  proxyAddress
		act    func(*instance)
		errors int
	}{
		"deployment":  {sharedAddress, deploy, maxSearchAttempts},
		"own address": {ownAddress, deploy, 0},
		"repetition":  {sharedAddress, func(x *instance) { x.deploy("/a") }, 0},
		"load factor": {sharedAddress, func(x *instance) { x.load = 50 }, 0},
		"restart": {sharedAddress, func(x *instance) {
			x.shutDown()
			x.start()
		}, maxSearchAttempts},
		"later change": {sharedAddress, func(x *instance) {
			x.deploy("/c")
			for range 10 {
				x.w.passInterval()
			}
			x.undeploy("/a")
		}, 2 * maxSearchAttempts},
		"slow shutdown": {sharedAddress, func(x *instance) {
			x.undeploy("/a")
			x.w.passInterval()
			x.broadcast("DISABLE-APP", "/", appFields("/b"))
			for range 3 {
				x.w.passInterval()
			}
			x.undeploy("/b")
			x.shutDown()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			runPair(t, func(w *world, _, isolated *replica) {
				x := w.addInstance("w1", "10.0.0.1", isolated)
				x.links[0].proxy = c.proxy
				x.start()
				w.setCut(isolated, true)
				c.act(x)
				for range 20 {
					w.passInterval()
					if got := w.contextsAt(isolated, "w1"); !maps.Equal(got, x.contexts) {
						w.t.Fatalf("the replica routes to %v, want %v", got, x.contexts)
					}
				}
				if x.errors != c.errors {
					w.t.Errorf("%d errors, want %d", x.errors, c.errors)
				}
			})
		})
	}
}

func TestRegistrationThatChangesTheContextsStartsNoNewSearch(t *testing.T) {
	search := majoritySearch{previous: stateAfter(t, configA).Node("w1"), attempts: maxSearchAttempts}
	for config, want := range map[string]int{configA: maxSearchAttempts, configB: 0} {
		next, _ := search.afterStatus(stateAfter(t, config, enableShop).Node("w1"), nil, true)
		if next.attempts != want {
			t.Errorf("after %s: %d attempts, want %d", config, next.attempts, want)
		}
	}
}

// newIsolatedServer starts a server that has no quorum, and applies all messages to its local copy.
func newIsolatedServer(t *testing.T) *testServer {
	return newTestServer(t, func(r *testServer, c *Config) {
		r.stale = time.Second
		r.propose = func(context.Context, fsm.Command) (fsm.Result, error) { return fsm.Result{}, ErrNoLeader }
		c.Local = func() *fsm.State {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.state.PreviewAll(r.overrides)
		}
	})
}

func TestHostHeaderIsComparedWithTheListenersAddress(t *testing.T) {
	for _, isShared := range []bool{false, true} {
		r := newIsolatedServer(t)
		host := r.addr
		if isShared {
			host = sharedAddress.listed
		}
		c := r.dial(t)
		defer c.Close()
		send := func(method, fields string) testReply {
			body := "JVMRoute=w1" + fields
			c.writeRaw(fmt.Sprintf("%s / HTTP/1.1\r\nHost: %s\r\nUser-Agent: %s1.0\r\nContent-Length: %d\r\n\r\n%s", method, host, workerAgent, len(body), body))
			return c.readReply(method)
		}
		send("CONFIG", "&Host=127.0.0.1&Port=8080&Type=http")
		send("ENABLE-APP", appFields("/a"))
		first, second := send("STATUS", "&Load=50"), send("STATUS", "&Load=50")
		if first.status != http.StatusOK || (second.kind() == "MEM") != isShared {
			t.Errorf("through %s, STATUS gets %s and then %s", host, first, second)
		}
	}
}
