package mcmp

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestOutageOfOmittedContextEndsOnlyIfWorkerWasKept(t *testing.T) {
	for isKept, want := range map[bool]int{true: 0, false: 1} {
		runMinority(t, func(m *minority) {
			m.setAlone(false)
			if isKept {
				m.KeepExpired("w1")
			}
			m.commitElsewhere(fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w1"})
			m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
			m.send("ENABLE-APP", "/", "&Alias=localhost&Context=/shop")
			m.status() // the first one can ask for the remaining contexts
			if !m.status() {
				m.t.Error("the worker could not register again")
			}
			if got := len(m.cfg.State().Outages()); got != want {
				m.t.Errorf("kept=%t: %d outages, want %d", isKept, got, want)
			}
		})
	}
}
