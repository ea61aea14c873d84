package route

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

var (
	fourEqual    = []int{100, 100, 100, 100}
	unequalLoads = []int{100, 50, 10}
)

// laggingWorkers returns the workers that have the obstacle Lagging.
func (s *simulation) laggingWorkers() (routes []string) {
	for d := range s.table.Deployments() {
		if d.Context.obstacles().Has(eligibility.Lagging) {
			routes = append(routes, d.Node.Route)
		}
	}
	slices.Sort(routes)
	return routes
}

func TestNewSessionsAvoidASlowWorkerUntilItRecovers(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, 4*time.Second)
		s.run(80, time.Minute)
		s.wantShare(t, 1, 0.1, 0.9)
		s.wantShare(t, 2, 30, 37) // the next worker does not get all of the turns
		if got := s.laggingWorkers(); s.p99() > 80*time.Millisecond || !slices.Equal(got, []string{"w1"}) {
			t.Errorf("p99 is %s, and %v lag", s.p99(), got)
		}
		s.slowDown(1)
		s.run(80, 5*time.Second)
		s.run(80, 5*time.Second)
		s.wantSharesByLoad(t, fourEqual)
		if got := s.laggingWorkers(); got != nil {
			t.Errorf("%v lag after the recovery", got)
		}
	})
}

// Round-robin delays 5%. The first request of each pause, or 0.63%, cannot be saved.
func TestNewSessionsAvoidAPausedWorker(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			phase := (s.clock + time.Duration(n)*2*time.Second) % (8 * time.Second)
			return http.StatusOK, work + max(0, 600*time.Millisecond-phase)
		}
		s.run(80, 10*time.Second)
		s.run(80, 3*time.Minute)
		delayed := s.percentOver(200 * time.Millisecond)
		t.Logf("%.2f%% are delayed", delayed)
		if delayed > 1 {
			t.Error("want at most 1%")
		}
		s.wantSharesByLoad(t, fourEqual)
	})
}

func TestLoadFactorsDecideAmongWorkersThatKeepUp(t *testing.T) {
	const second = time.Second
	for name, prepare := range map[string]func(*simulation){
		"pages":        func(*simulation) {},
		"varied pages": func(s *simulation) { s.work = func() time.Duration { return s.logNormal(1.2) } },
		"rare reports": func(s *simulation) { s.work = s.mixIn(s.work, 0.02, 3*second) },
		"reports":      func(s *simulation) { s.work = s.mixIn(s.work, 0.1, 3*second) },
		"rare polls":   func(s *simulation) { s.work = s.mixIn(s.work, 0.05, 30*second) },
		"polls":        func(s *simulation) { s.work = s.mixIn(s.work, 0.5, 6*second) },
		"downloads":    func(s *simulation) { s.body = s.mixIn(s.body, 0.3, 20*second) },
	} {
		for _, rate := range []float64{1, 10, 80, 400, 0} {
			t.Run(fmt.Sprint(name, "/", rate), func(t *testing.T) {
				simulate(t, unequalLoads, func(t *testing.T, s *simulation) {
					prepare(s)
					s.run(10, time.Minute)
					if rate == 0 {
						s.saturate(64, time.Duration(5000/64)*s.averageWait())
					} else {
						s.run(rate, time.Duration(5000/rate)*second)
					}
					s.wantSharesByLoad(t, unequalLoads)
				})
			})
		}
	}
}

func TestLoadFactorsDecideAmongSaturatedWorkers(t *testing.T) {
	simulate(t, unequalLoads, func(t *testing.T, s *simulation) {
		s.limitThreads(20, 10, 2)
		s.saturate(200, 20*time.Second)
		s.wantSharesByLoad(t, unequalLoads)
	})
}

func TestWorkersThatSlowDownTogetherKeepTheirShares(t *testing.T) {
	for _, loads := range [][]int{fourEqual, unequalLoads, {100, 100}} {
		simulate(t, loads, func(t *testing.T, s *simulation) {
			s.run(80, 20*time.Second)
			for _, factor := range []time.Duration{10, 1} {
				s.slowDown(factor, 1, 2, 3, 4)
				s.run(80, 20*time.Second)
				s.wantSharesByLoad(t, loads)
			}
		})
	}
}

func TestMostWorkersCannotLag(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1, 2, 3)
		s.run(80, time.Minute)
		s.wantShare(t, 4, 24, 35)
	})
}

