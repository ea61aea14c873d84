package rollout

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// A simulation runs a rollout from blue to green with the default plan, one second at a time.
type simulation struct {
	entrances []route.Entrance
	t         *testing.T
	*rand.Rand
	Controller
	state    *fsm.State
	second   int
	failed   []fsm.JVMRoute
	unproven []fsm.JVMRoute
	outcomes errorrate.Step
	sessions [200]request

	rate      int                                  // requests per second, of which a tenth start a session
	errorRate func(v fsm.Version, now int) float64 // the probability that a request fails
	hostile   func() []request                     // further requests in each second, which all fail
	oneSource bool                                 // all clients are behind one proxy
}

type request struct {
	version          fsm.Version
	drawn            bool
	address, session int
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	s := &simulation{t: t, Rand: rand.New(rand.NewPCG(seed, 0)), state: fsm.New(), rate: 100, errorRate: always(0, 0), hostile: func() []request { return nil }}
	s.State = func() *fsm.State { return s.state }
	// The controller keeps the previous report, so two take turns.
	report, previous := map[string][]errorrate.Step{"lb1": {{}}}, map[string][]errorrate.Step{"lb1": {{}}}
	s.Observe = func() Observation {
		report, previous = previous, report
		report["lb1"][0] = s.outcomes
		return Observation{Outcomes: report, HasLeader: true,
			Failed:    func(fsm.Path, func(*fsm.Node) *fsm.Context) []fsm.JVMRoute { return s.failed },
			Unproven:  func(fsm.Path, func(*fsm.Node) *fsm.Context) []fsm.JVMRoute { return s.unproven },
			Entrances: func(*fsm.Rollout) []route.Entrance { return s.entrances },
			IsWarming: func(fsm.JVMRoute, fsm.Path) bool { return false }}
	}
	s.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	for _, w := range []fsm.JVMRoute{"blue", "green"} {
		s.apply(fsm.Command{Op: fsm.OpConfig, Route: w, Config: &fsm.NodeConfig{Type: "http", Host: string(w), Port: 8080, Domain: string(w)}})
		s.apply(fsm.Command{Op: fsm.OpEnable, Route: w, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
		s.apply(fsm.Command{Op: fsm.OpStatus, Route: w, Load: 100})
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	s.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))
	for i := range s.sessions {
		s.sessions[i] = request{version: fsm.OldVersion, address: s.IntN(errorrate.Buckets), session: s.IntN(errorrate.Buckets)}
	}
	return s
}

func always(old, new float64) func(fsm.Version, int) float64 {
	return func(v fsm.Version, _ int) float64 {
		if v == fsm.NewVersion {
			return new
		}
		return old
	}
}

func (s *simulation) now() time.Time        { return time.Unix(int64(1000+s.second), 0) }
func (s *simulation) rollout() *fsm.Rollout { return s.state.Rollout("/shop") }

func (s *simulation) apply(c fsm.Command) {
	state, results, err := fsm.Apply(s.state, fsm.Entry{Schema: fsm.SchemaVersion, Time: s.now().UnixMilli(), Commands: []fsm.Command{c}})
	if err != nil || results[0].Code != fsm.OK {
		s.t.Fatalf("%s: %v %+v", c.Op, err, results)
	}
	s.state = state
}

func (s *simulation) draw() fsm.Version {
	if s.IntN(100) < s.rollout().Percent() {
		return fsm.NewVersion
	}
	return fsm.OldVersion
}

func (s *simulation) count(q request, failed bool) {
	addTo := func(t *errorrate.Tally) {
		t.Requests++
		if failed {
			t.Failures++
		}
	}
	v := &s.outcomes.Old
	if q.version == fsm.NewVersion {
		v = &s.outcomes.New
	}
	if s.oneSource {
		q.address = 0
	}
	if q.drawn {
		addTo(&v.Drawn)
	} else {
		addTo(&v.ByAddress[q.address])
		addTo(&v.BySession[q.session])
	}
}

// run simulates until the rollout has ended, or for at most the given time.
func (s *simulation) run(limit time.Duration) *fsm.Rollout {
	for end := s.second + int(limit.Seconds()); s.second < end && s.rollout().IsAnalyzed(); s.second++ {
		r := s.rollout()
		if s.outcomes.Rollout != r.ID || s.outcomes.Number != r.Step {
			s.outcomes = errorrate.Step{Context: "/shop", Rollout: r.ID, Number: r.Step}
		}
		for i := range s.rate {
			q := &s.sessions[s.IntN(len(s.sessions))]
			if i%10 == 0 {
				*q = request{s.draw(), r.Percent() > 0 && r.Percent() < 100, s.IntN(errorrate.Buckets), s.IntN(errorrate.Buckets)}
			}
			s.count(*q, s.Float64() < s.errorRate(q.version, s.second))
			q.drawn = false
		}
		for _, q := range s.hostile() {
			s.count(q, true)
		}
		for _, c := range s.evaluate(s.now()) {
			s.apply(c)
		}
	}
	return s.rollout()
}

func repeat(n int, one func() request) func() []request {
	all := make([]request, n)
	return func() []request {
		for i := range all {
			all[i] = one()
		}
		return all
	}
}

func TestGoodVersionIsNotRolledBack(t *testing.T) {
	seeds := uint64(100)
	if testing.Short() || testenv.Race {
		seeds = 3
	}
	for name, setUp := range map[string]func(*simulation){
		"healthy":      func(s *simulation) { s.errorRate = always(0.005, 0.005) },
		"errors alike": func(s *simulation) { rate := s.Float64() / 2; s.errorRate = always(rate, rate) },
		"a shared database fails for a minute": func(s *simulation) {
			begin := s.IntN(880) // before the last step, in which the old version has no traffic to compare with
			s.errorRate = func(_ fsm.Version, now int) float64 {
				if now >= begin-60 && now < begin {
					return 0.6
				}
				return 0.002
			}
		},
		"a hostile client changes its session": func(s *simulation) {
			s.hostile = repeat(1+s.IntN(50), func() request { return request{version: fsm.NewVersion, session: s.IntN(errorrate.Buckets)} })
		},
		"a hostile client behind the same proxy as everyone": func(s *simulation) {
			s.oneSource, s.hostile = true, repeat(1+s.IntN(50), func() request { return request{version: fsm.NewVersion} })
		},
		"a hostile client without cookies": func(s *simulation) {
			s.hostile = repeat(1+s.IntN(50), func() request { return request{version: s.draw(), drawn: s.rollout().Percent() < 100} })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range seeds {
				s := newSimulation(t, seed)
				setUp(s)
				if r := s.run(2 * time.Hour); r.State != fsm.RolloutComplete {
					waiting := s.Progress(r).Waiting
					t.Errorf("seed %d: %s after %d s: %s%s", seed, r, s.second, r.Reason, waiting)
				}
			}
		})
	}
}

