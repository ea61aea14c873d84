package mcmp

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/worker/restartgate"
)

func TestSilenceIsMeasuredInStatusPeriods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLastSeenTracker(time.Now())
		wait := func(d time.Duration) { time.Sleep(d) } // uses synctest's fake clock
		silent := func(r fsm.JVMRoute) bool { return h.forRoute(r, time.Now()).Silent() }
		if wait(14 * time.Second); silent("never") {
			t.Error("a replica that has just come up calls a worker silent")
		}
		if wait(2 * time.Second); !silent("never") {
			t.Error("a worker never heard of is not silent after 1.5 default periods")
		}
		h.recordMessage("w1", false, time.Now()) // record a CONFIG
		if silent("w1") {
			t.Error("just registered, and silent")
		}
		for range 5 {
			h.recordMessage("w1", true, time.Now())
			wait(time.Millisecond)
			h.recordMessage("w1", true, time.Now()) // a duplicate does not affect the period
			wait(2 * time.Second)
		}
		if got := h.forRoute("w1", time.Now()); got.Period < 1900*time.Millisecond || got.Period > 2100*time.Millisecond || got.Silent() {
			t.Errorf("a period of 2 s is taken for %+v", got)
		}
		if wait(1100 * time.Millisecond); !silent("w1") {
			t.Error("not silent after 1.5 periods")
		}
		h.recordMessage("gone", true, time.Now())
		h.prune(func(r fsm.JVMRoute) bool { return r == "w1" }, time.Now())
		h.prune(func(fsm.JVMRoute) bool { return false }, time.Now()) // not yet due
		all := h.list(time.Now())
		if len(all) != 1 || len(h.routes) != 1 {
			t.Errorf("%v", all)
		}
	})
}

func TestOnlyRegisteredWorkersAreTracked(t *testing.T) {
	r := newTestServer(t, nil)
	r.register(t, "w1", 8080)
	r.register(t, "w2", 8081)
	r.roundTrip(t, "STATUS", "/", "JVMRoute=nope&Load=1")
	if h := r.server.Heard(); len(h) != 2 || h["w1"].Silent() {
		t.Errorf("%v", h)
	}
	r.roundTrip(t, "REMOVE-APP", "/*", "JVMRoute=w1")
	r.server.lastSeen.mu.Lock()
	r.server.lastSeen.pruned = time.Time{} // make the next pruning due
	r.server.lastSeen.mu.Unlock()
	if h := r.server.Heard(); len(h) != 1 || h["w2"].Period != defaultPeriod {
		t.Errorf("%v", h)
	}
}

// Two workers restart with swapped addresses. Both addresses are reachable, and neither worker has
// been silent for long.
func TestExchangedAddresses(t *testing.T) {
	r := newTestServer(t, nil)
	r.register(t, "w1", 8081)
	r.register(t, "w2", 8082)
	for _, step := range []struct{ body, want string }{
		{"JVMRoute=w1&Host=127.0.0.1&Port=8082&Type=http", `500 MEM: Node with "w1" JVMRoute already exists`},
		{"JVMRoute=w2&Host=127.0.0.1&Port=8081&Type=http", "200"},
		{"JVMRoute=w1&Host=127.0.0.1&Port=8082&Type=http", "200"},
	} {
		if a := r.roundTrip(t, "CONFIG", "/", step.body); a.String() != step.want {
			t.Errorf("%s: %s, want %s", step.body, a, step.want)
		}
	}
	for route, port := range map[fsm.JVMRoute]int{"w1": 8082, "w2": 8081} {
		if n := localstate.Live(r.State(), route); n == nil || n.Config.Port != port {
			t.Errorf("%s: %+v", route, n)
		}
	}
}

