package overload

import (
	"slices"
	"strings"
	"testing"
)

// arriveAll adds requests for one worker. Their names are separated by spaces.
func (h *harness) arriveAll(names, worker string) (list []*request) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, h.arrive(name, worker))
	}
	return list
}

func (h *harness) wantWoken(t *testing.T, want string) {
	t.Helper()
	var names []string
	for _, r := range h.woken {
		names = append(names, r.name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("woken: %q, want %q", got, want)
	}
}

func (h *harness) wantServed(t *testing.T, want string) {
	t.Helper()
	if got := h.serve(); got != want {
		t.Errorf("served %q, want %q", got, want)
	}
}

func wantOutcome(t *testing.T, got, want Outcome) {
	t.Helper()
	if got != want {
		t.Errorf("got the outcome %d, want %d", got, want)
	}
}

func TestExactlyCapacityRequestsCanWait(t *testing.T) {
	for _, names := range []string{"v1 v2 v3 v4 v5", "s1 s2 s3 s4 s5"} {
		h := newHarness(2, 0, 2)
		var outcomes []Outcome
		var waiting []bool
		for _, r := range h.arriveAll(names, "w1") {
			outcomes, waiting = append(outcomes, r.outcome), append(waiting, r.IsWaiting())
		}
		if !slices.Equal(outcomes, []Outcome{Admitted, Admitted, Queued, Queued, Refused}) {
			t.Errorf("%s: got the outcomes %v", names, outcomes)
		}
		if !slices.Equal(waiting, []bool{false, false, true, true, false}) || h.Len() != 2 {
			t.Errorf("%s: %d wait: %v", names, h.Len(), waiting)
		}
	}
}

func TestZeroQueueHasNoLimitAndNoCapacity(t *testing.T) {
	h := &harness{Queue: new(Queue)}
	h.arriveAll("v1 s1", "w1")
	h.SetLimit(1)
	h.arriveAll("v2 s2 v3", "w1")
	if len(h.admitted) != 2 || h.Len() != 3 {
		t.Errorf("%d were admitted, and %d wait", len(h.admitted), h.Len())
	}
}

func TestRequestThatMayNotWaitIsRefusedAndLosesItsPlace(t *testing.T) {
	h := newHarness(1, 0, 10)
	waiting := h.arriveAll("v1 v2 v3", "w1")[1]
	wantOutcome(t, h.Acquire(new(Ticket), "w1", true, false), Refused)
	wantOutcome(t, h.Acquire(&waiting.Ticket, "w1", false, false), Refused)
	h.wantServed(t, "v1 v3")
}

func TestWaitingRequestKeepsItsPlaceUnlessItNeedsAnotherSlot(t *testing.T) {
	for _, c := range []struct {
		name, arrivals string // the second arrival calls Acquire again
		worker         string
		session        bool
		want           string
	}{
		{"session", "v0 s1 s2", "w1", true, "v0 s1 s2"},
		{"visitor", "v0 v1 v2", "w1", false, "v0 v1 v2"},
		{"visitor that has selected another worker", "v0 v1 v2", "w2", false, "v0 v1 v2"},
		{"session that has failed over", "v0 s1 s2", "w2", true, "v0 s2 s1"},
		{"session that has become a visitor", "v0 s1 s2", "w1", false, "v0 s2 s1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(1, 5, 2)
			r := h.arriveAll(c.arrivals, "w1")[1]
			r.workers, r.session = []string{c.worker}, c.session
			h.try(r)
			wantOutcome(t, r.outcome, Queued)
			h.wantServed(t, c.want)
		})
	}
}

func TestAdmittedRequestExchangesItsWorker(t *testing.T) {
	h := newHarness(2, 1, 10)
	first := h.arriveAll("s1 s2", "w1")[0]
	wantOutcome(t, h.Acquire(&first.Ticket, "w1", true, true), Admitted)
	h.wantWoken(t, "")
	wantOutcome(t, h.Acquire(&first.Ticket, "w2", true, true), Admitted)
	h.wantWoken(t, "s2")
	if h.workers["w1"].used != 1 || h.workers["w2"].used != 1 || h.total.used != 2 {
		t.Errorf("%d and %d slots are used, and %d in total", h.workers["w1"].used, h.workers["w2"].used, h.total.used)
	}
}

func TestSessionThatWaitsForTheTotalGivesUpItsWorker(t *testing.T) {
	h := newHarness(1, 1, 10)
	h.arrive("s0", "w2")
	list := h.arriveAll("s1 s2", "w1")
	wantOutcome(t, h.Acquire(&list[0].Ticket, "w1", true, false), Refused)
	h.wantServed(t, "s0 s2")
}

