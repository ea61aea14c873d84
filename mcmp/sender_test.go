package mcmp

import (
	"cmp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/test/testenv"
)

func TestRemovalBeforeConfigSparesLiveWorkerOnAnotherHost(t *testing.T) {
	const holder, other, app = "127.0.0.2", "127.0.0.3", "JVMRoute=w1&Alias=localhost&Context=/shop"
	for _, test := range []struct {
		name, source, target string
		preceding            []string // the earlier messages on the connection
		isGone, wantRemoved  bool
	}{
		{name: "duplicate", source: other, target: "/", preceding: []string{"INFO"}},
		{name: "duplicate without a common context", source: other, target: "/*", preceding: []string{"INFO"}},
		{name: "restart", source: holder, target: "/", preceding: []string{"INFO"}, wantRemoved: true},
		{name: "restart on another host", source: other, target: "/", preceding: []string{"INFO"}, isGone: true, wantRemoved: true},
		{name: "undeployment from a second address", source: other, target: "/", preceding: []string{"INFO", "STOP-APP"}, wantRemoved: true},
		{name: "undeployment on a new connection", source: other, target: "/", wantRemoved: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := newTestServer(t, func(_ *testServer, c *Config) {
				c.Gone = func(fsm.JVMRoute) bool { return test.isGone }
			})
			first := r.dialFrom(t, holder)
			first.roundTrip("CONFIG", "/", configAt("w1", holder))
			first.roundTrip("ENABLE-APP", "/", app)

			second := r.dialFrom(t, test.source)
			for _, method := range test.preceding {
				second.roundTrip(method, "/", app)
			}
			reply := second.roundTrip("REMOVE-APP", test.target, app)
			isRemoved := func() bool {
				n := localstate.Live(r.State(), "w1")
				return n == nil || n.Context("localhost", "/shop") == nil
			}
			if test.source == holder {
				second.Close()
				testenv.Eventually(t, "the removal applies without a CONFIG", isRemoved)
			}
			removed := isRemoved()
			if removed != test.wantRemoved || (reply.status == 200) != test.wantRemoved {
				t.Errorf("removed=%t, want %t; the reply is %v", removed, test.wantRemoved, reply)
			}
			refused := r.server.Refused()
			reported := len(refused) == 1 && refused[0].Source == other && strings.Contains(refused[0].Why, "w1 is at http://"+holder)
			if reported == test.wantRemoved {
				t.Errorf("the refused workers are %v", refused)
			}
		})
	}
}

func TestRemovalBeforeConfigSparesProvisionalWorker(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.registerProvisionally()
		duplicate := newSilentConn(m.Server)
		deliver(m.Server, duplicate, "127.0.0.2", "INFO", "/", "")
		deliver(m.Server, duplicate, "127.0.0.2", "REMOVE-APP", "/*", "JVMRoute=w1")
		m.wantServed("/blog /shop")
	})
}

// runPair runs a test with two replicas of one cluster.
func runPair(t *testing.T, test func(w *world, a, b *replica)) {
	runWorld(t, func(w *world) {
		log := w.newLog()
		test(w, w.addReplica(log), w.addReplica(log))
	})
}

// replaceDuringPartition returns a worker of b, and the worker of a that has taken its route in a partition
// that has just ended. Both send from the given IP address, unless it is empty.
func replaceDuringPartition(w *world, a, b *replica, source string) (old, replacement *instance) {
	old, replacement = w.addInstance("w1", "10.0.0.1", b), w.addInstance("w1", "10.0.0.2", a)
	old.site = b
	old.source, replacement.source = cmp.Or(source, old.host), cmp.Or(source, replacement.host)
	old.start()
	w.setCut(b, true)
	replacement.start()
	w.passInterval()
	time.Sleep(minLateSilence)
	w.setCut(b, false)
	return old, replacement
}