// The second worker can handle 150 of the 200 requests per second, and the first one 75.
func TestOverloadedWorkerKeepsWhatItsPeerCannotHandle(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.limitThreads(2, 4)
		s.run(200, time.Minute)
		s.wantShare(t, 1, 25, 38)
		t.Log("p99:", s.p99())
		if s.p99() > time.Second {
			t.Error("a queue keeps growing")
		}
	})
}

func TestSmallWorkerIsNotFlooded(t *testing.T) {
	simulate(t, []int{100, 10}, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, time.Minute)
		s.wantShare(t, 2, 9, 9.2)
		if got := s.laggingWorkers(); got != nil {
			t.Errorf("%v are reported, although they keep their share", got)
		}
	})
}

func TestFailingFastGainsNothing(t *testing.T) {
	for _, status := range []int{http.StatusNotFound, http.StatusServiceUnavailable} {
		simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
			s.respond = func(n int, work time.Duration) (int, time.Duration) {
				if n == 1 {
					return status, time.Millisecond
				}
				return http.StatusOK, 10 * work
			}
			s.run(80, time.Minute)
			s.wantShare(t, 1, 49.9, 50.1)
		})
	}
}

func TestWorkerThatStartsToFailFastGainsNothing(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.run(80, 10*time.Second)
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n == 1 {
				return http.StatusNotFound, time.Millisecond
			}
			return http.StatusOK, 10 * work
		}
		s.run(80, time.Minute)
		s.wantShare(t, 1, 49.9, 51)
	})
}

// The other workers are as fast as ever, so none of them lags. A page that says "sorry" with the status 200
// leaves only the times as evidence.
func TestBrokenWorkersThatRespondAtOnceKeepTheirShare(t *testing.T) {
	for _, status := range []int{http.StatusFound, http.StatusNoContent, http.StatusOK} {
		for _, soundFor := range []time.Duration{0, 10 * time.Second} {
			for _, factor := range []time.Duration{1, 6} {
				for workers := 2; workers <= 4; workers++ {
					for broken := 1; broken < workers; broken++ {
						name := fmt.Sprintf("%d of %d with %d after %s, pages %d times as long", broken, workers, status, soundFor, factor)
						t.Run(name, func(t *testing.T) {
							simulate(t, fourEqual[:workers], func(t *testing.T, s *simulation) {
								s.respond = func(n int, work time.Duration) (int, time.Duration) {
									if n <= broken && s.clock >= soundFor {
										return status, 2 * time.Millisecond
									}
									return http.StatusOK, factor * work
								}
								s.run(40, soundFor)
								s.wantBrokenWorkersToGainNothing(t, broken, workers)
							})
						})
					}
				}
			}
		}
	}
}

func (s *simulation) wantBrokenWorkersToGainNothing(t *testing.T, broken, workers int) {
	t.Helper()
	for range 2 {
		s.run(40, 20*time.Second)
		for n := 1; n <= broken; n++ {
			s.wantShare(t, n, 0, 115/float64(workers))
		}
	}
	if got := s.laggingWorkers(); got != nil {
		t.Errorf("%v lag", got)
	}
}

// The broken workers take as long as a sound worker might, so only their redirects show what they are.
func TestMajorityThatOnlyRedirectsIsNoYardstick(t *testing.T) {
	simulate(t, fourEqual[:3], func(t *testing.T, s *simulation) {
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n <= 2 {
				return http.StatusFound, work
			}
			return http.StatusOK, 10 * work
		}
		s.wantBrokenWorkersToGainNothing(t, 2, 3)
	})
}

func TestFirstWorkerToRecoverFromASharedOutageDoesNotLag(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		var broken []int
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if slices.Contains(broken, n) {
				return http.StatusOK, 2 * time.Millisecond
			}
			return http.StatusOK, 6 * work
		}
		s.run(40, 20*time.Second)
		broken = []int{1, 2}
		s.run(40, 10*time.Minute)
		broken = []int{1}
		s.wantBrokenWorkersToGainNothing(t, 1, 2)
	})
}

