package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/internal/outlier"
)

// A crowd sends requests for /shop in the virtual time of synctest, one after the other.
type crowd struct {
	*simulation
	fails func(worker string) bool
}

func withCrowd(t *testing.T, workers int, test func(*testing.T, *crowd)) {
	synctest.Test(t, func(t *testing.T) {
		c := &crowd{simulation: newSimulation(newFixture(), 1), fails: failsOn()}
		for n := 1; n <= workers; n++ {
			c.start(t, n, "localhost", 100, "/shop")
		}
		test(t, c)
	})
}

func failsOn(workers ...string) func(string) bool {
	return func(worker string) bool { return slices.Contains(workers, worker) }
}

func presentRequest(cookies ...string) *Request {
	f := pathRequest("/shop", cookies...)
	f.Now = time.Now().UnixNano()
	return f
}

// visit sends ten requests per second, and counts them by worker.
func (c *crowd) visit(count int, cookies ...string) map[string]int {
	got := map[string]int{}
	for range count {
		d := Decide(c.table, presentRequest(cookies...))
		d.Begin()
		got[d.Node.Route]++
		if c.fails(d.Node.Route) {
			d.RecordOutcome(outcome.WorkerError)
		} else {
			d.RecordOutcome(outcome.Served)
		}
		d.End()
		time.Sleep(100 * time.Millisecond)
	}
	return got
}

func (c *crowd) contextOf(worker string) *Context {
	for d := range c.table.Deployments() {
		if d.Node.Route == worker {
			return d.Context
		}
	}
	return nil
}

func TestNewSessionsAvoidABrokenWorkerUntilItRecovers(t *testing.T) {
	withCrowd(t, 3, func(t *testing.T, c *crowd) {
		c.fails = failsOn("w1")
		if got := c.visit(120); got["w1"] != 5 || min(got["w2"], got["w3"]) < 50 { // after 0, 0, 1, 3 and 7 s
			t.Errorf("in 12 s, the workers have received %v", got)
		}
		c.fails = failsOn()
		c.visit(50)
		if got := c.visit(30); got["w1"] != 10 {
			t.Errorf("after the recovery, the workers have received %v", got)
		}
	})
}

func TestAvoidedWorkerKeepsItsSessionsAndIsChecked(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		c.fails = failsOn("w1")
		c.visit(4)
		checks := c.contextOf("w1").CheckRequests()
		if got := c.visit(2); got["w1"] != 0 || len(checks) != 1 {
			t.Errorf("the workers have received %v, and %d checks are requested", got, len(checks))
		}
		if got := c.visit(2, "JSESSIONID=1.w1"); got["w1"] != 2 {
			t.Errorf("the session has reached %v", got)
		}
	})
}

func TestFailuresThatAreNotTheWorkersFaultMoveNextToNobody(t *testing.T) {
	for workers := 2; workers <= 4; workers++ {
		requests := 0
		for name, fails := range map[string]func(*crowd) bool{
			"everything":          func(*crowd) bool { return true },
			"a twentieth":         func(c *crowd) bool { return c.rng.IntN(20) == 0 },
			"a page, at random":   func(c *crowd) bool { return c.rng.IntN(3) == 0 },
			"a page, in the turn": func(*crowd) bool { requests++; return requests%workers == 0 },
		} {
			withCrowd(t, workers, func(t *testing.T, c *crowd) {
				c.fails = func(string) bool { return fails(c) }
				got := c.visit(1000 * workers)
				for n := 1; n <= workers; n++ {
					if got[fmt.Sprint("w", n)] < 830 {
						t.Errorf("%s fails, and the workers receive %v", name, got)
					}
				}
			})
		}
	}
}

func TestFailuresOfASessionMoveNoNewSession(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		c.fails = failsOn("w1")
		c.visit(10, "JSESSIONID=1.w1")
		if got := c.visit(2); got["w1"] != 1 {
			t.Errorf("the workers have received %v", got)
		}
	})
}

