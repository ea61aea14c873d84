package mcmp

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// A minority is a replica that can lose its quorum. It runs in virtual time, with a real routing
// table, and its worker w1 has the contexts /blog and /shop.
type minority struct {
	*Server
	t *testing.T

	started  time.Time // also when the quorum was first lost
	conn     *conn     // nil while the worker is not connected
	proxy    proxyAddress
	isScript bool // the messages do not come from the mod_cluster client

	mu      sync.Mutex
	alone   bool
	table   *route.Table
	updater route.Updater
}

func runMinority(t *testing.T, test func(*minority)) {
	synctest.Test(t, func(t *testing.T) {
		m := &minority{t: t, started: time.Now(), table: route.Compile(newState(t), route.Options{})}
		var err error
		m.Server, err = New(Config{
			DataDir: t.TempDir(),
			Propose: func(_ context.Context, c fsm.Command) (fsm.Result, error) {
				if result, idle := fsm.Idle(m.currentTable().State(), c); idle && c.Op == fsm.OpStatus && result.Code == fsm.OK {
					return result, nil // like raftnode.Replica.Propose
				}
				if m.isAlone() {
					return fsm.Result{}, ErrNoLeader
				}
				return m.commitElsewhere(c), nil
			},
			State: func() *fsm.State { return m.currentTable().State() },
			Read: func(context.Context) (*fsm.State, time.Duration, error) {
				if m.isAlone() {
					return m.currentTable().State(), time.Second + time.Since(m.started), nil
				}
				return m.currentTable().State(), 0, nil
			},
			Check:        func(context.Context, fsm.JVMRoute) error { return nil },
			CheckAddress: func(context.Context, string, string, int) error { return nil },
			InFlight:     func(context.Context, fsm.JVMRoute, fsm.Path) int { return 0 },
			Counters:     func(fsm.JVMRoute) Counters { return Counters{} },
			Gone:         func(fsm.JVMRoute) bool { return false },
			Override: func(c fsm.Command) {
				m.update(func() (*route.Table, []fsm.JVMRoute) { return m.updater.Override(m.table, c) })
			},
			Agreed: func(r fsm.JVMRoute) {
				m.update(func() (*route.Table, []fsm.JVMRoute) { return m.updater.Agreed(m.table, r) })
			},
			Local: func() *fsm.State { return m.currentTable().LocalState() },
		})
		if err != nil {
			t.Fatal(err)
		}
		m.start()
		m.reset("/blog", "/shop")
		m.wantServed("/blog /shop")
		m.setAlone(true)
		test(m)
	})
}

// start runs the server until the test ends. The cleanup waits for its last write to the data directory.
func (m *minority) start() {
	var running sync.WaitGroup
	server := m.Server
	running.Go(func() { server.Run(m.t.Context()) })
	m.t.Cleanup(running.Wait)
}

func (m *minority) update(next func() (*route.Table, []fsm.JVMRoute)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t, _ := next(); t != nil {
		m.table = t
	}
}

func (m *minority) currentTable() *route.Table {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.table
}

func (m *minority) isAlone() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.alone
}

func (m *minority) setAlone(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alone = on
}

// commitElsewhere applies c as if another replica had committed it.
func (m *minority) commitElsewhere(c fsm.Command) (result fsm.Result) {
	m.update(func() (*route.Table, []fsm.JVMRoute) {
		var s *fsm.State
		s, result = fsm.Preview(m.table.State(), c)
		return m.updater.Apply(m.table, s, []fsm.Result{result})
	})
	return result
}

// send returns the body of the reply to a message of w1, and whether the message succeeded.
func (m *minority) send(method, target, fields string) (body string, ok bool) {
	if m.conn == nil || method == "INFO" {
		m.conn = newSilentConn(m.Server)
	}
	if m.isScript {
		m.conn = nil
	}
	body, rep := deliverThrough(m.proxy, m.Server, m.conn, "127.0.0.1", method, target, "JVMRoute=w1"+fields)
	return body, rep.err == nil
}