func TestSharedPauseDoesNotBecomeTheNormOfFastWorkers(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		const pauseBegins, pauseEnds = 10 * time.Second, 11 * time.Second
		isSlow := false
		s.respond = func(n int, _ time.Duration) (int, time.Duration) {
			switch {
			case s.clock >= pauseBegins && s.clock < pauseEnds:
				return http.StatusOK, pauseEnds - s.clock
			case isSlow && n == 1:
				return http.StatusOK, 300 * time.Millisecond
			}
			return http.StatusOK, 2 * time.Millisecond
		}
		s.run(100, time.Minute)
		isSlow = true
		s.run(100, 10*time.Second)
		s.run(100, 10*time.Second)
		s.wantShare(t, 1, 0, 3)
	})
}

func TestOneOfTwoWorkersLagsOnlyIfItHasBecomeSlower(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, time.Minute)
		s.wantShare(t, 1, 49.9, 50.1)
		roundRobin := s.p99()

		s.slowDown(1)
		s.run(80, 20*time.Second)
		s.slowDown(10, 1)
		s.run(80, 4*time.Second)
		s.run(80, 40*time.Second)
		t.Logf("p99 is %s, and %s with round-robin", s.p99(), roundRobin)
		if s.p99() > roundRobin/4 {
			t.Error("want at most a quarter")
		}
	})
}

func TestWorkerThatBecomesSlowerBesideAPeerThatRespondsAtOnce(t *testing.T) {
	for usual, wantsLag := range map[time.Duration]bool{15 * time.Millisecond: true, 100 * time.Millisecond: false} {
		simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
			took := usual
			s.respond = func(n int, _ time.Duration) (int, time.Duration) {
				if n == 1 {
					return http.StatusOK, took
				}
				return http.StatusOK, 2 * time.Millisecond
			}
			s.run(80, 10*time.Second)
			took = 400 * time.Millisecond
			s.run(80, 20*time.Second)
			if got := s.laggingWorkers(); (got != nil) != wantsLag {
				t.Errorf("after %s, %v lag", usual, got)
			}
		})
	}
}

func TestGradualDeclineDoesNotBecomeTheNorm(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n == 1 {
				work += time.Duration(float64(work) * s.clock.Minutes())
			}
			return http.StatusOK, work
		}
		s.run(40, 9*time.Minute)
		s.run(40, time.Minute)
		s.wantShare(t, 1, 0.1, 5)
	})
}

// The pages have become longer for all workers, so the earlier times say nothing about a worker that then breaks.
func TestPastRisesTogetherWithThePeers(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.run(40, 10*time.Second)
		s.slowDown(10, 1, 2)
		s.run(40, 30*time.Second)
		s.slowDown(10, 2)
		s.wantBrokenWorkersToGainNothing(t, 1, 2)
	})
}

func TestSlowWorkerIsAvoidedAlthoughSomeURLsAreFast(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.work = s.mixIn(s.work, 0.3, time.Millisecond)
		s.slowDown(10, 1)
		s.run(400, 5*time.Second)
		s.run(400, 20*time.Second)
		s.wantShare(t, 1, 0.1, 3)
	})
}

func TestWorkerRecoversAlthoughMostResponsesAre401(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		factor := time.Duration(10)
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n == 1 {
				work *= factor
			}
			if s.rng.Float64() < 0.95 {
				return http.StatusUnauthorized, work
			}
			return http.StatusOK, work
		}
		s.run(80, time.Minute)
		s.run(80, 20*time.Second)
		s.wantShare(t, 1, 0, 5)
		factor = 1
		s.run(80, 8*time.Second)
		s.run(80, 5*time.Second)
		s.wantSharesByLoad(t, fourEqual)
	})
}

func TestRareLongRequestIsNoStrike(t *testing.T) {
	var r responseTimes
	r.lateAfter.Store(int64(time.Second))
	for sent := range int64(2 * minSamples) {
		r.add(sent+2, int64(time.Millisecond), http.StatusOK)
	}
	r.add(1, int64(time.Minute), http.StatusOK)
	if strikes := r.strikes.Load(); strikes > 0 {
		t.Errorf("%d strikes", strikes)
	}
}

func TestAbandonedRequestEndsTheStall(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.run(80, 5*time.Second)
		d := Decide(s.table, s.request())
		d.Begin()
		d.Sent(s.time())
		later := s.time().Add(time.Second).UnixNano()
		wasStalled := d.Context.times.isStalled(later)
		d.End()
		if !wasStalled || d.Context.times.isStalled(later) {
			t.Errorf("stalled before the end: %t", wasStalled)
		}
	})
}