func TestLastSoundWorkerIsNotFlooded(t *testing.T) {
	for workers, want := range map[int]int{3: 6, 4: 2} {
		withCrowd(t, workers, func(t *testing.T, c *crowd) {
			c.fails = func(worker string) bool { return worker != "w1" }
			c.visit(2 * workers)
			if got := c.visit(2 * workers); got["w1"] != want {
				t.Errorf("the workers have received %v, want %d for w1", got, want)
			}
		})
	}
}

func TestBrokenWorkerIsAvoidedAlthoughItReportsTheLowestLoad(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		c.apply(t, statusCommand("w2", 20))
		c.fails = failsOn("w1")
		if got := c.visit(100); got["w1"] != 5 {
			t.Errorf("the workers have received %v", got)
		}
	})
}

func TestCanaryTakesNoTurnsOfABrokenWorker(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		c.apply(t, fsm.SetWeight("w2", 50))
		c.fails = failsOn("w1")
		if got := c.visit(30); got["w2"] != 10 {
			t.Errorf("the workers have received %v", got)
		}
	})
}

func TestRolloutSeesItsBrokenWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &crowd{simulation: newSimulation(startRollout(t, 2), 1), fails: failsOn("w2")}
		if got := c.visit(100); got["w2"] < 45 {
			t.Errorf("the workers have received %v", got)
		}
	})
}

func TestSuspectedOutlierGetsTheRequestsOfItsExperiment(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		c.configureShop(t, fsm.Application{OutlierDetection: true})
		c.contextOf("w1").SetHealth(&Health{State: HealthOutlier, Experiment: new(outlier.Experiment)})
		c.fails = failsOn("w1")
		if got := c.visit(400); got["w1"] < 50 {
			t.Errorf("the workers have received %v", got)
		}
	})
}

func TestNewSessionsAvoidASilentWorkerUntilItAnswers(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		w1, w2 := c.table.Node("w1"), c.table.Node("w2")
		want := func(when string, count int) {
			t.Helper()
			if got := c.visit(10); got["w1"] != count {
				t.Errorf("%s, the workers have received %v", when, got)
			}
		}
		c.contextOf("w2").addNewSession(Result{Kind: outcome.WorkerError, IsPage: true}) // which is better than no response
		w1.NoteSilence(time.Now())
		want("during the silence", 0)
		w2.NoteSilence(time.Now())
		want("while both are silent", 5)
		w2.NoteAnswer()
		want("after the other's answer", 0)
		w1.NoteAnswer()
		want("after its answer", 5)
		w1.NoteSilence(time.Now().Add(-time.Duration(maxPause)))
		want("long after the silence was noted", 5)
	})
}

func TestAvoidanceIsExplainedOnlyWhileItMovesSessions(t *testing.T) {
	withCrowd(t, 2, func(t *testing.T, c *crowd) {
		explain := func() (steps string) {
			for range 2 {
				x := Explain(c.table, presentRequest())
				steps += fmt.Sprintln(x.Steps, x.Candidates(c.now))
				x.Decision.Pass()
			}
			return steps
		}
		c.fails = failsOn("w1")
		c.visit(6)
		steps := explain()
		if !strings.Contains(steps, "skipping w1, which has just failed") || !strings.Contains(steps, "w1 up the application has failed its last") {
			t.Error(steps)
		}

		c.fails = failsOn("w1", "w2")
		c.visit(100)
		if c.contextOf("w1").obstacles().Has(eligibility.Avoided) || strings.Contains(explain(), "failed") {
			t.Error("all workers fail, but:", explain())
		}

		c.table.Node("w2").NoteSilence(time.Now())
		c.contextOf("w1").ForgetOutcomes()
		c.contextOf("w2").ForgetOutcomes()
		if steps := explain(); !strings.Contains(steps, "skipping w2, which has stopped responding") {
			t.Error(steps)
		}
	})
}

func TestAvoidingAWorkerDoesNotAllocate(t *testing.T) {
	withCrowd(t, 4, func(t *testing.T, c *crowd) {
		c.fails = failsOn("w1")
		c.visit(8)
		f := presentRequest()
		round := func() {
			for range 4 {
				d := Decide(c.table, f)
				d.Begin()
				d.End()
			}
		}
		if n := testing.AllocsPerRun(10, round); n != 0 {
			t.Errorf("%v allocations per round", n)
		}
	})
}
