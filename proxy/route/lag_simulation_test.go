package route

import (
	"container/heap"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A simulation sends seeded requests for /shop through a table to modeled workers, in virtual time.
type simulation struct {
	*fixture
	rng    *rand.Rand
	clock  time.Duration
	events eventQueue

	// respond returns the status with which the worker wN responds to a request that normally takes the
	// given work, and the time until the headers.
	respond func(n int, work time.Duration) (int, time.Duration)
	work    func() time.Duration
	body    func() time.Duration // the time from the headers to the end

	served map[int]int // by the N of wN
	waits  []time.Duration
}

type event struct {
	at time.Duration
	do func()
}

type eventQueue []event

func (q eventQueue) Len() int           { return len(q) }
func (q eventQueue) Less(i, j int) bool { return q[i].at < q[j].at }
func (q eventQueue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *eventQueue) Push(e any)        { *q = append(*q, e.(event)) }

func (q *eventQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// simulate runs a test with several seeds. The workers w1, w2 and so on have the given load factors, and
// take about 25 ms.
func simulate(t *testing.T, loads []int, test func(*testing.T, *simulation)) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSimulation(newFixture(), seed)
			for i, load := range loads {
				s.start(t, i+1, "localhost", load, "/shop")
			}
			test(t, s)
		})
	}
}

func newSimulation(w *fixture, seed uint64) *simulation {
	s := &simulation{fixture: w, rng: rand.New(rand.NewPCG(seed, 0))}
	s.work = func() time.Duration { return s.logNormal(0.4) }
	s.body = func() time.Duration { return 0 }
	s.slowDown(1)
	return s
}

// logNormal draws a time with a median of 25 ms.
func (s *simulation) logNormal(sigma float64) time.Duration {
	return time.Duration(25e6 * math.Exp(sigma*s.rng.NormFloat64()))
}

// slowDown makes the given workers take a multiple of the normal time, and the others the normal time.
func (s *simulation) slowDown(factor time.Duration, workers ...int) {
	s.respond = func(n int, work time.Duration) (int, time.Duration) {
		if slices.Contains(workers, n) {
			return http.StatusOK, factor * work
		}
		return http.StatusOK, work
	}
}

// limitThreads makes requests queue for the threads of each worker, starting with w1.
func (s *simulation) limitThreads(threads ...int) {
	var freeAt [][]time.Duration
	for _, count := range threads {
		freeAt = append(freeAt, make([]time.Duration, count))
	}
	s.respond = func(n int, work time.Duration) (int, time.Duration) {
		pool := freeAt[n-1]
		slices.Sort(pool)
		pool[0] = max(pool[0], s.clock) + work
		return http.StatusOK, pool[0] - s.clock
	}
}

// mixIn returns a source of times that yields long for the given share of its calls.
func (s *simulation) mixIn(usual func() time.Duration, share float64, long time.Duration) func() time.Duration {
	return func() time.Duration {
		if s.rng.Float64() < share {
			return long
		}
		return usual()
	}
}

func (s *simulation) after(d time.Duration, do func()) { heap.Push(&s.events, event{s.clock + d, do}) }

// time returns the virtual time. It lies in the future, so that no observation seems outdated.
func (s *simulation) time() time.Time { return time.Unix(1<<32, 0).Add(s.clock) }

func (s *simulation) request(cookies ...string) *Request {
	f := pathRequest("/shop", cookies...)
	f.Now = s.time().UnixNano()
	return f
}

// send sends a request without a session, and calls done at the end of its response.
func (s *simulation) send(done func()) {
	d := Decide(s.table, s.request())
	d.Begin()
	d.Sent(s.time())
	n := int(d.Node.Number) + 1
	status, took := s.respond(n, s.work())
	s.served[n]++
	s.waits = append(s.waits, took)
	s.after(took, func() {
		d.HeadersArrived(status, took)
		s.after(s.body(), func() {
			d.RecordResult(nil, Result{Kind: outcome.OfStatus(status), IsPage: true, HasContent: status == http.StatusOK})
			d.End()
			done()
		})
	})
}

// run sends requests at random times with an average rate per second. It replaces the earlier results.
func (s *simulation) run(rate float64, length time.Duration) {
	end := s.clock + length
	var arrive func()
	arrive = func() {
		if s.clock < end {
			s.send(func() {})
			s.after(time.Duration(s.rng.ExpFloat64()/rate*1e9), arrive)
		}
	}
	s.after(0, arrive)
	s.runUntil(end)
}

// saturate is like run, for clients that send their next request as soon as they have a response.
func (s *simulation) saturate(clients int, length time.Duration) {
	end := s.clock + length
	var next func()
	next = func() {
		if s.clock < end {
			s.send(next)
		}
	}
	for range clients {
		s.after(0, next)
	}
	s.runUntil(end)
}

func (s *simulation) runUntil(end time.Duration) {
	s.served = map[int]int{}
	s.waits = nil
	for len(s.events) > 0 && s.events[0].at < end {
		e := heap.Pop(&s.events).(event)
		s.clock = e.at
		e.do()
	}
	s.clock = end
	slices.Sort(s.waits)
}

func (s *simulation) averageWait() (average time.Duration) {
	for _, wait := range s.waits {
		average += wait / time.Duration(len(s.waits))
	}
	return average
}

func (s *simulation) p99() time.Duration { return s.waits[len(s.waits)*99/100] }

// share returns the percentage of the last run's requests that wN has received.
func (s *simulation) share(n int) float64 { return 100 * float64(s.served[n]) / float64(len(s.waits)) }

// percentOver returns the percentage of the last run's requests that have waited for longer than limit.
func (s *simulation) percentOver(limit time.Duration) float64 {
	prompt, _ := slices.BinarySearch(s.waits, limit)
	return 100 * float64(len(s.waits)-prompt) / float64(len(s.waits))
}

func (s *simulation) wantShare(t *testing.T, n int, least, most float64) {
	t.Helper()
	t.Logf("w%d has %.2f%%", n, s.share(n))
	if got := s.share(n); got < least || got > most {
		t.Errorf("w%d has %.2f%% of the requests, want %.2f%% to %.2f%%: %v", n, got, least, most, s.served)
	}
}

// wantSharesByLoad checks that each worker's share is within a fifth of that of its load factor.
func (s *simulation) wantSharesByLoad(t *testing.T, loads []int) {
	t.Helper()
	total := 0
	for _, load := range loads {
		total += load
	}
	for i, load := range loads {
		fair := 100 * float64(load) / float64(total)
		s.wantShare(t, i+1, 0.8*fair, 1.2*fair)
	}
}