func TestRequestsThatAreNotJudgedAreNotTimed(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		settings := fsm.DefaultSettings()
		settings.Rules = []fsm.Rule{{Judge: new(false)}}
		s.apply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		f := s.request()
		s.table.Match(f, new(Matched))
		if d := Decide(s.table, f); !d.Exempt || d.isTimed {
			t.Errorf("exempt: %t, timed: %t", d.Exempt, d.isTimed)
		}
	})
}

func TestLimitsOfAPromptWorkerLastForSeveralTurns(t *testing.T) {
	var r responseTimes
	r.lateAfter.Store(1)
	for strikes, want := range []int{10, 10 * maxStaleTurns} {
		r.strikes.Store(int32(strikes))
		updates := 0
		for range 10 * maxStaleTurns {
			if r.takeLimitsUpdate(r.limitsUpdated.Load() + 2*limitsInterval) {
				updates++
			}
		}
		if updates != want {
			t.Errorf("%d updates with %d strikes, want %d", updates, strikes, want)
		}
	}
}

func TestTurnsOfASlowWorkerSkipCanariesAndFailingWorkers(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.run(80, 10*time.Second)
		s.apply(t, fsm.SetWeight("w2", 10))
		s.slowDown(10, 1)
		others, requests := s.respond, 0
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n != 3 {
				return others(n, work)
			}
			requests++
			return []int{http.StatusOK, http.StatusOK, http.StatusInternalServerError}[requests%3], work
		}
		s.run(80, 10*time.Second)
		s.run(80, time.Minute)
		s.wantShare(t, 1, 0.1, 3)
		s.wantShare(t, 2, 3.1, 3.3)
		s.wantShare(t, 3, 32.1, 32.4)
	})
}

// The worker starts 20 times slower than the others, and only requests make it faster.
func TestColdWorkerRegainsItsShare(t *testing.T) {
	simulate(t, fourEqual[:3], func(t *testing.T, s *simulation) {
		s.run(400, 5*time.Second)
		s.start(t, 4, "localhost", 100, "/shop")
		factor := 20.0
		s.respond = func(n int, work time.Duration) (int, time.Duration) {
			if n == 4 {
				factor = max(1, factor*0.99)
				work = time.Duration(factor * float64(work))
			}
			return http.StatusOK, work
		}
		s.run(400, 10*time.Second)
		s.wantShare(t, 4, 0.3, 5)
		s.run(400, 3*time.Minute)
		s.run(400, 5*time.Second)
		s.wantSharesByLoad(t, fourEqual)
	})
}

func TestQuietApplicationProbesItsSlowWorker(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(2, 3*time.Minute)
		s.run(2, 3*time.Minute)
		s.wantShare(t, 1, 7, 12)
		s.slowDown(1)
		s.run(2, time.Minute)
		s.run(2, time.Minute)
		s.wantSharesByLoad(t, fourEqual)
	})
}

func TestSlowWorkerAmongManyIsAvoided(t *testing.T) {
	simulate(t, slices.Repeat([]int{100}, 100), func(t *testing.T, s *simulation) {
		s.slowDown(10, 50)
		s.run(1000, 10*time.Second) // including its probation
		s.run(1000, 5*time.Second)
		s.wantShare(t, 50, 0, 0.1)
	})
}

func TestLagMovesOnlyNewSessions(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, 10*time.Second)
		unaware := s.fromSnapshot(t).table
		for i := range 50 {
			for _, route := range []string{"w1", "gone"} {
				f := s.request(fmt.Sprintf("JSESSIONID=%d.%s", i, route))
				if got, want := Decide(s.table, f), Decide(unaware, f); got.Node.Route != want.Node.Route || got.isTimed {
					t.Fatalf("a session of %s goes to %s, want %s; timed: %t", route, got.Node.Route, want.Node.Route, got.isTimed)
				}
			}
		}
	})
}

func TestRolloutSeesItsSlowWorkers(t *testing.T) {
	s := newSimulation(startRollout(t, 2), 0)
	s.slowDown(10, 2)
	s.run(80, time.Minute)
	s.wantShare(t, 2, 52, 54)
}

func TestRollSeesItsSlowWorkers(t *testing.T) {
	simulate(t, []int{100, 100}, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, 10*time.Second)
		roll := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{
			{Route: "w1", Port: 1, Stage: fsm.RollUpdated}, {Route: "w2", Port: 1, Stage: fsm.RollPending}}}
		s.apply(t, roll.StartCommand(0))
		s.run(80, 10*time.Second)
		s.wantShare(t, 1, 49, 51)
	})
}