func TestBadVersionIsRolledBackWithinAMinute(t *testing.T) {
	slowest := 0
	for seed := range uint64(100) {
		s := newSimulation(t, seed)
		s.errorRate, s.oneSource = always(0.005, 0.1), seed%2 == 0
		for s.outcomes.New.All().Requests < 200 && s.rollout().IsAnalyzed() {
			s.run(time.Second)
		}
		reached := s.second
		if r := s.run(time.Minute); r.State != fsm.RolloutRolledBack || r.Figures.New.Failures == 0 || r.Figures.Old.Requests == 0 {
			t.Errorf("seed %d: %s with %+v", seed, r, r.Figures)
		}
		slowest = max(slowest, s.second-reached)
	}
	t.Logf("figure: rolled back at most %d s after min_requests", slowest)
}

func TestLateFailureIsRolledBack(t *testing.T) {
	for name, before := range map[string]func(*simulation){
		"at 100%": func(s *simulation) { s.run(17 * time.Minute) },
		"after a pause of an hour": func(s *simulation) {
			s.run(6 * time.Minute)
			s.apply(s.rollout().Command(fsm.RolloutPause, fsm.Figures{}))
			s.run(time.Hour)
		},
	} {
		s := newSimulation(t, 1)
		before(s)
		s.errorRate = always(0, 0.1)
		if r := s.run(time.Minute); r.State != fsm.RolloutRolledBack {
			t.Errorf("%s: %s", name, r)
		}
	}
}

