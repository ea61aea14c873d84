package overload

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"pgregory.net/rapid"
)

const (
	tick  = 10 * time.Millisecond
	never = time.Hour
)

// A stream is a series of requests for one worker on one replica.
type stream struct {
	replica      int
	name, worker string // a name that starts with s has a session
	every, takes time.Duration
	next         time.Duration
	served       int
	longestWait  time.Duration
}

type call struct {
	*request
	*stream
	arrived, ends time.Duration // ends is 0 while it waits
}

// A simulation runs streams in virtual time.
type simulation struct {
	all   []*replica
	now   time.Duration
	calls []*call
}

func (s *simulation) run(d time.Duration, streams ...*stream) {
	for _, x := range streams {
		x.next, x.served, x.longestWait = max(x.next, s.now), 0, 0
	}
	for end := s.now + d; s.now < end; s.now += tick {
		for _, x := range streams {
			for ; x.next <= s.now; x.next += x.every {
				s.calls = append(s.calls, &call{request: s.all[x.replica].arrive(x.name, x.worker), stream: x, arrived: s.now})
			}
		}
		s.calls = slices.DeleteFunc(s.calls, s.advance)
		for _, r := range s.all {
			r.settle()
			if s.now%Round == 0 {
				r.endRound(len(s.all), r.fetch(s.all))
			}
		}
	}
}

// advance updates a call, and reports whether it is over.
func (s *simulation) advance(c *call) bool {
	switch {
	case c.outcome == Refused:
		c.longestWait = never
		return true
	case c.outcome == Queued:
		c.longestWait = max(c.longestWait, s.now-c.arrived)
	case c.ends == 0:
		c.ends = s.now + c.takes
	case c.ends <= s.now:
		c.served++
		s.all[c.replica].leave(c.request)
		return true
	}
	return false
}

func (s *simulation) inFlight() (n int) {
	for _, r := range s.all {
		n += r.inFlight()
	}
	return n
}

// sessionsOn returns a stream for each worker on each replica.
func (s *simulation) sessionsOn(workers string, every, takes time.Duration) (list []*stream) {
	for i := range s.all {
		for worker := range strings.FieldsSeq(workers) {
			list = append(list, &stream{replica: i, name: "s", worker: worker, every: every, takes: takes})
		}
	}
	return list
}

func TestSlowWorkersLeaveSlotsToTheOthers(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name                    string
		replicas, total         int
		healthyEvery, slowEvery time.Duration
		slowTakes               time.Duration
		wereHealthy             bool
	}{
		{"hung", 1, 30, 50 * ms, 50 * ms, never, false},
		{"hung after a good start", 1, 30, 50 * ms, 50 * ms, never, true},
		{"hung, in a burst", 1, 30, 50 * ms, ms, never, false},
		{"hung, with little traffic", 1, 10, 6 * time.Second, 3 * time.Second, never, false},
		{"hung, while the others need most slots", 1, 60, 8 * ms, time.Second, never, false},
		{"hung, on three replicas", 3, 60, 100 * ms, 100 * ms, never, false},
		{"ten times slower", 1, 30, 50 * ms, 50 * ms, 900 * ms, true},
		{"very slow", 1, 30, 50 * ms, 50 * ms, 5 * time.Second, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := simulation{all: newReplicas(c.replicas, fsm.Concurrency{Total: c.total})}
			healthy := s.sessionsOn("a b c", c.healthyEvery, 90*ms)
			before := healthy
			if c.wereHealthy {
				before = slices.Concat(healthy, s.sessionsOn("x y z", c.slowEvery, 90*ms))
			}
			s.run(5*time.Second, before...)
			s.run(30*time.Second, slices.Concat(s.sessionsOn("x y z", c.slowEvery, c.slowTakes), healthy)...)
			for _, x := range healthy {
				if x.served == 0 || x.longestWait > 200*ms {
					t.Errorf("%s served %d requests, which waited for up to %s", x.worker, x.served, x.longestWait)
				}
			}
		})
	}
}