func TestTicketLeavesOneQueueForAnother(t *testing.T) {
	h, other := newHarness(1, 0, 10), newHarness(1, 0, 10)
	first := h.arriveAll("v1 v2", "w1")[0]
	blocker := other.arrive("v3", "w1")
	if !h.HasRoom(&first.Ticket, "w1") || other.HasRoom(&first.Ticket, "w1") {
		t.Error("a slot must count in its own queue only")
	}
	other.leave(blocker)
	wantOutcome(t, other.Acquire(&first.Ticket, "w1", false, true), Admitted)
	h.wantWoken(t, "v2")
}

func TestDisplacedVisitorDoesNotQueueAgain(t *testing.T) {
	h := newHarness(1, 0, 1)
	list := h.arriveAll("v1 v2 s1", "w1")
	h.wantWoken(t, "v2")
	h.leave(list[2])
	h.settle()
	wantOutcome(t, list[1].outcome, Refused)
}

func TestSessionDisplacesAVisitorThatWasPassedOverLast(t *testing.T) {
	h := newHarness(0, 1, 2)
	h.arrive("s1", "old")
	canary := h.arrive("s2", "canary")
	h.arrive("v1", "old")
	h.leave(canary)
	h.settle()
	h.arriveAll("v2 s3 s4", "old")
	h.wantWoken(t, "v2 v1")
}

func TestSlotThatNoVisitorCanUseIsOfferedToEachOnce(t *testing.T) {
	h := newHarness(0, 1, 10)
	h.arrive("s1", "old")
	canary := h.arrive("s2", "canary")
	h.arriveAll("v1 v2", "old")
	h.leave(canary)
	for _, want := range []string{"v1", "v2"} {
		h.wantWoken(t, want)
		h.step(0)
	}
	h.wantWoken(t, "")
}

func TestDepartingSessionOffersItsSlotToAVisitorThatWasPassedOver(t *testing.T) {
	h := newHarness(0, 1, 10)
	old, canary := h.arrive("s1", "old"), h.arrive("s2", "canary")
	h.arrive("v1", "old")
	h.leave(canary)
	h.settle()
	h.arrive("s3", "canary")
	wantOutcome(t, h.Acquire(&old.Ticket, "canary", true, true), Queued)
	h.wantWoken(t, "v1")
}

func TestVisitorsGetEveryTenthSlot(t *testing.T) {
	const nine = "s s s s s s s s s "
	h := newHarness(1, 0, 99)
	h.arriveAll("v0 v1 v2 "+nine+nine+"s", "w1")
	h.wantServed(t, "v0 "+nine+"v1 "+nine+"v2 s")
}

func TestLargerLimitWakesAsManyAsItAddsSlots(t *testing.T) {
	for size, want := range map[int]string{1: "", 2: "", 3: "s1", 5: "s1 v3 v4", 0: "s1 v3 v4 v5"} {
		total := newHarness(2, 0, 10)
		total.arriveAll("v1 v2 v3 v4 v5 s1", "w1")
		total.SetLimit(size)
		total.wantWoken(t, want)

		perWorker := newHarness(0, 2, 10)
		perWorker.arriveAll("v1 v2 v3 v4 v5 s1", "w1")
		perWorker.resize(perWorker.workers["w1"], size)
		perWorker.wantWoken(t, want)
	}
}

func TestVisitorIsNotWokenForASlotThatWasFreeBefore(t *testing.T) {
	h := newHarness(5, 1, 10)
	list := h.arriveAll("v1 v2 v3", "w1")
	h.SetLimit(6)
	h.leave(list[2])
	h.wantWoken(t, "")
}

func TestDemandCountsHeldAndAwaitedSlots(t *testing.T) {
	h := newHarness(0, 1, 3)
	list := h.arriveAll("v1 s1 s2 s3 s4 v2", "w1") // s4 and v2 are refused
	h.leave(list[1])
	worker := h.workers["w1"]
	if worker.now != (Demand{2, 1}) || worker.peak != (Demand{4, 1}) {
		t.Errorf("the worker has %v, and the peak %v", worker.now, worker.peak)
	}
	if h.total.now != (Demand{2, 1}) || h.total.peak != (Demand{3, 1}) {
		t.Errorf("the total has %v, and the peak %v", h.total.now, h.total.peak)
	}
}
