package mcmp

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// transitions has the rows of decision 0024, in their order. In stateLocal and stateRequested, the worker
// has stopped /shop without a quorum. In every state, the replica has a quorum before the event.
var transitions = []struct {
	name     string
	from, to registrationState
	served   string
	event    func(*minority)
}{
	{"a message cannot be committed", stateStored, stateLocal, "/blog", (*minority).stopShopAlone},
	{"the log expires a reachable worker", stateStored, stateLocal, "/blog /shop", func(m *minority) {
		m.KeepExpired("w1")
		m.removeElsewhere()
	}},
	{"an entry changes the worker", stateLocal, stateLocal, "", func(m *minority) { m.stopElsewhere("/blog") }},
	{"STATUS, and the log differs", stateLocal, stateRequested, "/blog", func(m *minority) { m.status() }},
	{"STATUS after an unidentified change", stateStored, stateRequested, "/shop", func(m *minority) {
		m.stopElsewhere("/blog")
		m.raiseDoubt("w1")
		m.status()
	}},
	{"STATUS on a kept connection after a removal that opened it", stateStored, stateRequested, "/shop", func(m *minority) {
		m.conn = nil
		m.send("REMOVE-APP", "/", appFields("/blog"))
		m.status()
	}},
	{"second STATUS through a load balancer without a quorum", stateLocal, stateRequested, "/blog", func(m *minority) {
		m.proxy = sharedAddress
		m.setAlone(true)
		m.status()
		m.status()
	}},
	{"the replica restarts", stateLocal, stateRequested, "/blog /shop", (*minority).restart},
	{"CONFIG", stateRequested, stateLocal, "/blog", func(m *minority) { m.configure(hostA) }},
	{"the fourth MEM", stateRequested, stateLocal, "/blog", func(m *minority) {
		for range maxRequests - 1 {
			m.status()
		}
	}},
	{"STATUS, and the log agrees", stateLocal, stateStored, "/blog", func(m *minority) {
		m.stopElsewhere("/shop")
		m.status()
	}},
	{"the log has the same contexts", stateLocal, stateStored, "/blog", func(m *minority) {
		m.stopElsewhere("/shop")
		time.Sleep(2 * defaultPeriod)
	}},
	{"the log removes the worker", stateLocal, stateStored, "", func(m *minority) {
		m.removeElsewhere()
		time.Sleep(2 * defaultPeriod)
	}},
	{"another instance has the route", stateLocal, stateStored, "", func(m *minority) {
		m.removeElsewhere()
		m.configure(hostB)
		time.Sleep(2 * defaultPeriod)
	}},
	{"silence, and the log lacks a change", stateLocal, stateRequested, "/blog", func(*minority) {
		time.Sleep(2 * defaultPeriod)
	}},
}

func TestTransitionsOfARegistration(t *testing.T) {
	for _, row := range transitions {
		t.Run(row.name, func(t *testing.T) {
			runMinority(t, func(m *minority) {
				m.setAlone(false)
				if row.from != stateStored {
					m.stopShopAlone()
				}
				if row.from == stateRequested {
					m.status()
				}
				m.wantState(row.from)
				row.event(m)
				m.wantState(row.to)
				m.wantServed(row.served)
			})
		})
	}
}

func (m *minority) wantState(want registrationState) {
	m.t.Helper()
	known := m.registrations.get("w1")
	if got := known.state(); got != want {
		m.t.Fatalf("the registration is %s, want %s", got, want)
	}
}

func (m *minority) stopShopAlone() {
	m.setAlone(true)
	m.send("STOP-APP", "/", appFields("/shop"))
	m.setAlone(false)
}

func (m *minority) configure(host string) {
	m.send("CONFIG", "/", "&Port=8080&Type=http&Host="+host)
}

func (m *minority) stopElsewhere(p fsm.Path) {
	m.commitElsewhere(commandOf(m.t, "STOP-APP Alias=localhost&Context="+string(p)))
}

func (m *minority) removeElsewhere() {
	m.commitElsewhere(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true})
}