func TestBusyWorkersUseTheWholeTotal(t *testing.T) {
	for _, workers := range []string{"a", "a b", "a b c d e f g"} {
		for _, takes := range []time.Duration{100 * time.Millisecond, 3 * time.Second, never} {
			s := simulation{all: newReplicas(1, fsm.Concurrency{Total: 30})}
			s.run(time.Second, s.sessionsOn("a", 100*time.Millisecond, tick)...)
			s.run(4*time.Second, s.sessionsOn(workers, 2*time.Millisecond, takes)...)
			if s.inFlight() != 30 {
				t.Errorf("%s with requests of %s: %d in flight", workers, takes, s.inFlight())
			}
		}
	}
}

func TestIdleWorkerKeepsOneSlotForAWhile(t *testing.T) {
	r := newReplicas(1, fsm.Concurrency{Total: 30})[0]
	r.leave(r.arrive("s", "idle"))
	for _, step := range []struct {
		after time.Duration
		want  int
	}{{time.Minute, 29}, {5 * time.Minute, 30}} {
		if got := run([]*replica{r}, step.after, [2]int{40, 0}); got[0] != step.want {
			t.Errorf("after another %s: %d in flight, want %d", step.after, got[0], step.want)
		}
	}
	if len(r.workers) != 1 {
		t.Errorf("%d workers remain", len(r.workers))
	}
}

func TestLongRequestsCanUseHalfOfTheTotal(t *testing.T) {
	s := simulation{all: newReplicas(1, fsm.Concurrency{Total: 30})}
	s.run(20*time.Second, slices.Concat(s.sessionsOn("a b c d e", time.Second, tick), s.sessionsOn("x", 770*time.Millisecond, never))...)
	usage := s.all[0].Usage()[0]
	if want := map[string]int{"x": 15}; !maps.Equal(usage.SlowWorkers, want) {
		t.Errorf("the slow workers are %v, want %v", usage.SlowWorkers, want)
	}
}

func TestNewWorkerGetsSlotsOfAFullTotal(t *testing.T) {
	r := newReplicas(1, fsm.Concurrency{Total: 10})[0]
	run([]*replica{r}, time.Second, [2]int{10, 0})
	r.leave(r.clients[0])
	if !r.HasRoom(new(Ticket), "new") {
		t.Error("the new worker has no room")
	}
}

func TestRemovedWorkerFreesItsSlots(t *testing.T) {
	r := newReplicas(1, fsm.Concurrency{Total: 3})[0]
	hung := r.arriveAll("s s s s", "hung")
	waiting := r.arriveAll("s v v v", "a")
	r.RemoveWorker("hung")
	r.settle()
	wantOutcome(t, hung[3].outcome, Queued)
	wantOutcome(t, waiting[2].outcome, Admitted)
	for _, x := range hung {
		r.leave(x)
	}
	r.settle()
	wantOutcome(t, waiting[3].outcome, Queued)
}

func TestUsageNamesSlowWorkersAndTheUsableLimits(t *testing.T) {
	first := Usage{Total: 30, SlowWorkers: map[string]int{"a": 1, "b": 1, "c": 1, "x": 2}}
	sum := first
	sum.Add(Usage{UsableTotal: 10, SlowWorkers: map[string]int{"d": 1, "e": 1, "x": 3}})
	const want = "; only 10 in total can be used, because the rest is kept for unreachable replicas" +
		"; slots held by workers with long requests: x (5), a (1), b (1), c (1), d (1), and 1 more"
	if !strings.HasSuffix(sum.String(), want) || first.SlowWorkers["x"] != 2 {
		t.Errorf("the sum is %q, and the first part has %v", sum, first.SlowWorkers)
	}
}

