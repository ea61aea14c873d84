package overload

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

// newProcess returns the queue of /shop in a process of a single replica.
func newProcess(c fsm.Concurrency) *Application {
	s := NewApplications(slog.New(slog.DiscardHandler))
	c.Queue = 10
	s.Update(shopSettings(c))
	return s.current.Load().list[0]
}

func acquire(t *testing.T, a *Application, worker string, want Outcome) *Ticket {
	t.Helper()
	ticket := &Ticket{Wake: func() {}}
	wantOutcome(t, a.Acquire(ticket, worker, true, want == Queued), want)
	return ticket
}

func TestSlotsOfOldProcessesCount(t *testing.T) {
	limits := fsm.Concurrency{Total: 3, PerWorker: 2}
	old, next := newProcess(limits), newProcess(limits)
	first := acquire(t, old, "w1", Admitted)
	acquire(t, old, "w1", Admitted)
	for range 2 {
		next.set.Inherit([]*Holder{{Holdings: old.set.Holdings()}})
	}
	acquire(t, next, "w1", Refused)
	acquire(t, next, "w2", Admitted)
	waiting := acquire(t, next, "w3", Queued)

	first.Release()
	moved := acquire(t, old, "w2", Admitted)
	next.set.Inherit([]*Holder{{Holdings: old.set.Holdings()}})
	if !waiting.IsWaiting() {
		t.Error("a request has a slot that has only moved to another worker")
	}
	moved.Release()
	next.set.Inherit([]*Holder{{Holdings: old.set.Holdings()}})
	if waiting.IsWaiting() {
		t.Error("a request still waits for the slot that the old process has freed")
	}
	next.set.Inherit(nil)
	if got := next.set.Usage()[0].InFlight; got != 2 {
		t.Errorf("%d slots are in use without an old process, want 2", got)
	}
}

func TestOldProcessesGetFreedSlotsOneByOne(t *testing.T) {
	for _, limits := range []fsm.Concurrency{{Total: 1}, {PerWorker: 1}} {
		next := newProcess(limits)
		running, waiting := acquire(t, next, "w1", Admitted), acquire(t, next, "w1", Queued)
		asking := Holdings{"/shop": {Slots: map[string]int{"w1": 1}, Asks: []Ask{{7, "w1"}}}}
		a, b := &Holder{Holdings: asking}, &Holder{Holdings: asking}
		want := func(when string, ofA, ofB []uint64) {
			t.Helper()
			next.set.Inherit([]*Holder{a, b})
			if !slices.Equal(a.Approved, ofA) || !slices.Equal(b.Approved, ofB) || !waiting.IsWaiting() {
				t.Errorf("%+v, %s: approved are %v and %v; waiting: %t", limits, when, a.Approved, b.Approved, waiting.IsWaiting())
			}
		}
		want("at the limit", nil, nil)
		running.Release()
		want("with a free slot", []uint64{7}, nil)
		a, b = b, a
		want("before the approval has arrived", nil, []uint64{7})
		b.Holdings = nil
		want("after the first request", []uint64{7}, nil)
	}
}

func TestRequestOfALiftedLimitIsApproved(t *testing.T) {
	holder := &Holder{Holdings: Holdings{"/blog": {Slots: map[string]int{"w1": 5}, Asks: []Ask{{1, "w1"}}}}}
	newProcess(fsm.Concurrency{Total: 1}).set.Inherit([]*Holder{holder})
	if len(holder.Approved) != 1 {
		t.Errorf("got %+v", holder)
	}
}

func TestOnlyAReplacedProcessAwaitsApproval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newProcess(fsm.Concurrency{Total: 1})
		want := func(when string, isApproved bool, takes time.Duration) {
			t.Helper()
			began := time.Now()
			if got := old.AwaitApproval("w1", time.Minute); got != isApproved || time.Since(began) != takes || old.set.Holdings().HasAsks() {
				t.Errorf("%s: got %t after %s, and %+v", when, got, time.Since(began), old.set.Holdings())
			}
		}
		want("before a restart", true, 0)

		successor, exit := context.WithCancel(t.Context())
		old.set.RequireApproval(successor, func() {
			id := old.set.Holdings()["/shop"].Asks[0].ID
			time.AfterFunc(time.Second, func() { old.set.Approve([]uint64{id, id}) })
		})
		want("with an approval", true, time.Second)
		old.set.RequireApproval(successor, func() { old.set.Approve([]uint64{1}) })
		want("with the approval of another request", false, time.Minute)
		time.AfterFunc(time.Second, exit)
		want("when the successor exits", true, time.Second)
	})
}