func TestReplacedInstanceChangesNothingAndIsReported(t *testing.T) {
	for _, reconnects := range []bool{false, true} {
		runPair(t, func(w *world, a, b *replica) {
			old, replacement := replaceDuringPartition(w, a, b, "")
			if reconnects {
				old.reconnect()
				w.locked(b.catchUp)
			}
			old.undeploy("/a")
			w.wantHoldersContexts()
			w.passInterval()
			if len(b.Refused()) != 1 || replacement.errors > 0 {
				w.t.Errorf("%v are refused, and the holder has had %d errors", b.Refused(), replacement.errors)
			}
		})
	}
}

func TestHolderRepairsWhatAnUnidentifiedSenderChangedThroughAnotherReplica(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		old, replacement := replaceDuringPartition(w, a, b, "192.0.2.1")
		old.reconnect()
		old.stop("/a")
		if w.contextsAt(a, "w1")["/a"] != fsm.Stopped {
			w.t.Error("a STOP-APP that might be the holder's was lost")
		}
		replacement.deploy("/c")
		w.passInterval()
		w.passInterval()
		w.wantHoldersContexts()
	})
}

func TestDuplicateAtTheHoldersAddressRemovesNothing(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		holder, duplicate := w.addInstance("w1", "10.0.0.1", a), w.addInstance("w1", "10.0.0.2", b)
		holder.source, duplicate.source = "192.0.2.1", "192.0.2.1"
		delete(duplicate.contexts, "/a")
		holder.start()
		duplicate.start()
		l := duplicate.links[0]
		duplicate.send(l, "INFO", "/", "")
		duplicate.send(l, "REMOVE-APP", "/*", "")
		duplicate.send(l, "CONFIG", "/", "&Host=10.0.0.2&Port=8080&Type=http")
		duplicate.send(l, "INFO", "/", "")
		duplicate.send(l, "REMOVE-APP", "/", appFields("/a"))
		b.finishPostponed(w.t.Context(), l.conn)
		l.isOK, l.conn = false, nil
		w.wantHoldersContexts()
		w.passInterval()
		if holder.errors > 0 {
			w.t.Error("the holder was disturbed")
		}
		holder.crash()
		w.passInterval() // the removal now applies, and the duplicate takes over
		w.wantHoldersContexts()
	})
}

func TestSoleInstanceIsNotAskedToRegisterAgain(t *testing.T) {
	for _, isBehindBalancer := range []bool{false, true} {
		runPair(t, func(w *world, a, b *replica) {
			x := w.addInstance("w1", "10.0.0.1", a, b)
			if isBehindBalancer {
				x.links = x.links[:1]
			}
			x.start()
			for i, change := range []func(fsm.Path){x.stop, x.deploy, x.undeploy, x.deploy} {
				x.reconnect()
				if isBehindBalancer {
					x.links[0].to = w.replicas[i%2]
				}
				change(propertyPaths[i%3])
				w.passInterval()
				w.wantHoldersContexts()
			}
			deliver(a.Server, nil, "10.9.9.9", "DISABLE-APP", "/*", "JVMRoute=w1")
			w.passInterval()
			if got := w.contextsAt(b, "w1")["/a"]; x.errors > 0 || got != fsm.Disabled {
				w.t.Errorf("the worker has had %d errors, and a script has left /a %s", x.errors, got)
			}
		})
	}
}

func TestReplacedInstanceRegainsItsRouteOnlyFromADeadOrLongSilentHolder(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		runPair(t, func(w *world, a, b *replica) {
			old, replacement := replaceDuringPartition(w, a, b, "")
			b.cfg.Gone = func(fsm.JVMRoute) bool { return true } // the replacement is silent
			holder := func() *instance {
				old.crash()
				old.start()
				return w.runningAs(w.tableOf(a).Record("w1"))
			}
			if holder() != replacement {
				w.t.Error("a reachable holder was replaced")
			}
			if crashes {
				replacement.crash()
			} else {
				time.Sleep(2 * registrationPeriods * defaultPeriod)
			}
			if holder() != old {
				w.t.Errorf("crashes=%t: the holder was not replaced", crashes)
			}
		})
	}
}