// Whatever the interleaving, the total is not exceeded, no session waits although it could have a slot,
// and no count leaks.
func TestRandomOperationsWithReserves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limits := fsm.Concurrency{Total: rapid.IntRange(1, 12).Draw(t, "total"), PerWorker: rapid.SampledFrom([]int{0, 0, 5}).Draw(t, "per worker")}
		r, workers := newReplicas(1, limits)[0], []string{"a", "b", "c"}
		r.capacity = rapid.IntRange(0, 12).Draw(t, "capacity")
		var all []*request
		for range 200 {
			worker := rapid.SampledFrom(workers).Draw(t, "worker")
			switch op := rapid.IntRange(0, 20).Draw(t, "operation"); {
			case op < 7:
				all = append(all, r.arrive("s", worker))
			case op < 10:
				all = append(all, r.arrive("v", workers...))
			case op < 15 && len(all) > 0:
				r.leave(rapid.SampledFrom(all).Draw(t, "leaves"))
			case op < 20:
				r.endRound(1, nil)
			default:
				r.RemoveWorker(worker)
				r.woken = append(r.woken, all...) // the proxy routes waiting requests again
			}
			r.settle()
			all = slices.DeleteFunc(all, func(x *request) bool { return x.outcome == Refused })
			for _, x := range all {
				if x.outcome == Queued && x.session && r.HasRoom(&x.Ticket, x.worker) {
					t.Fatalf("a session waits for %s, which has room", x.worker)
				}
			}
			if r.inFlight() > limits.Total {
				t.Fatalf("%d in flight", r.inFlight())
			}
		}
		for _, x := range all {
			r.leave(x)
		}
		reserves := 0
		for _, l := range r.workers {
			reserves += l.reserve
		}
		got := fmt.Sprint(r.Len(), r.total.used, r.total.now, r.total.ages, r.unusedReserves)
		if want := fmt.Sprint(0, 0, Demand{}, ages{}, reserves); got != want {
			t.Errorf("the counts are %s, want %s", got, want)
		}
	})
}

func TestWorkersThatHangOneAfterAnotherLeaveTheReserves(t *testing.T) {
	s := simulation{all: newReplicas(1, fsm.Concurrency{Total: 30})}
	healthy := s.sessionsOn("a b c", 30*time.Millisecond, 70*time.Millisecond)
	s.run(time.Second, healthy...)
	for _, worker := range []string{"x", "y", "z"} {
		s.all[0].arriveAll(strings.Repeat("s ", 30), worker)
	}
	s.run(5*time.Second, healthy...)
	for _, x := range healthy {
		if x.longestWait > 0 {
			t.Errorf("a session of %s waited for %s", x.worker, x.longestWait)
		}
	}
}

// newReplicaWithReserves has a total of 24, and three workers that have just needed their 8 slots.
func newReplicaWithReserves() *replica {
	r := newReplicas(1, fsm.Concurrency{Total: 24})[0]
	for _, worker := range []string{"a", "b", "c"} {
		for _, x := range r.arriveAll("s s s s", worker) {
			r.leave(x)
		}
	}
	r.endRound(1, nil)
	return r
}

func TestRespondingWorkerBorrowsMoreOfTheReserves(t *testing.T) {
	for silentRounds, want := range map[int]int{0: 18, 1: 12} {
		r := newReplicaWithReserves()
		for range silentRounds {
			r.endRound(1, nil)
		}
		r.arriveAll(strings.Repeat("s ", 24), "a")
		if r.inFlight() != want {
			t.Errorf("after %d silent rounds: %d in flight, want %d", silentRounds, r.inFlight(), want)
		}
	}
}

func TestSessionsOfASlowWorkerNeitherFillTheQueueNorClaimSlots(t *testing.T) {
	r := newReplicaWithReserves()
	r.capacity = 50
	hung := r.arriveAll(strings.Repeat("s ", 62), "x")
	for range 2 * roundsPerSecond {
		r.endRound(1, nil)
	}
	if got := r.Report().Claims["/shop"][""].Sessions; got != r.inFlight() {
		t.Errorf("the replica reports %d sessions, but only %d can use a slot", got, r.inFlight())
	}
	wantOutcome(t, r.arrive("s", "x").outcome, Refused)
	healthy := r.arriveAll(strings.Repeat("s ", 13), "a")
	r.settle()
	wantOutcome(t, healthy[12].outcome, Queued)
	wantOutcome(t, hung[61].outcome, Refused)
}