// Other workers cannot take over the address or the route of a live worker.
func TestAddressIsKept(t *testing.T) {
	for name, others := range map[string][]string{
		"two of one name":           {"JVMRoute=w1&Host=127.0.0.1&Port=8083&Type=http", "JVMRoute=w1&Host=127.0.0.1&Port=8084&Type=http"},
		"two of one address":        {"JVMRoute=w2&Host=127.0.0.1&Port=8081&Type=http", "JVMRoute=w3&Host=127.0.0.1&Port=8081&Type=http"},
		"STATUS since the first":    {"JVMRoute=w1&Host=127.0.0.1&Port=8083&Type=http", "", "JVMRoute=w2&Host=127.0.0.1&Port=8081&Type=http"},
		"from elsewhere":            {"JVMRoute=w2&Host=10.0.0.4&Port=80&Type=http", "JVMRoute=far&Host=127.0.0.1&Port=8083&Type=http"},
		"the same, the other order": {"JVMRoute=far&Host=127.0.0.1&Port=8083&Type=http", "JVMRoute=w2&Host=10.0.0.4&Port=80&Type=http"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestServer(t, nil)
			r.register(t, "w1", 8081)
			r.roundTrip(t, "CONFIG", "/", "JVMRoute=far&Host=10.0.0.4&Port=80&Type=http")
			for _, body := range others {
				if body == "" {
					r.roundTrip(t, "STATUS", "/", "JVMRoute=w1&Load=50")
				} else if a := r.roundTrip(t, "CONFIG", "/", body); a.kind() != "MEM" {
					t.Errorf("%s: %s", body, a)
				}
			}
			for route, url := range map[fsm.JVMRoute]string{"w1": "http://127.0.0.1:8081", "far": "http://10.0.0.4:80"} {
				if n := localstate.Live(r.State(), route); n == nil || n.Config.URL() != url {
					t.Errorf("%s is %+v", route, n)
				}
			}
		})
	}
}

func TestRegisteringAgainResetsStatusPeriod(t *testing.T) {
	r := newTestServer(t, nil)
	r.register(t, "w1", 8080)
	r.server.lastSeen.recordMessage("w1", true, time.Now())
	r.server.lastSeen.recordMessage("w1", true, time.Now().Add(time.Minute))
	r.roundTrip(t, "REMOVE-APP", "/*", "JVMRoute=w1")
	r.register(t, "w1", 8080)
	if h, _ := r.server.HeardFrom("w1"); h.Period != defaultPeriod {
		t.Errorf("got a period of %s, want %s", h.Period, defaultPeriod)
	}
}

func TestCadenceFollowsTheSenderAndItsMessages(t *testing.T) {
	// C is a CONFIG, w the STATUS of a worker, and s that of a script.
	for messages, want := range map[string]restartgate.Cadence{
		"Cs":    restartgate.Once,
		"CsCs":  restartgate.Once,
		"Css":   restartgate.Unknown,
		"Cw":    restartgate.Unknown,
		"Cww":   restartgate.Periodic,
		"CwwCw": restartgate.Periodic,
		"CwwCs": restartgate.Once,
	} {
		h := newLastSeenTracker(time.Now())
		for _, m := range messages {
			h.recordMessage("w1", m != 'C', time.Now())
			if m != 'C' {
				h.recordCadence("w1", m == 'w')
			}
		}
		if got := h.forRoute("w1", time.Now()).Cadence; got != want {
			t.Errorf("%s: got %d, want %d", messages, got, want)
		}
	}
}

func TestWorkerHasMovedOnlyWhileBothClaimsAreRecent(t *testing.T) {
	const expired = claimTTL + time.Second
	for name, c := range map[string]struct {
		ownAge, otherAge time.Duration
		want             bool
	}{
		"both are recent":             {claimTTL, claimTTL, true},
		"its own claim has expired":   {expired, 0, false},
		"the other claim has expired": {0, expired, false},
	} {
		now := time.Now()
		h := newLastSeenTracker(now)
		claim := func(r fsm.JVMRoute, host string, age time.Duration) {
			h.recordClaim(fsm.Command{Route: r, Source: host, Config: &fsm.NodeConfig{Host: host}}, now.Add(-age))
		}
		claim("w1", "192.0.2.2", c.ownAge)
		claim("w2", "192.0.2.1", c.otherAge)
		registered := &fsm.Node{Route: "w1", Config: fsm.NodeConfig{Host: "192.0.2.1"}}
		if got := h.hasMoved(registered, now); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