// reset sends what the mod_cluster client sends after its start or an error, if the given contexts
// are started and the others are stopped. It reports whether all messages succeeded.
func (m *minority) reset(started ...string) bool {
	info, _ := m.send("INFO", "/", "")
	_, ok := m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
	for _, path := range []string{"/blog", "/shop"} {
		runs, enabled := slices.Contains(started, path), strings.Contains(info, path+", Status: ENABLED")
		switch app := "&Alias=localhost&Context=" + path; {
		case ok && runs && !enabled:
			_, ok = m.send("ENABLE-APP", "/", app)
		case ok && !runs && (enabled || !strings.Contains(info, path)):
			_, ok = m.send("STOP-APP", "/", app)
		}
	}
	return ok && m.status()
}

func (m *minority) status() bool {
	_, ok := m.send("STATUS", "/", "&Load=100")
	return ok
}

func (m *minority) wantServed(want string) {
	m.t.Helper()
	var got []string
	for _, target := range []string{"/blog", "/shop"} {
		path, _ := route.ParsePath(target, route.PathOptions{})
		if route.Decide(m.currentTable(), new(route.NewFacts("localhost", path, nil))).Node != nil {
			got = append(got, target)
		}
	}
	if got := strings.Join(got, " "); got != want {
		m.t.Fatalf("the replica serves %q, want %q", got, want)
	}
}

func TestWorkerRestartsWithoutQuorum(t *testing.T) {
	for _, method := range []string{"DISABLE-APP", "STOP-APP", "REMOVE-APP"} {
		t.Run(method, func(t *testing.T) {
			runMinority(t, func(m *minority) {
				m.send("STATUS", "/", "&Load=-1")
				if _, ok := m.send(method, "/*", ""); !ok {
					m.t.Error("the worker got an error, and so withholds its further messages")
				}
				time.Sleep(time.Hour)
				m.wantServed("")
				if !m.reset("/blog", "/shop") {
					m.t.Error("the worker got an error although it repeated its registration")
				}
				m.wantServed("/blog /shop")
				m.setAlone(false)
				if !m.status() {
					m.t.Error("the worker was asked for applications that the cluster has")
				}
				m.wantServed("/blog /shop")
			})
		})
	}
}

func TestStopThatFollowsFailedDisableIsRepeated(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.send("DISABLE-APP", "/", "&Alias=localhost&Context=/shop")
		m.reset("/blog")
		if got := m.currentTable().Record("w1").Context("localhost", "/shop").Status; got != fsm.Stopped {
			m.t.Errorf("/shop is %s", got)
		}
	})
}

func TestAliasChangedWithoutQuorumIsCommittedLater(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.send("REMOVE-APP", "/*", "")
		m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
		m.send("ENABLE-APP", "/", "&Alias=other&Context=/blog,/shop")
		m.send("INFO", "/", "")
		m.setAlone(false)
		if m.status() {
			m.t.Error("the worker was not asked for its applications")
		}
	})
}

func TestOverrideExpiresOnceQuorumReturns(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.isScript = true
		m.send("STOP-APP", "/*", "")
		time.Sleep(time.Hour)
		m.setAlone(false)
		time.Sleep(10 * time.Second) // the worker may still repeat the message
		m.wantServed("")
		time.Sleep(10 * time.Second)
		m.wantServed("/blog /shop")
	})
}

// The worker does not repeat a STOP-APP that has succeeded, so it must be asked for it.
func TestStopWithoutQuorumIsCommittedLater(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.send("DISABLE-APP", "/", "&Alias=localhost&Context=/shop")
		if !m.reset("/blog") {
			m.t.Error("the STOP-APP was rejected")
		}
		m.setAlone(false)
		if m.status() {
			m.t.Error("the worker was not asked for its applications")
		}
		m.wantServed("/blog")
		if !m.reset("/blog") {
			m.t.Error("the worker was asked twice")
		}
		time.Sleep(time.Hour)
		m.wantServed("/blog")
	})
}

// A STOP-APP that failed was committed after all, while this replica was cut off.
func TestStartThatOnlyStaleStateConfirmedIsCommittedLater(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.send("STOP-APP", "/*", "")
		m.reset("/blog", "/shop")
		m.setAlone(false)
		m.commitElsewhere(fsm.Command{Op: fsm.OpStop, Origin: fsm.FromWorker, Route: "w1", Whole: true})
		if m.status() || !m.reset("/blog", "/shop") {
			m.t.Error("want one error, which makes the worker send its applications")
		}
		m.wantServed("/blog /shop")
	})
}

