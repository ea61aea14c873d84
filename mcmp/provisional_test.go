package mcmp

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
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

func TestExpiredWorkerCanWithdrawAndIsNotKeptIndefinitely(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.healWithExpiry()
		m.send("STOP-APP", "/", "&Alias=localhost&Context=/shop")
		m.wantServed("/blog")
		time.Sleep(provisionalPeriods*defaultPeriod + 2*time.Second)
		m.wantServed("")
	})
}
