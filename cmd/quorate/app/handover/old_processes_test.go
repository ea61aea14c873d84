//go:build unix

package handover

import (
	"io"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// A generation is one process of a replica.
type generation struct {
	OldProcesses
	toSuccessor *Link
	ended       <-chan struct{} // see OldProcesses.Inherit
}

func newGeneration(t *testing.T) *generation {
	g := new(generation)
	g.OnChange, g.OnMessage = func([]*OldProcess) {}, func(Message) {}
	t.Cleanup(func() { g.Release() })
	return g
}

func withRequests(n int64, m Message) Message {
	m.InFlight, m.Report = &[]route.Use{}, &Report{Clients: proxy.Clients{Requests: n}}
	return m
}

// start returns a successor that has received the message with Start.
func (g *generation) start(t *testing.T, m Message) *generation {
	link, predecessor, err := WithinProcess(nil, &g.OldProcesses)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(link.Close)
	t.Cleanup(func() { predecessor.Leave(nil) })
	next := newGeneration(t)
	g.toSuccessor, next.ended = link, next.Inherit(predecessor, m)
	return next
}

func (g *generation) wantRequests(t *testing.T, want ...int64) {
	t.Helper()
	testenv.Eventually(t, "the old processes have the expected requests", func() bool {
		return slices.EqualFunc(g.List(), want, func(p OldProcess, n int64) bool { return p.AllClients().Requests == n })
	})
}

func TestOldestProcessOutlastsTheOneInTheMiddle(t *testing.T) {
	first := newGeneration(t)
	second := first.start(t, withRequests(1, Message{Start: new(Start)}))
	third := second.start(t, withRequests(3, Message{Start: new(Start)}))

	// The link changes hands in the middle of a message.
	io.WriteString(first.toSuccessor.conn, `{"in_flight": [], "report": {"clients": {"requests": 4}}}`+"\n"+`{"in_flight": [], "report": {"cli`)
	second.wantRequests(t, 4)
	second.toSuccessor.Send(withRequests(2, Message{TakeOver: &TakeOver{OldProcesses: second.Release()}}))
	third.wantRequests(t, 4, 2)
	io.WriteString(first.toSuccessor.conn, `ents": {"requests": 5}}}`+"\n")
	second.toSuccessor.Close()
	third.wantRequests(t, 5)

	third.Send(Message{Stop: true})
	if m, err := first.toSuccessor.Receive(t.Context()); !m.Stop {
		t.Errorf("got %+v and %v", m, err)
	}
	first.toSuccessor.Close()
	third.wantRequests(t)
}

func TestSuccessorOfAKilledProcessAdoptsTheOlderOnes(t *testing.T) {
	first := newGeneration(t)
	second := first.start(t, withRequests(1, Message{Start: new(Start)}))
	third := second.start(t, withRequests(2, Message{Start: new(Start)}))
	second.Release()
	second.toSuccessor.Close()
	<-third.ended
	first.toSuccessor.Send(withRequests(7, Message{}))
	third.wantRequests(t, 7)
}

func TestRequestsOfAProcessWithoutReportsAreCounted(t *testing.T) {
	old := newGeneration(t)
	next := old.start(t, Message{Start: &Start{InFlight: []route.Use{{Requests: 1}, {Requests: 2}}}})
	next.wantRequests(t, 3)
	old.toSuccessor.Send(Message{InFlight: &[]route.Use{{Requests: 1}}})
	next.wantRequests(t, 1)
}

func TestFrozenProcessLosesItsSlotsUntilItReportsAgain(t *testing.T) {
	old := newGeneration(t)
	next := old.start(t, Message{Start: new(Start)})
	report := withRequests(4, Message{})
	report.Report.Slots = overload.Holdings{"/shop": {Slots: map[string]int{"w1": 4}}}
	holdsSlots := func() bool { return len(next.List()[0].Slots.Holdings) > 0 }
	for range 2 {
		testenv.Eventually(t, "it holds its slots", func() bool { return old.toSuccessor.Send(report) && holdsSlots() })
		testenv.Eventually(t, "it has lost them", func() bool { return !holdsSlots() })
		next.wantRequests(t, 4) // a drain still waits for them
	}
}