// The replica is in dc1. Its new sessions stay there, although dc2 is faster than either of its workers.
func TestLagComparesOnlyWithinTheZone(t *testing.T) {
	runZoned(t, []int{2, 2}, func(c *zonedCluster) {
		c.run(5, 50, 50)
		s := newSimulation(c.replicas[0], 0)
		s.slowDown(10, 1, 2)
		s.run(80, time.Minute)
		s.wantShare(c.t, 1, 45, 55)
		s.wantShare(c.t, 2, 45, 55)
		s.slowDown(1)
		s.run(80, time.Minute)
		s.slowDown(10, 1)
		s.run(80, time.Minute)
		s.wantShare(c.t, 2, 95, 100)
	})
}

func TestRoundRobinIgnoresLag(t *testing.T) {
	configured := newFixture()
	configured.configureShop(t, fsm.Application{IgnoresLag: true})
	s := newSimulation(configured, 0)
	s.start(t, 1, "localhost", 100, "/shop")
	s.start(t, 2, "localhost", 100, "/shop")
	s.slowDown(10, 1)
	s.run(80, time.Minute)
	s.wantShare(t, 1, 49.9, 50.1)
}

func TestLagIsReportedOnlyWhileItTakesSessionsAway(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *simulation){
		"round-robin": func(t *testing.T, s *simulation) { s.configureShop(t, fsm.Application{IgnoresLag: true}) },
		"drain":       func(t *testing.T, s *simulation) { s.drainWorker(t, "w1") },
	} {
		simulate(t, fourEqual, func(t *testing.T, s *simulation) {
			s.slowDown(10, 1)
			s.run(80, 10*time.Second)
			before := s.laggingWorkers()
			change(t, s)
			if after := s.laggingWorkers(); len(before) != 1 || after != nil {
				t.Errorf("%s: %v lag before, and %v afterwards", name, before, after)
			}
		})
	}
}

func TestUploadsAreNotTimed(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		for _, isUpload := range []bool{false, true} {
			f := s.request()
			f.PartialBody = isUpload
			if d := Decide(s.table, f); d.isTimed == isUpload {
				t.Errorf("upload: %t, timed: %t", isUpload, d.isTimed)
			}
		}
	})
}

func TestExplainNamesTheLaggingWorker(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, 10*time.Second)
		var steps string
		for range 8 {
			x := Explain(s.table, s.request())
			steps += fmt.Sprintln(x.Steps, x.Candidates(s.now)[0])
			x.Decision.Begin()
		}
		if !strings.Contains(steps, "skipping w1, which responds more slowly") || !strings.Contains(steps, "w1 up the application responds much more slowly") {
			t.Error(steps)
		}
	})
}

func TestAvoidingLagDoesNotAllocate(t *testing.T) {
	simulate(t, fourEqual, func(t *testing.T, s *simulation) {
		s.slowDown(10, 1)
		s.run(80, 10*time.Second)
		f := s.request()
		round := func() {
			f.Now += 2 * limitsInterval
			for range 4 {
				d := Decide(s.table, f)
				d.Begin()
				d.End()
			}
		}
		if n := testing.AllocsPerRun(10, round); n != 0 {
			t.Errorf("%v allocations per round", n)
		}
	})
}

// Only if fewer than 1% of the requests reach the slow worker is the 99th percentile that of the others.
func TestProbationIsOverSoonAfterAWorkerBecomesSlow(t *testing.T) {
	for _, workers := range []int{2, 4} {
		var shares []float64
		for seed := range uint64(40) {
			s := newSimulation(newFixture(), seed)
			for n := 1; n <= workers; n++ {
				s.start(t, n, "localhost", 100, "/shop")
			}
			s.run(70, 20*time.Second)
			s.slowDown(10, 1)
			s.run(70, 4*time.Second)
			s.run(70, 40*time.Second)
			shares = append(shares, s.share(1))
		}
		slices.Sort(shares)
		t.Logf("one of %d workers receives %.2f%% to %.2f%%, usually %.2f%%", workers, shares[0], shares[39], shares[20])
		if shares[20] > 0.9 || (workers == 4 && shares[39] > 1) {
			t.Error("want less than 1%")
		}
	}
}
