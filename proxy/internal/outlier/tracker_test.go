package outlier

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A simulation sends new sessions to workers in round-robin order, subject to their experiments.
type simulation struct {
	workers                []*Tracker
	random                 *rand.Rand
	now                    time.Time
	turn, requests, failed int
}

func newSimulation(workers int) *simulation {
	s := &simulation{random: rand.New(rand.NewPCG(1, 2)), now: time.Unix(1e9, 0)}
	for range workers {
		s.workers = append(s.workers, new(Tracker))
	}
	return s
}

// tick simulates one second. The fails function receives the worker that round-robin selected and
// the worker that serves the request.
func (s *simulation) tick(rate int, fails func(selected, serving int) bool) {
	n := len(s.workers)
	counters := make([]Counter, n)
	for range rate {
		selected, serving := s.turn%n, s.turn%n
		s.turn++
		var group *Group
		if x := s.workers[selected].Experiment(); x != nil {
			var toWorker bool
			if group, toWorker = x.Assign(s.random.Uint32()); !toWorker {
				serving = (selected + 1) % n
			}
		}
		failed := fails(selected, serving)
		if group != nil {
			group.Start()
			group.Finish(failed)
		}
		counters[serving].Add(failed)
		if s.requests++; failed {
			s.failed++
		}
	}
	s.now = s.now.Add(time.Second)
	for i, w := range s.workers {
		w.Decay(s.now)
		w.Add(s.now, Counts{}, counters[i].Take())
	}
	Evaluate(s.now, s.workers, n/2)
}

func TestFailingWorkerIsEjectedAndReadmitted(t *testing.T) {
	broken := func(_, serving int) bool { return serving == 0 }
	for _, c := range []struct{ workers, rate int }{{3, 200}, {2, 2}} {
		s := newSimulation(c.workers)
		for i := 0; !s.workers[0].Ejected(); i++ {
			if s.tick(c.rate, broken); i > 200 {
				t.Fatalf("%+v: the worker is not ejected", c)
			}
		}
		s.requests, s.failed = 0, 0
		for range 900 {
			s.tick(c.rate, broken)
		}
		if 100*s.failed >= s.requests {
			t.Errorf("%+v: %d of %d new sessions failed after the ejection", c, s.failed, s.requests)
		}
		for range 300 {
			s.tick(c.rate, func(_, _ int) bool { return false })
		}
		if s.workers[0].Outlier() {
			t.Errorf("%+v: still an outlier after recovery: %s", c, s.workers[0].Reason())
		}
	}
}

func TestSteeredBadRequestsEjectNoWorker(t *testing.T) {
	for name, fails := range map[string]func(selected, serving int) bool{
		"all workers":              func(_, _ int) bool { return true },
		"aligned with round-robin": func(selected, _ int) bool { return selected == 0 },
	} {
		s := newSimulation(3)
		for range 3600 {
			s.tick(200, fails)
			for i, w := range s.workers {
				if w.Ejected() {
					t.Fatalf("%s: worker %d was ejected: %s", name, i, w.Reason())
				}
			}
		}
	}
}

func TestResumedEjectionKeepsItsReason(t *testing.T) {
	now := time.Now()
	old, next := Tracker{evidence: "all failed"}, Tracker{}
	old.eject(now)
	next.ResumeEjection(now, old.Reason())
	Evaluate(now, []*Tracker{&next, {}}, 1)
	if !next.Ejected() || next.Reason() != old.Reason() {
		t.Errorf("ejected: %t, because %q", next.Ejected(), next.Reason())
	}
}
