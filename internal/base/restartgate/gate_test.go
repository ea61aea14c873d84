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

func TestLimitStartsWhenAReportGoesMissing(t *testing.T) {
	var g Gate
	g.Update(Status{Cadence: Periodic})
	g.RecordRefusal(second(0))
	g.Admit(second(1))
	g.Update(Status{Cadence: Periodic, IsIncomplete: true})
	got := [3]bool{g.Admit(second(100)), g.Admit(second(129)), g.Admit(second(130))}
	if got != [3]bool{false, false, true} {
		t.Errorf("admitted %v", got)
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

var noRivals = Rivals{AreAbsent: true}

// closedGate returns the gate of a worker whose address has refused a connection at second 0.
func closedGate(s Status) *Gate {
	g := new(Gate)
	g.RecordRefusal(second(0))
	g.Update(s)
	return g
}

func TestWorkerIsALastResortUnlessARivalMayHaveItsAddress(t *testing.T) {
	for name, c := range map[string]struct {
		status   Status
		isBarred bool
	}{
		"unknown rivals":       {Status{}, true},
		"no rivals":            {Status{Rivals: noRivals}, false},
		"rivals have run":      {Status{Rivals: Rivals{Running: second(1)}}, false},
		"rivals ran earlier":   {Status{Rivals: Rivals{Running: second(-1)}}, true},
		"STATUS of the worker": {Status{Last: second(1)}, false},
		"script":               {Status{Cadence: Once}, false},
	} {
		if got := closedGate(c.status).IsBarred(second(2)); got != c.isBarred {
			t.Errorf("%s: barred %t", name, got)
		}
	}
}

func TestEachDeathIsBarredUntilTheRivalsHaveBeenExamined(t *testing.T) {
	g := closedGate(Status{Rivals: noRivals})
	g.RecordRefusal(second(1))
	if g.IsBarred(second(1)) {
		t.Error("a further refusal bars a worker without rivals")
	}
	g.RecordStatus(second(2))
	g.Admit(second(2))
	g.Update(Status{Rivals: noRivals}) // computed just before the worker returned
	g.RecordRefusal(second(3))
	if !g.IsBarred(second(3)) {
		t.Error("the next death is not barred")
	}
}

func TestRivalsMustHaveRunSinceTheLastRefusal(t *testing.T) {
	g := closedGate(Status{Rivals: Rivals{Running: second(1)}})
	g.RecordRefusal(second(2))
	if !g.IsBarred(second(3)) {
		t.Error("a rival that may have crashed later does not bar the worker")
	}
}

func TestOnlyAnUnlimitedWaitEndsTheLastResort(t *testing.T) {
	for cadence, want := range map[Cadence]bool{Periodic: true, Unknown: false} {
		g := closedGate(Status{Cadence: cadence, Rivals: noRivals})
		if g.IsBarred(second(100)) {
			t.Errorf("cadence %d: the downtime counts", cadence)
		}
		g.Admit(second(100))
		if g.IsBarred(second(129)) || g.IsBarred(second(130)) != want {
			t.Errorf("cadence %d: want barred %t from second 130", cadence, want)
		}
		g.Update(Status{Cadence: cadence, Rivals: noRivals, IsIncomplete: true})
		g.Admit(second(129))
		if g.IsBarred(second(131)) != want {
			t.Errorf("cadence %d: a missing report has changed the bar", cadence)
		}
		g.RecordRefusal(second(132))
		if g.IsBarred(second(133)) {
			t.Errorf("cadence %d: still barred after another restart", cadence)
		}
	}
}

func TestBarIsSteadyForObserversWhileTheAddressRefuses(t *testing.T) {
	g := closedGate(Status{Rivals: Rivals{Running: second(1)}})
	if !g.StaysBarred(second(1)) {
		t.Error("the bar has ended, although the next refusal will renew it")
	}
	g.Admit(second(2))
	if g.StaysBarred(second(2)) {
		t.Error("the bar stays although the address responds")
	}
	if closedGate(Status{Rivals: noRivals}).StaysBarred(second(1)) {
		t.Error("a worker without rivals is barred")
	}
}

func TestBootingWorkerIsALastResortForMaxWait(t *testing.T) {
	g := closedGate(Status{Cadence: Periodic})
	g.Admit(second(1))
	g.RecordBooting(true)
	g.Update(Status{Cadence: Periodic, Last: second(10), Running: second(11)})
	if _, isDead := g.DeadSince(); !isDead || !g.IsClosed() || g.IsBarred(second(39)) {
		t.Errorf("dead %t, closed %t, barred %t", isDead, g.IsClosed(), g.IsBarred(second(39)))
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
