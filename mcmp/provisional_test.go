package mcmp

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// healWithExpiry restores the quorum, which has expired w1 in the meantime.
func (m *minority) healWithExpiry() {
	m.setAlone(false)
	m.KeepExpired("w1")
	m.commitElsewhere(fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w1"})
}

func TestExpiredWorkerIsServedUntilItHasRegisteredAgain(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.healWithExpiry()
		if m.status() {
			m.t.Error("the worker was not asked to register again")
		}
		time.Sleep(30 * time.Second)
		m.wantServed("/blog /shop")
		m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
		m.wantServed("/blog /shop")
		if !m.reset("/blog", "/shop") {
			m.t.Error("the worker could not register again")
		}
		time.Sleep(time.Hour)
		m.wantServed("/blog /shop")
	})
}

// A STATUS that changes nothing succeeds on the state before the heal, and the replica can learn of
// the expiry before it reconciles. The worker repeats a STATUS that has timed out meanwhile.
func TestStatusThatPrecedesTheExpiryKeepsTheWorkerServed(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.healWithExpiry()
		for range 2 {
			err := m.settle(m.t.Context(), "w1", m.currentTable().Record("w1"))
			if err == nil {
				m.t.Error("the worker was not asked to register again")
			}
			m.wantServed("/blog /shop")
		}
	})
}

func TestExpiredWorkerCanWithdrawAndIsNotKeptIndefinitely(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.healWithExpiry()
		m.send("STOP-APP", "/", "&Alias=localhost&Context=/shop")
		m.wantServed("/blog")
		time.Sleep(registrationPeriods*defaultPeriod + 2*time.Second)
		m.wantServed("")
	})
}

// forgetWorker makes w1 a worker that the cluster does not know.
func (m *minority) forgetWorker() {
	m.commitElsewhere(fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w1"})
}

// registerProvisionally runs the first status interval of a new worker with two contexts.
func (m *minority) registerProvisionally() {
	m.t.Helper()
	m.forgetWorker()
	if !m.reset("/blog", "/shop") {
		m.t.Fatal("the worker did not register in one status interval")
	}
}

func TestStoppedContextDoesNotDelayProvisionalWorker(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.forgetWorker()
		m.reset("/shop")
		m.wantServed("/shop")
	})
}

func TestConflictWithProvisionalWorkerGetsNoSuccess(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.registerProvisionally()
		if _, ok := m.send("CONFIG", "/", "&Host=127.0.0.2&Port=8080&Type=http"); ok {
			m.t.Error("the route was acknowledged for a second address")
		}
	})
}

// The other side has stored the worker with other contexts than this replica has acknowledged.
func TestProvisionalWorkerResendsWhatWasNotStored(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.forgetWorker()
		m.reset("/shop")
		m.setAlone(false)
		config := m.currentTable().Record("w1").Config
		m.commitElsewhere(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &config, Source: config.Host})
		m.commitElsewhere(fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/blog", "/shop"}})
		if m.status() {
			m.t.Error("the worker was not asked for its contexts")
		}
	})
}

func TestNewWorkerIsServedWithoutQuorumAndCommittedLater(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.registerProvisionally()
		time.Sleep(time.Hour)
		m.wantServed("/blog /shop")
		m.setAlone(false)
		if m.status() {
			m.t.Error("the worker was not asked to register again")
		}
		m.wantServed("/blog /shop")
		if !m.reset("/blog", "/shop") {
			m.t.Error("the worker could not register")
		}
		time.Sleep(time.Hour)
		m.wantServed("/blog /shop")
	})
}

func TestScriptGetsNoSuccessForProvisionalRegistration(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.forgetWorker()
		m.isScript = true
		for range 3 {
			if _, ok := m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http"); ok {
				m.t.Error("an uncommitted registration was acknowledged")
			}
		}
	})
}

func TestRouteRegisteredOnBothSidesGoesToMajority(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.registerProvisionally()
		m.setAlone(false)
		winner := &fsm.NodeConfig{Host: "10.0.0.2", Port: 8080, Type: "http"}
		m.commitElsewhere(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: winner, Source: winner.Host})
		m.wantServed("")
		if m.status() || !m.cfg.State().Node("w1").New {
			m.t.Error("the STATUS of the displaced worker was applied to the other worker")
		}
		m.reset("/blog", "/shop")
		if refused := m.Refused(); len(refused) != 1 || !strings.Contains(refused[0].Why, "already exists") {
			m.t.Errorf("the conflict is reported as %v", refused)
		}
	})
}

// wantPort checks the port of the worker that receives the requests for /shop.
func (m *minority) wantPort(step string, want int) {
	m.t.Helper()
	path, _ := route.ParsePath("/shop", route.PathOptions{})
	n := route.Decide(m.currentTable(), new(route.NewFacts("localhost", path, nil))).Node
	if n == nil || n.Record().Config.Port != want {
		m.t.Fatalf("%s: the worker is %+v, want one at port %d", step, n, want)
	}
}

func TestRouteOfALostWorkerIsTakenOverWithoutQuorum(t *testing.T) {
	runMinority(t, func(m *minority) {
		messages := [][2]string{{"CONFIG", "&Host=127.0.0.1&Port=9090&Type=http"}, {"ENABLE-APP", "&Alias=localhost&Context=/shop"}, {"STATUS", "&Load=100"}}
		if _, ok := m.send(messages[0][0], "/", messages[0][1]); ok {
			m.t.Fatal("a live worker was replaced")
		}
		m.cfg.Gone = func(fsm.JVMRoute) bool { return true }
		for _, x := range messages {
			if _, ok := m.send(x[0], "/", x[1]); !ok {
				m.t.Fatalf("%s failed without a quorum", x[0])
			}
		}
		time.Sleep(time.Hour)
		m.wantPort("without a quorum", 9090)

		m.setAlone(false)
		if m.status() {
			m.t.Fatal("the worker was not asked to register again")
		}
		m.wantPort("after the heal", 9090)
		for _, x := range messages {
			if _, ok := m.send(x[0], "/", x[1]); !ok {
				m.t.Fatalf("%s failed with a quorum", x[0])
			}
			m.wantPort(x[0], 9090)
		}
		time.Sleep(time.Hour)
		m.wantPort("stored", 9090)
		if m.currentTable().IsProvisional(m.currentTable().Node("w1")) {
			m.t.Error("the worker is still provisional")
		}
	})
}