func TestDeploymentWithoutQuorumIsServedUntilItIsCommitted(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.commitElsewhere(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
		m.reset("/blog", "/shop")
		m.reset("/blog", "/shop")
		m.setAlone(false)
		time.Sleep(defaultPeriod)
		if _, ok := m.send("STATUS", "/", "&Load=50"); ok {
			m.t.Error("the worker was not asked for its applications")
		}
		time.Sleep(defaultPeriod)
		m.wantServed("/blog /shop")
		m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
		m.wantServed("/blog /shop")

		m.send("REMOVE-APP", "/", "&Alias=localhost&Context=/shop") // changes nothing in the log
		m.wantServed("/blog")
	})
}

func TestStopIsStoredAlthoughTheWorkerTurnsToAnotherReplica(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		x := w.addInstance("w1", "10.0.0.1", b)
		x.start()
		w.setCut(b, true)
		x.stop("/a")
		x.reconnect()
		x.links[0].to = a
		w.setCut(b, false)
		for range 3 {
			w.passInterval()
			if w.contextsAt(b, "w1")["/a"] != fsm.Stopped {
				w.t.Error("the replica that has acknowledged the stop routes to the context")
			}
		}
		w.wantHoldersContexts()
	})
}

func TestLiveWorkerOnTheOtherSideRegainsItsRouteAtTheHeal(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		holder, restored := w.addInstance("w1", "10.0.0.1", a), w.addInstance("w1", "10.0.0.2", b)
		holder.site = a
		holder.start()
		w.setCut(b, true)
		restored.start()
		if w.runningAs(w.tableOf(b).Record("w1")) != restored {
			w.t.Error("the restored worker is not served")
		}
		w.setCut(b, false)
		restored.undeploy("/a")
		w.passInterval()
		w.wantHoldersContexts()
	})
}

func TestSettingsThatChangedWithoutQuorumAreStored(t *testing.T) {
	runPair(t, func(w *world, a, b *replica) {
		x := w.addInstance("w1", "10.0.0.1", b)
		x.start()
		w.setCut(b, true)
		x.shutDown()
		x.settings = "&Timeout=5"
		x.start()
		w.setCut(b, false)
		w.passInterval()
		w.passInterval()
		if got := a.cfg.State().Node("w1").Config.Timeout; got != 5000 || x.errors != 1 || b.cfg.Local() != b.cfg.State() {
			w.t.Errorf("the timeout is %d ms after %d errors, or the local copy remains", got, x.errors)
		}
	})
}

func TestScriptGetsSuccessWithoutQuorumOnlyForWhatIsStored(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.isScript = true
		_, isStopAccepted := m.send("STOP-APP", "/*", "")
		_, isStartAccepted := m.send("ENABLE-APP", "/", appFields("/shop"))
		if isStopAccepted || !isStartAccepted {
			m.t.Errorf("STOP-APP accepted: %t; ENABLE-APP accepted: %t", isStopAccepted, isStartAccepted)
		}
		m.wantServed("/shop")
	})
}

func TestConfigWithoutQuorumIsRefusedForADuplicate(t *testing.T) {
	r := newStubReplica(t, configB)
	if err := r.applyLocally(commandOf(t, configA)); !isRejection(err) || r.local != nil {
		t.Errorf("got %v, has a local record=%t", err, r.local != nil)
	}
}

func TestReviewEndsOnlyAnOutrankedRecordEarly(t *testing.T) {
	r := newStubReplica(t, configA, enableShop)
	r.setLocalRecord() // the worker has shut down
	r.reviewLocalRecord(t.Context(), r.stored, "w1")
	if r.local == nil {
		t.Error("the record of a removal has ended early")
	}
	r.setLocalRecord(configB)
	r.registrations.setBelief("w1", hostA, belief{node: r.stored.Node("w1"), unconfirmed: true})
	r.reviewLocalRecord(t.Context(), r.stored, "w1")
	if r.local != nil {
		t.Error("the record of another instance remains")
	}
	r.wantProposed()
}

func TestLocalRecordLastsLongerWhileItsWorkerMustRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const short, long = defaultPeriod * 3 / 2, registrationPeriods * defaultPeriod
		r := newStubReplica(t, configA, enableShop, fullLoad)
		for x, want := range map[*registration]time.Duration{{}: short, {isKept: true}: long, {isRequested: true}: long} {
			r.extendLocalRecord("w1", x)
			if time.Until(x.localUntil) != want {
				t.Errorf("%+v must last %s", *x, want)
			}
		}
		now := time.Now()
		for x, want := range map[*registration]time.Time{{}: {}, {localUntil: now}: now.Add(long), {localUntil: now, isRequested: true}: now} {
			r.requestRegistration("w1", x)
			if !x.isRequested || !x.localUntil.Equal(want) {
				t.Errorf("after a request, %+v must last until %s", *x, want)
			}
		}
	})
}

