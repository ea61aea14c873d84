package overload

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A request behaves as the proxy does: whenever it is woken, it selects a worker with room and calls Acquire.
type request struct {
	Ticket
	name    string
	workers []string // those that it can use
	session bool
	outcome Outcome
	worker  string
}

type harness struct {
	*Queue
	woken    []*request
	admitted []*request
}

func newHarness(total, perWorker, capacity int) *harness {
	q := &Queue{initial: perWorker, bounded: true, capacity: capacity}
	if q.SetLimit(total); perWorker > 0 {
		q.workers = map[string]*limit{}
	}
	return &harness{Queue: q}
}

// arrive adds a request. It has a session if its name starts with s.
func (h *harness) arrive(name string, workers ...string) *request {
	r := &request{name: name, workers: workers, session: name[0] == 's'}
	r.Wake = func() { h.woken = append(h.woken, r) }
	h.try(r)
	return r
}

func (h *harness) try(r *request) {
	r.worker = r.workers[max(0, slices.IndexFunc(r.workers, func(w string) bool { return h.HasRoom(&r.Ticket, w) }))]
	if r.outcome = h.Acquire(&r.Ticket, r.worker, r.session, true); r.outcome == Admitted {
		h.admitted = append(h.admitted, r)
	}
}

func (h *harness) leave(r *request) {
	r.Release()
	r.outcome = Refused
}

// step resumes one woken request.
func (h *harness) step(i int) {
	r := h.woken[i]
	if h.woken = slices.Delete(h.woken, i, i+1); r.outcome == Queued {
		h.try(r)
	}
}

func (h *harness) settle() {
	for len(h.woken) > 0 {
		h.step(0)
	}
}

// serve completes the admitted requests one by one, and returns their names.
func (h *harness) serve() string {
	var names []string
	for i := 0; i < len(h.admitted); i++ {
		names = append(names, h.admitted[i].name)
		h.leave(h.admitted[i])
		h.settle()
	}
	return strings.Join(names, " ")
}

func TestOrder(t *testing.T) {
	for _, c := range []struct {
		capacity       int
		arrivals, want string
	}{
		{99, "v1 v2 s1 v3 s2", "v1 s1 s2 v2 v3"},
		{99, "s0 v1 v2 s1 s2 s3 s4 s5 s6 s7 s8 s9 sA sB", "s0 s1 s2 s3 s4 s5 s6 s7 s8 s9 v1 sA sB v2"},
		{2, "v1 v2 v3 v4 s1", "v1 s1 v2"}, // v4 finds the queue full, and s1 displaces v3
		{2, "v1 s1 s2 s3 v2", "v1 s1 s2"},
		{0, "v1 s1 v2", "v1"},
	} {
		for _, limits := range [][2]int{{1, 0}, {0, 1}, {1, 1}, {1, 5}, {5, 1}} {
			h := newHarness(limits[0], limits[1], c.capacity)
			for name := range strings.FieldsSeq(c.arrivals) {
				h.arrive(name, "w1")
				h.settle()
			}
			if got := h.serve(); got != c.want {
				t.Errorf("%s with the limits %v: served %s, want %s", c.arrivals, limits, got, c.want)
			}
		}
	}
}

func TestSessionWaitsForItsWorkerOnly(t *testing.T) {
	h := newHarness(0, 1, 10)
	first, other := h.arrive("s1", "w1"), h.arrive("s2", "w2")
	session, visitor := h.arrive("s3", "w1"), h.arrive("v1", "w1", "w2")
	h.leave(other)
	if h.settle(); session.outcome != Queued || visitor.outcome != Admitted || visitor.worker != "w2" {
		t.Errorf("the session has outcome %d, and the visitor %d on %s", session.outcome, visitor.outcome, visitor.worker)
	}
	h.leave(first)
	if h.settle(); session.outcome != Admitted {
		t.Errorf("the session has outcome %d", session.outcome)
	}
}

// During a rollout, a visitor can use only the workers of one version.
func TestVisitorThatCannotUseASlotPassesItOn(t *testing.T) {
	h := newHarness(0, 1, 10)
	old, canary := h.arrive("s1", "old"), h.arrive("s2", "canary")
	v1, v2, v3 := h.arrive("v1", "old"), h.arrive("v2", "canary"), h.arrive("v3", "old")
	h.leave(canary)
	if h.settle(); v1.outcome != Queued || v2.outcome != Admitted {
		t.Fatalf("outcomes %d and %d", v1.outcome, v2.outcome)
	}
	h.leave(old)
	if h.settle(); v1.outcome != Admitted || v3.outcome != Queued {
		t.Errorf("v1 lost its place: outcomes %d and %d", v1.outcome, v3.outcome)
	}
}

// Whatever the interleaving, no limit is exceeded, no request waits while its slots are free, and none leaks.
func TestRandomOperations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		total, perWorker, capacity := rapid.IntRange(0, 5).Draw(t, "total"), rapid.IntRange(0, 2).Draw(t, "per worker"), rapid.IntRange(0, 8).Draw(t, "capacity")
		h, workers := newHarness(total, perWorker, capacity), []string{"w1", "w2", "w3"}
		var all []*request
		with := func(o Outcome) []*request {
			return slices.DeleteFunc(slices.Clone(all), func(r *request) bool { return r.outcome != o })
		}
		for range 80 {
			switch op := rapid.IntRange(0, 9).Draw(t, "operation"); {
			case op < 2:
				all = append(all, h.arrive("v", workers...))
			case op < 4:
				all = append(all, h.arrive("s", rapid.SampledFrom(workers).Draw(t, "worker")))
			case op < 7 && len(with(Outcome(op%2))) > 0:
				h.leave(rapid.SampledFrom(with(Outcome(op%2))).Draw(t, "leaves"))
			case op == 7 && len(h.woken) > 0:
				h.step(rapid.IntRange(0, len(h.woken)-1).Draw(t, "resumes"))
			case op == 8: // as the proxy does periodically
				h.woken = append(h.woken, with(Queued)...)
			default:
				h.settle()
			}
			used := map[string]int{}
			for _, r := range with(Admitted) {
				if used[r.worker]++; (perWorker > 0 && used[r.worker] > perWorker) || (total > 0 && len(with(Admitted)) > total) {
					t.Fatalf("in flight: %v", used)
				}
			}
			for _, r := range with(Queued) {
				if len(h.woken) == 0 && slices.ContainsFunc(r.workers, func(w string) bool { return h.HasRoom(&r.Ticket, w) }) {
					t.Fatalf("%s waits for %v, although only %v are in flight", r.name, r.workers, used)
				}
			}
		}
		for _, r := range all {
			h.leave(r)
		}
		for _, w := range workers {
			if l := h.workers[w]; l != nil && (l.used != 0 || l.now != Demand{}) {
				t.Errorf("%s has %+v", w, *l)
			}
		}
		if h.Len() != 0 || h.total.used != 0 || h.total.now != (Demand{}) {
			t.Errorf("%d wait, and the total has %+v", h.Len(), h.total)
		}
	})
}
