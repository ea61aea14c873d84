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