func TestRolloutWaitsForTraffic(t *testing.T) {
	s := newSimulation(t, 1)
	s.rate = 0
	r := s.run(time.Hour)
	if waiting := s.Progress(r).Waiting; r.Percent() != 5 || waiting != "the new version has had 0 of 200 requests (min_requests)" {
		t.Errorf("%s: %s", r, waiting)
	}
}

func TestLossOfTheNewVersion(t *testing.T) {
	s := newSimulation(t, 1)
	s.failed = []fsm.JVMRoute{"green"}
	if r := s.run(time.Hour); r.String() != "running at 0% to green" {
		t.Fatalf("before its start: %s", r)
	}
	s.failed = nil
	s.run(time.Minute)
	s.failed = []fsm.JVMRoute{"blue", "green"}
	if r := s.run(time.Minute); r.State != fsm.RolloutRunning {
		t.Fatalf("without any worker: %s", r)
	}
	s.failed = []fsm.JVMRoute{"green"}
	if r := s.run(2 * lossDelay); r.State != fsm.RolloutRolledBack || !strings.Contains(r.Reason, "no worker of green") {
		t.Errorf("%s: %s", r, r.Reason)
	}
}

func TestOnlyCallerCausesARollbackAtTheLastStep(t *testing.T) {
	s := newSimulation(t, 1)
	for s.rollout().Percent() < 100 {
		s.run(time.Second)
	}
	s.rate, s.hostile = 0, repeat(30, func() request { return request{version: fsm.NewVersion} })
	if r := s.run(15 * time.Second); r.State != fsm.RolloutRolledBack {
		t.Errorf("%s: %s", r, s.Progress(r).Waiting)
	}
}

func TestFirstStepNeedsAPassedHealthCheck(t *testing.T) {
	s := newSimulation(t, 1)
	s.unproven = []fsm.JVMRoute{"green"}
	if r := s.run(time.Hour); r.Step != 0 || s.Progress(r).Waiting != "no worker of green has passed its health check" {
		t.Errorf("%s: %s", r, s.Progress(r).Waiting)
	}
}

func TestCrashesDelayAndThenRollBack(t *testing.T) {
	s := newSimulation(t, 1)
	crash := func() {
		s.failed = []fsm.JVMRoute{"green"}
		s.run(2 * time.Second)
		s.failed = nil
	}
	s.run(290 * time.Second)
	crash()
	if r := s.run(time.Minute); r.Step != 1 || !strings.HasPrefix(s.Progress(r).Waiting, "the new version lost green 1m") {
		t.Fatalf("after one crash: %s: %s", r, s.Progress(r).Waiting)
	}
	if r := s.run(70 * time.Second); r.Step != 2 {
		t.Fatalf("two minutes after one crash: %s: %s", r, s.Progress(r).Waiting)
	}
	crash()
	if r := s.run(6 * time.Minute); r.Step != 2 || !r.IsAnalyzed() {
		t.Fatalf("after two crashes: %s: %s", r, s.Progress(r).Waiting)
	}
	crash()
	if r := s.rollout(); r.State != fsm.RolloutRolledBack || !strings.Contains(r.Reason, "lost a worker 3 times") {
		t.Errorf("after three crashes: %s: %s", r, r.Reason)
	}
}

func TestRecordAloneCanShowThatAWorkerIsDown(t *testing.T) {
	for load, want := range map[int]condition{100: working, -1: down} {
		n := &fsm.Node{Route: "green", Load: load}
		if got := new(health).conditionOf(n, &fsm.Context{Status: fsm.Enabled}); got != want {
			t.Errorf("load factor %d: got %v, want %v", load, got, want)
		}
	}
}
