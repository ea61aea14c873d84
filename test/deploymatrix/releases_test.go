package deploymatrix

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

const workersPerVersion = 3

// An outcome is what has happened during one release, up to the start of the next.
type outcome struct {
	version
	number, previousNumber int // of this release, and of the one that was live before it

	err        error // the result of the command
	ended      time.Time
	faultShown time.Time // when a user or a health check could first notice that the version is bad
	lastUpdate time.Time // when a roll last ran its command
	log        []string

	requests       int
	failed         int // except for errors that have nothing to do with the release
	harmedSessions int // failed requests and lost sessions of users whose session was on a good version
	obsolete       int // visitors who got neither this release nor the live one
}

// Printf implements roll.Output.
func (o *outcome) Printf(format string, args ...any) {
	o.log = append(o.log, time.Now().UTC().Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

// Updated implements roll.Output.
func (o *outcome) Updated(worker string, _ time.Duration, _ string) error {
	o.Printf("%s is updated", worker)
	return nil
}

// runReleases runs the scenario, and returns the outcome of each release.
func (w *world) runReleases(ctx context.Context) (outcomes []*outcome) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, domain := range []string{"blue", "green"} {
		for i := range workersPerVersion {
			if x := w.addWorker(fmt.Sprint(domain, "-", i+1), domain); domain == "blue" {
				w.start(x)
			}
		}
	}
	w.checkHealth()
	w.startClients()
	running.Go(func() { w.run(ctx) })
	running.Go(func() { w.controller.Run(ctx) })
	pause(20 * time.Second)

	spare, live := "green", "blue"
	for i, v := range w.releases() {
		o := w.beginRelease(i+1, v)
		if w.method == rolling {
			o.err = w.roll(ctx, o)
		} else {
			o.err = w.rollOut(ctx, o, spare)
		}
		w.mu.Lock()
		o.ended = time.Now()
		if o.err == nil {
			w.liveNumber, spare, live = o.number, live, spare
		}
		w.mu.Unlock()
		pause(time.Minute) // the operator reads the result, and the users go on
		outcomes = append(outcomes, o)
	}
	return outcomes
}

func (w *world) beginRelease(number int, v version) *outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = &outcome{version: v, number: number, previousNumber: w.liveNumber}
	for _, x := range w.workers {
		x.failing = v.outage
	}
	soon := func() time.Duration { return time.Duration(10+w.IntN(200)) * time.Second }
	if v.hasUnrelatedCrash {
		w.after(soon(), w.crashAnyWorker)
	}
	if w.losesLeader {
		w.after(soon(), func() { w.leaderAt = time.Now().Add(10 * time.Second) })
	}
	return w.current
}

// plan returns the default plan with shorter steps, which keeps the matrix affordable and gives the
// judgement less evidence.
func (w *world) plan() (p fsm.RolloutPlan, deadline time.Duration) {
	p, deadline = fsm.DefaultRolloutPlan(), 20*time.Minute
	p.Interval = (2 * time.Minute).Milliseconds()
	if w.rate == 1 {
		p.MinRequests, deadline = 50, 2*time.Hour
	}
	if w.method == blueGreen {
		p.Steps = []int{100}
	}
	return p, deadline
}

// rollOut follows the guide: it deploys to the idle domain, starts a rollout, waits for the result, and
// finishes the rollout. The first rollout starts before its workers.
func (w *world) rollOut(ctx context.Context, o *outcome, domain string) error {
	eachWorker := func(f func(*worker)) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for i := range workersPerVersion {
			f(w.workers[fmt.Sprint(domain, "-", i+1)])
		}
	}
	isFirst := o.number == 1
	if !isFirst {
		eachWorker(w.deploy)
		pause(20 * time.Second)
	}
	plan, deadline := w.plan()
	if o.neverStarts {
		deadline = 5 * time.Minute
	}
	request := fsm.Rollout{Path: path, Balancer: "mycluster", Domain: domain, Plan: plan, Deadline: time.Now().Add(deadline).UnixMilli()}
	if err := w.act(request.Command(fsm.RolloutStart, fsm.Figures{})); err != nil {
		return err
	}
	if isFirst {
		pause(20 * time.Second)
		eachWorker(w.deploy)
	}
	var r *fsm.Rollout
	err := w.await(ctx, func() bool {
		was := r
		r = w.table.State().Rollout(path)
		if r != was {
			o.Printf("%s; %s", r, r.Figures)
		}
		return !r.IsAnalyzed()
	})
	if r.State == fsm.RolloutRolledBack {
		err = errors.New("rolled back: " + r.Reason)
	}
	return errors.Join(err, w.act(r.Command(fsm.RolloutFinish, fsm.Figures{})))
}

// act applies an operator's command.
func (w *world) act(c fsm.Command) error {
	c.Origin = fsm.FromOperator
	return w.withLeader(func() error { return w.apply(c) })
}