func TestKeptWorkerIsLogged(t *testing.T) {
	r, logged := newStubReplica(t, configA), new(logs)
	r.log = slog.New(slog.NewTextHandler(logged, nil))
	r.KeepExpired("w1")
	if got := logged.count(`keeping an expired worker until it registers again" worker=w1`); got != 1 {
		t.Errorf("%d messages, want 1", got)
	}
}

func TestLogConfirmsOnlyTheHoldersUnconfirmedBelief(t *testing.T) {
	for _, c := range []struct {
		config            string
		unconfirmed, want bool
	}{{configA, true, true}, {configA, false, false}, {configB, true, false}} {
		b := senderAfter(t, c.config).belief
		b.unconfirmed = c.unconfirmed
		x := registration{isRequested: true, beliefs: map[string]belief{hostA: b}}
		if x.confirmBeliefs(stateAfter(t, configA).Node("w1")) || x.isRequested == c.want || (c.want && x.beliefs[hostA].unconfirmed) {
			t.Errorf("%+v: got %+v", c, x)
		}
	}
}

func TestExpiredRecordOfAMisinformedWorkerReachesTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		local                []string
		isGone, wasRequested bool
		commitErr            error
		want                 []fsm.Op
	}{
		"running":       {local: []string{configA}, want: []fsm.Op{fsm.OpStatus}},
		"failed commit": {local: []string{configA}, commitErr: errCommit, want: []fsm.Op{fsm.OpStatus}},
		"already asked": {local: []string{configA}, wasRequested: true},
		"shut down":     {isGone: true, want: []fsm.Op{fsm.OpRemove}},
		"started again": {},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStubReplica(t, configA, enableShop, fullLoad)
			r.local, r.isGone, r.commitErr = stateAfter(t, c.local...), c.isGone, c.commitErr
			r.registrations.setBelief("w1", hostA, belief{node: r.stored.Node("w1"), unconfirmed: true})
			r.registrations.update("w1", func(x *registration) { x.localUntil, x.isRequested = time.Now(), c.wasRequested })
			r.reviewLocalRecord(t.Context(), r.stored, "w1")
			r.wantProposed(c.want...)
			x := r.registrations.get("w1")
			if x.localUntil.After(time.Now()) != (c.want != nil) || x.isRequested != (c.commitErr == nil) {
				t.Errorf("got %+v", x)
			}
		})
	}
}

func TestOwnCommandHasAnIDAndNamesItsReplica(t *testing.T) {
	r := newStubReplica(t)
	var got, empty fsm.Command
	r.cfg.Name = "lb1"
	r.cfg.Propose = func(_ context.Context, c fsm.Command) (fsm.Result, error) {
		got = c
		return fsm.Result{}, errCommit
	}
	if err := r.commitOwn(t.Context(), empty); err != errCommit || got.Replica != "lb1" || got.ID == empty.ID {
		t.Errorf("proposed %+v: %v", got, err)
	}
}

func TestLocalRecordIgnoresWhatCannotChangeIt(t *testing.T) {
	shop, all := commandOf(t, removeShop), fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true}
	for name, c := range map[string]struct {
		local         string
		command       fsm.Command
		isEarly, want bool
	}{
		"shutdown":             {configA, all, false, true},
		"early removal of all": {configA, all, true, false},
		"early removal of one": {configA, shop, true, true},
		"other instance":       {configB, shop, false, false},
		"repetition":           {configA, commandOf(t, fullLoad), false, false},
	} {
		r, x := newStubReplica(t), senderAfter(t, configA)
		r.setLocalRecord(c.local, enableShop, fullLoad)
		if c.isEarly {
			x.from = &conn{info: r.stored}
		}
		applied := false
		r.cfg.Override = func(fsm.Command) { applied = true }
		r.updateLocalRecord(x, c.command)
		if applied != c.want {
			t.Errorf("%s: applied=%t", name, applied)
		}
	}
}
