package route

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

// Each worker caches 500 pages, and needs 200 ms for a page that it lacks.
func TestWorkerWithAnEmptiedCacheRegainsItsShare(t *testing.T) {
	for seed := range uint64(40) {
		s := newSimulation(newFixture(), seed)
		for n := 1; n <= 3; n++ {
			s.start(t, n, "localhost", 100, "/shop")
		}
		missing := map[int]bool{}
		s.respond = func(n int, _ time.Duration) (int, time.Duration) {
			if page := s.rng.IntN(500); n == 3 && missing[page] {
				delete(missing, page)
				return http.StatusOK, 200 * time.Millisecond
			}
			return http.StatusOK, time.Millisecond
		}
		s.run(150, 4*time.Second)
		for page := range 500 {
			missing[page] = true
		}
		s.run(150, 30*time.Second)
		s.run(150, 6*time.Second)
		s.wantShare(t, 3, 16, 34)
	}
}

func TestProbationOfASlowWorkerIsShortAndRare(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.run(80, 10*time.Second)
		s.slowDown(10, 1)
		var minutes []int
		for minute := range 35 {
			s.run(80, time.Minute)
			if s.served[1] > firstRound {
				minutes = append(minutes, minute)
			}
			s.wantShare(t, 1, 0.1, 2.2)
		}
		if !slices.Equal(minutes, []int{0, 10, 30}) {
			t.Errorf("w1 is on probation in the minutes %v", minutes)
		}
	})
}

// playRound uses up the turns of a round, and returns their number. The responses up to the first argument and
// from the second argument on, as shares of the round, are fast.
func (p *probation) playRound(fastUntil, fastFrom float64, needsRound bool) (turns int) {
	for ; p.hasTurns(); turns++ {
		p.noteRequest()
	}
	for i := range turns {
		at := float64(i) / float64(turns)
		p.noteResponse(at < fastUntil || at >= fastFrom, needsRound)
	}
	return turns
}

func TestProbationContinuesOnlyWhileTheWorkerImproves(t *testing.T) {
	var p probation
	want := func(when string, got, turns int) {
		t.Helper()
		if got != turns {
			t.Errorf("%s, the round has %d turns, want %d", when, got, turns)
		}
	}
	p.begin(2*probationInterval, firstRound)
	want("at first", p.playRound(0, 1, true), firstRound)
	want("without a fast response", p.playRound(0, 1, true), 0)
	p.noteResponse(true, true)
	want("after a later fast response", p.playRound(0, 0.85, true), 4*firstRound)
	want("after an improvement", p.playRound(0.5, 0.84, true), 16*firstRound)
	p.noteResponse(true, true)
	want("after a fast beginning and a slight improvement", p.playRound(0, 1, true), 0)

	p.begin(3*probationInterval, firstRound)
	want("within the interval", p.playRound(0, 1, true), 0)
	p.begin(3*probationInterval+1, firstRound)
	want("after the interval", p.playRound(1, 1, false), firstRound)
	p.noteResponse(true, true)
	want("after a recovery", p.playRound(0, 1, true), 0)
	p.begin(3*probationInterval+2, firstRound)
	want("after a mere pause", p.playRound(0, 1, true), firstRound)
}

func TestFastErrorsEarnNoRound(t *testing.T) {
	for status, want := range map[int]bool{http.StatusOK: true, http.StatusInternalServerError: false} {
		var r responseTimes
		r.stalledAfter.Store(int64(time.Second))
		r.probation.begin(2*probationInterval, firstRound)
		for range firstRound {
			r.strikes.Store(maxStrikes)
			r.noteRequest(1)
			r.noteResponse(1, int64(time.Millisecond), status)
		}
		if got := r.probation.hasTurns(); got != want {
			t.Errorf("another round after fast responses with %d: %t", status, got)
		}
	}
}
