package restartgate

import (
	"testing"
	"time"
)

func second(n int64) time.Time { return time.Unix(1e9+n, 0) }

func TestWaitWithoutStatusDependsOnTheCadence(t *testing.T) {
	for cadence, want := range map[Cadence][3]bool{
		Once:     {true, true, true},
		Unknown:  {false, false, true},
		Periodic: {false, false, false},
	} {
		var g Gate
		g.Update(Status{Cadence: cadence})
		g.RecordRefusal(second(0))
		got := [3]bool{g.Admit(second(100)), g.Admit(second(129)), g.Admit(second(130))}
		if got != want {
			t.Errorf("cadence %d: admitted %v, want %v", cadence, got, want)
		}
	}
}

func TestWorkerBehindARejectingFirewallIsNotDead(t *testing.T) {
	var g Gate
	g.RecordRefusal(second(0))
	g.RecordStatus(second(1))
	g.RecordRefusal(second(2))
	if _, isDead := g.DeadSince(); isDead || !g.IsClosed() {
		t.Errorf("dead %t, closed %t", isDead, g.IsClosed())
	}
}

func TestDeathIsAdoptedOnlyOnce(t *testing.T) {
	var g Gate
	first := g.Adopt(second(0))
	g.Admit(second(1))
	g.Admit(second(31))
	again := g.Adopt(second(0))
	if !first || again {
		t.Errorf("adopted at first: %t, after the wait: %t", first, again)
	}
}

func TestProcessMustStillRunAfterItsAddressHasResponded(t *testing.T) {
	for running, want := range map[int64]bool{1: false, 3: false, 5: false, 7: true} {
		var g Gate
		g.RecordRefusal(second(0))
		g.Admit(second(2))
		g.RecordRefusal(second(4))
		g.Admit(second(6))
		g.Update(Status{Cadence: Periodic, Running: second(running)})
		got := g.Admit(second(8))
		if got != want {
			t.Errorf("running at second %d: admitted %t", running, got)
		}
	}
}

// closedGate returns the gate of a worker whose address has refused a connection at second 0.
func closedGate(s Status) *Gate {
	g := new(Gate)
	g.RecordRefusal(second(0))
	g.Update(s)
	return g
}

func TestBootingWorkerIsALastResortForMaxWait(t *testing.T) {
	g := closedGate(Status{Cadence: Periodic})
	g.Admit(second(1))
	g.RecordBooting(true)
	g.Update(Status{Cadence: Periodic, Last: second(10), Running: second(11)})
	if _, isDead := g.DeadSince(); !isDead || !g.IsClosed() || g.LacksStatus() {
		t.Errorf("dead %t, closed %t, barred %t", isDead, g.IsClosed(), g.LacksStatus())
	}
	got := [3]bool{g.Admit(second(11)), g.Admit(second(40)), g.Admit(second(41))}
	if got != [3]bool{false, false, true} || g.IsClosed() {
		t.Errorf("admitted %v, closed %t", got, g.IsClosed())
	}
}

func TestStoppedHostDelaysOnlyARestartedWorker(t *testing.T) {
	running := closedGate(Status{Cadence: Periodic})
	running.Admit(second(1))
	running.Update(Status{Cadence: Periodic, Running: second(2)})
	for name, g := range map[string]*Gate{
		"no refusal":   new(Gate),
		"script":       closedGate(Status{Cadence: Once, Last: second(1)}),
		"kept running": running,
	} {
		g.RecordBooting(true)
		if !g.Admit(second(3)) || g.IsClosed() {
			t.Errorf("%s: the worker waits", name)
		}
	}
	var g Gate
	g.RecordBooting(true)
	g.RecordStatus(second(1))
	if g.Adopt(second(0)) {
		t.Error("an outdated death was adopted")
	}
}

func TestUnobservedWorkerWaitsForAnyStatusButIsNotDead(t *testing.T) {
	var g Gate
	g.Update(Status{Cadence: Periodic})
	g.RecordUnobserved()
	if _, isDead := g.DeadSince(); isDead || !g.LacksStatus() || g.Admit(second(0)) || g.Admit(second(100)) {
		t.Errorf("dead %t, lacks STATUS %t", isDead, g.LacksStatus())
	}
	g.RecordStatus(second(-100))
	if !g.Admit(second(101)) {
		t.Error("an old STATUS does not end the wait")
	}
	if !g.Adopt(second(-50)) {
		t.Error("a death during the downtime is no longer adopted")
	}
}

func TestRefusalOutranksADowntime(t *testing.T) {
	var before, after Gate
	before.RecordRefusal(second(0))
	before.RecordUnobserved()
	after.RecordUnobserved()
	after.Adopt(second(0))
	for _, g := range []Gate{before, after} {
		isOnlyUnobserved := g.IsOnlyUnobserved()
		g.RecordStatus(second(-1))
		if _, isDead := g.DeadSince(); !isDead || isOnlyUnobserved {
			t.Errorf("dead %t, only unobserved %t", isDead, isOnlyUnobserved)
		}
	}
}