func TestFormerHolderIsRecognizedOnlyAtItsOwnAddress(t *testing.T) {
	r := newStubReplica(t, configB)
	former := believe(stateAfter(t, configA).Node("w1"))
	for source, want := range map[string]bool{hostA: true, hostB: false, "127.0.0.3": false} {
		if got := former.outlastsConnection(source, r.stored.Node("w1")); got != want {
			t.Errorf("%s: the belief outlasts its connection: %t", source, got)
		}
		x := &sender{route: "w1", source: source, belief: former}
		if err := r.checkSender(x, fsm.OpStop, r.stored); (err != nil) != want {
			t.Errorf("%s: STOP-APP: %v", source, err)
		}
	}
}

func TestSenderKeepsItsIdentityIfItsConfigIsSupersededImmediately(t *testing.T) {
	for name, stored := range map[string][]string{"removed": nil, "replaced": {configB, enableShop}} {
		r, c := newStubReplica(t, stored...), commandOf(t, configA)
		r.recordSuccess(&sender{isWorker: true}, c, r.stored, true)
		if b := r.registrations.lastBelief("w1", hostA); b.node == nil || b.node.Config != *c.Config || len(b.contexts) > 0 {
			t.Errorf("%s: the sender believes %+v with %v", name, b.node, b.contexts)
		}
	}
}

func TestConnectionRemembersALimitedNumberOfEngines(t *testing.T) {
	var d dialog
	for i := range 2 * maxEngines {
		d.remember(fsm.Command{Route: fsm.JVMRoute(strconv.Itoa(i))}, engine{})
	}
	if len(d.engines) > maxEngines+1 {
		t.Errorf("%d engines are remembered", len(d.engines))
	}
}

func TestSenderIsIdentifiedByATimelyConfig(t *testing.T) {
	a, b := stateAfter(t, configA).Node("w1"), stateAfter(t, configB).Node("w1")
	for i, c := range []struct {
		holder       *fsm.Node
		isLate, want bool
	}{{a, false, true}, {nil, false, true}, {a, true, false}, {b, false, false}} {
		x := sender{belief: believe(a), sentConfig: true, isLate: c.isLate}
		if got := x.isIdentifiedAs(c.holder); got != c.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}

func TestRegistrationEndsWithStatusOrAChangeWithoutConfig(t *testing.T) {
	for _, c := range []struct {
		op               fsm.Op
		sentConfig, ends bool
	}{{fsm.OpStatus, true, true}, {fsm.OpEnable, false, true}, {fsm.OpEnable, true, false}, {fsm.OpRemove, false, false}} {
		d := dialog{info: fsm.New()}
		d.remember(fsm.Command{Op: c.op}, engine{sentConfig: c.sentConfig})
		if got := d.info == nil; got != c.ends {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestRegisteringWorkerBelievesItsInfo(t *testing.T) {
	r := newStubReplica(t, configA)
	r.registrations.setBelief("w1", hostA, belief{conn: 2})
	from := &conn{number: 1, info: stateAfter(t, configA, enableShop), infoStale: true}
	for message, want := range map[string]bool{configA: true, removeShop: true, fullLoad: false} {
		x := r.senderOf(commandOf(t, message), &request{worker: true, workerConn: from})
		if x.node == nil || (len(x.contexts) == 1) != want || x.unconfirmed != want || x.isLate != (message != fullLoad) {
			t.Errorf("%s: got %+v", message, x)
		}
	}
}

func TestOnlyAConfigWithoutInfoResetsTheBelief(t *testing.T) {
	r := newStubReplica(t, configA, enableShop)
	for info, want := range map[*fsm.State]bool{nil: true, r.stored: false} {
		x := senderAfter(t, configA)
		x.from, x.unconfirmed = &conn{info: info}, true
		r.recordSuccess(x, commandOf(t, configA), r.stored, true)
		if x.agreesWith(r.stored.Node("w1")) != want || x.unconfirmed == want {
			t.Errorf("after INFO=%t: %+v", info != nil, x.belief)
		}
	}
}

func TestConfirmedBeliefOutlastsItsConnectionOnlyIfItIsARecentRivals(t *testing.T) {
	a, b := stateAfter(t, configA).Node("w1"), stateAfter(t, configA+"&Port=8081").Node("w1")
	for i, c := range []struct {
		holder *fsm.Node
		heard  time.Time
		want   bool
	}{{b, time.Now(), true}, {b, time.Time{}, false}, {a, time.Now(), false}, {nil, time.Now(), false}} {
		if got := (belief{node: a, heard: c.heard}).outlastsConnection(hostA, c.holder); got != c.want {
			t.Errorf("case %d: got %t", i, got)
		}
	}
}

func TestOnlyAReplacedInstanceWaitsLongerForASilentHolder(t *testing.T) {
	for _, c := range []struct {
		source, former, local string
		want                  bool
	}{
		{hostA, configA, configB, false},
		{hostB, configA, configB, true},
		{hostA, configB, configB, true},
		{hostA, configA, configA, true},
	} {
		r := newStubReplica(t, configB)
		r.setLocalRecord(c.local)
		r.isGone, r.lastSeen.start = true, time.Now()
		r.registrations.setBelief("w1", c.source, senderAfter(t, c.former).belief)
		if got := r.isGoneFor(c.source, r.stored.Node("w1")); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestWorkerIsAtItsHostAndAtItsSource(t *testing.T) {
	n := &fsm.Node{Source: hostA, Config: fsm.NodeConfig{Host: "[::1]"}}
	for source, want := range map[string]bool{hostA: true, "::1": true, hostB: false} {
		if got := isAtSource(n, source); got != want {
			t.Errorf("%s: got %t", source, got)
		}
	}
}

func TestFormerInstanceDoesNotWaitForAHolderThatHasHungUp(t *testing.T) {
	for _, closed := range []uint64{1, 2} {
		r := newStubReplica(t, configB)
		r.isGone = true
		holder, e := r.stored.Node("w1"), senderAfter(t, configB).engine
		e.conn = 2
		r.lastSeen.recordMessage("w1", true, time.Now())
		r.registrations.setBelief("w1", hostA, senderAfter(t, configA).belief)
		r.registrations.setBelief("w1", holder.Source, e.belief)
		c := &conn{number: closed}
		c.engines = map[fsm.JVMRoute]engine{"w1": e}
		isReported := false
		r.cfg.HungUp = func(fsm.JVMRoute) { isReported = true }
		r.recordHangUp(c)
		if isReported != (closed == e.conn) {
			t.Errorf("the end of connection %d of 2 is reported: %t", closed, isReported)
		}
		if got := r.isGoneFor(hostA, holder); got != (closed == e.conn) {
			t.Errorf("after the end of connection %d of 2: got %t", closed, got)
		}
		r.lastSeen.recordMessage("w1", true, time.Now())
		if r.isGoneFor(hostA, holder) {
			t.Error("a holder that has reconnected is gone")
		}
	}
}

func TestEndOfAnOldConnectionDuringAStatusIsNoHangUp(t *testing.T) {
	r := newStubReplica(t, configB)
	r.isGone = true
	holder, e := r.stored.Node("w1"), senderAfter(t, configB).engine
	e.conn = 1
	r.registrations.setBelief("w1", hostA, senderAfter(t, configA).belief)
	r.registrations.setBelief("w1", holder.Source, e.belief)
	old := &conn{number: 1}
	old.engines = map[fsm.JVMRoute]engine{"w1": e}

	r.lastSeen.recordMessage("w1", true, time.Now()) // a STATUS arrives on the next connection
	r.recordHangUp(old)
	e.conn = 2
	r.registrations.setBelief("w1", holder.Source, e.belief) // it succeeds
	if r.isGoneFor(hostA, holder) {
		t.Error("a holder with an open connection is gone")
	}
}

func TestHangUpLastsUntilTheHolderUsesANewerConnectionOrRegisters(t *testing.T) {
	const source = "127.0.0.3" // not the host that the holder has registered
	statusSucceedsOn := func(number uint64) func(*stubReplica) {
		return func(r *stubReplica) {
			b := senderAfter(t, configB).belief
			b.conn = number
			r.registrations.setBelief("w1", source, b)
		}
	}
	for name, c := range map[string]struct {
		next func(*stubReplica)
		want bool
	}{
		"a pending STATUS succeeds on an older connection": {statusSucceedsOn(1), true},
		"a pending STATUS succeeds on a newer connection":  {statusSucceedsOn(3), false},
		"a script sends CONFIG":                            {func(r *stubReplica) { r.recordRegistration(t.Context(), commandOf(t, configB)) }, false},
	} {
		r := newStubReplica(t)
		config := commandOf(t, configB)
		config.Source = source
		r.stored, _ = fsm.Preview(r.stored, config)
		r.lastSeen.recordMessage("w1", true, time.Now())
		statusSucceedsOn(2)(r)
		ended := &conn{number: 2}
		ended.engines = map[fsm.JVMRoute]engine{"w1": senderAfter(t, configB).engine}
		r.recordHangUp(ended)
		holder := r.stored.Node("w1")
		if !r.hasHungUp(holder) {
			t.Fatal("the end of the holder's connection is no hang-up")
		}
		c.next(r)
		if got := r.hasHungUp(holder); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRefusedDuplicateCannotChangeTheHoldersContexts(t *testing.T) {
	const holder, other, app = "127.0.0.2", "127.0.0.3", "JVMRoute=w1&Alias=localhost&Context=/shop"
	duplicate := configAt("w1", holder) + "&Port=8099"
	for _, test := range []struct {
		name, source string
		sendsInfo    bool
		newSource    string // of a new connection for the STOP-APP
		isRefused    bool
	}{
		{name: "on its connection", source: holder, isRefused: true},
		{name: "after INFO", source: holder, sendsInfo: true, isRefused: true},
		{name: "on a new connection from another host", source: other, newSource: other, isRefused: true},
		{name: "the holder reconnects on the same host", source: holder, newSource: holder},
		{name: "the holder uses a second address", source: other, newSource: "127.0.0.4"},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := newTestServer(t, nil)
			first := r.dialFrom(t, holder)
			first.roundTrip("CONFIG", "/", configAt("w1", holder))
			first.roundTrip("ENABLE-APP", "/", app)

			second := r.dialFrom(t, test.source)
			if test.sendsInfo {
				second.roundTrip("INFO", "/", "")
			}
			if reply := second.roundTrip("CONFIG", "/", duplicate); !strings.Contains(reply.String(), "already exists") {
				t.Fatalf("CONFIG: %v", reply)
			}
			if test.newSource != "" {
				second = r.dialFrom(t, test.newSource)
			}
			for _, method := range []string{"STOP-APP", "REMOVE-APP"} {
				reply := second.roundTrip(method, "/", app)
				if strings.Contains(reply.String(), "already exists") != test.isRefused {
					t.Errorf("%s: %v", method, reply)
				}
			}
			shop := r.State().Node("w1").Context("localhost", "/shop")
			if mayRun(shop) != test.isRefused {
				t.Errorf("the holder has %+v", shop)
			}

			first.roundTrip("REMOVE-APP", "/*", "JVMRoute=w1")
			second.roundTrip("CONFIG", "/", duplicate)
			if reply := second.roundTrip("ENABLE-APP", "/", app); reply.status != 200 {
				t.Errorf("after the holder has left: %v", reply)
			}
		})
	}
}
