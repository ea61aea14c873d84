// Package rollout judges the new version in rollouts and rolling deployments, advances rollouts and rolls
// them back. Every replica analyzes the outcomes that all replicas report, so that each can show the
// figures and a new leader has them. Only the leader acts.
package rollout

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route"
)

// A Controller watches the deployments of a cluster. Set the exported fields before calling any method.
type Controller struct {
	State func() *fsm.State
	// Observe returns what the replicas currently know. It is called only while there is a deployment.
	Observe func() Observation
	// Propose proposes a command if this replica is the leader, and otherwise does nothing.
	Propose func(context.Context, fsm.Command) error
	DataDir string // where Run keeps what the next start needs
	Log     *slog.Logger

	mu     sync.Mutex
	trials map[trialID]*trial
	stored map[trialID][]errorrate.Loss // the losses from before the start
}

// An Observation is what the replicas know apart from the replicated state.
type Observation struct {
	Outcomes  map[string][]errorrate.Step         // by replica ID
	Failed    WorkerLister                        // returns the sorted workers on which no replica can use an application
	Unproven  WorkerLister                        // is like Failed, and adds those that have not passed their health check
	IsWarming func(fsm.JVMRoute, fsm.Path) bool   // reports whether an application is in slow start on a worker
	Entrances func(*fsm.Rollout) []route.Entrance // lists the applications whose session cookie leads to the old version
	HasLeader bool
}

// A WorkerLister lists some workers of the application at a path. Several sites can have that path on one
// worker, so contextOn returns the application's context on a worker, or nil.
type WorkerLister = func(path fsm.Path, contextOn func(*fsm.Node) *fsm.Context) []fsm.JVMRoute

// Progress is what a replica knows about a rollout apart from its record.
type Progress struct {
	Verdict
	Waiting string         // what the next step is waiting for
	Failed  []fsm.JVMRoute // the workers on which no replica can use the application
}

// A trial is a judge with the result of its last evaluation.
type trial struct {
	judge
	progress  Progress
	state     fsm.RolloutState // the state of the rollout to which progress applies
	lostSince time.Time        // since when only the old version of the rollout has an available worker
}

// Run evaluates the deployments every second until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	file := c.loadLosses()
	for range syncutil.Every(ctx, time.Second) {
		for _, command := range append(c.evaluate(time.Now()), copiesForNewNames(c.State())...) {
			command.Origin = fsm.FromSystem
			if err := c.Propose(ctx, command); err != nil && ctx.Err() == nil {
				c.Log.Warn("failed to change a rollout", "context", string(pathOf(&command)), "error", err)
			}
		}
		file.save(c.currentLosses())
	}
	return nil
}

func pathOf(c *fsm.Command) fsm.Path {
	if c.Rollout != nil {
		return c.Rollout.Path
	}
	return c.LiveVersion().Path
}

// loadLosses reads the losses that the replica knew before its start, and returns their file.
func (c *Controller) loadLosses() *lossFile {
	file := &lossFile{path: filepath.Join(c.DataDir, "deployments.json"), log: c.Log}
	stored := file.load()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stored = stored
	return file
}

// currentLosses lists the deployments that have lost a worker.
func (c *Controller) currentLosses() (list []storedLosses) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, t := range c.trials {
		if losses := t.losses.losses; len(losses) > 0 {
			list = append(list, storedLosses{id.path, id.id, id.isRoll, slices.Clone(losses)})
		}
	}
	return list
}

// Progress returns the progress of r. Once its analysis has ended, the figures are those of its record.
func (c *Controller) Progress(r *fsm.Rollout) (p Progress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.trials[trialID{r.Path, r.ID, false}]; t != nil && t.step == r.Step {
		p = t.progress
		if t.state != r.State {
			p.Waiting = ""
		}
	}
	if !r.IsAnalyzed() {
		return Progress{Verdict: VerdictOf(r), Failed: p.Failed}
	}
	return p
}

// VerdictOf returns the figures behind the last transition of r.
func VerdictOf(r *fsm.Rollout) Verdict {
	return Verdict{Old: tallyOf(r.Figures.Old), New: tallyOf(r.Figures.New)}
}

func tallyOf(o fsm.Outcomes) errorrate.Tally {
	return errorrate.Tally{Requests: float64(o.Requests), Failures: float64(o.Failures)}
}

// Verdict returns the judgement of the updated workers of a running deployment, or nil if this replica has none.
func (c *Controller) Verdict(r *fsm.Roll) *Verdict {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.trials[trialID{r.Path, r.Run, true}]; t != nil && r.Failure == "" {
		return new(t.progress.Verdict)
	}
	return nil
}

// WithLosses returns a copy of this replica's outcomes with the losses that it knows, for its report.
func (c *Controller) WithLosses(outcomes []errorrate.Step) []errorrate.Step {
	c.mu.Lock()
	defer c.mu.Unlock()
	outcomes = slices.Clone(outcomes)
	for i := range outcomes {
		x := &outcomes[i]
		if t := c.trials[trialID{fsm.Path(x.Context), x.Rollout, x.IsRoll}]; t != nil {
			x.Losses = slices.Clone(t.losses.losses)
		}
	}
	return outcomes
}

// evaluate updates the judgement of each deployment, and returns the transitions of rollouts that are due.
func (c *Controller) evaluate(now time.Time) (due []fsm.Command) {
	state := c.State()
	rolls := slices.DeleteFunc(slices.Clone(state.Rolls()), func(r *fsm.Roll) bool { return r.Failure != "" })
	var o Observation
	if len(state.Rollouts())+len(rolls) > 0 {
		o = c.Observe()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	earlier := c.trials
	c.trials = map[trialID]*trial{}
	trialOf := func(id trialID, step int) *trial {
		t := earlier[id]
		if t == nil {
			t = new(trial)
			t.losses = lossLog{began: now, losses: slices.Clone(c.stored[id])}
		}
		c.trials[id] = t
		t.collect(id, step, o.Outcomes, now)
		return t
	}
	for _, r := range state.Rollouts() {
		command, isDue := trialOf(trialID{r.Path, r.ID, false}, r.Step).evaluateRollout(state, r, &o, now)
		if isDue {
			due = append(due, command)
		}
	}
	for _, r := range rolls {
		trialOf(trialID{r.Path, r.Run, true}, 0).evaluateRoll(state, r, &o, now)
	}
	return due
}

// evaluateRoll judges the updated workers of r, by the rollout settings of their application.
func (t *trial) evaluateRoll(state *fsm.State, r *fsm.Roll, o *Observation, now time.Time) {
	health := healthOf(o, r.Path, func(n *fsm.Node) *fsm.Context {
		if w := r.Worker(n.Route); w != nil {
			return n.Context(w.Alias, r.Path)
		}
		return nil
	})
	plan, isReplaced := fsm.DefaultRolloutPlan(), true
	var members []member
	for i := range r.Workers {
		w := &r.Workers[i]
		isReplaced = isReplaced && w.Stage != fsm.RollPending
		m := member{route: w.Route, version: w.Version(), condition: down}
		if n := state.Node(w.Route); n != nil {
			m.condition = health.conditionOf(n, n.Context(w.Alias, r.Path))
			plan = planOn(state, n, n.Context(w.Alias, r.Path), plan)
		}
		if m.version == fsm.NoVersion {
			m.condition = withdrawn
		}
		members = append(members, m)
	}
	t.losses.observe(members, now)
	c := criteria{maxErrorIncrease: float64(plan.MaxErrorIncrease) / 1e6, minRequests: minSample, isReplaced: isReplaced, baseline: t.whole.old.All()}
	t.progress.Verdict = t.decide(&c, now)
	if !o.HasLeader && t.progress.Harm == "" { // this replica may lack the outcomes of most users
		t.progress.Doubt = noLeader
	}
}

// planOn returns the rollout settings of a context of n, which can be nil, or else the given ones.
func planOn(state *fsm.State, n *fsm.Node, c *fsm.Context, otherwise fsm.RolloutPlan) fsm.RolloutPlan {
	if plan := applicationOf(state, n, c).Rollout; len(plan.Steps) > 0 {
		return plan
	}
	return otherwise
}

// applicationOf returns the settings of a context of n, or the defaults if the context is nil.
func applicationOf(state *fsm.State, n *fsm.Node, c *fsm.Context) *fsm.Application {
	for _, v := range n.VHosts {
		for i := range v.Contexts {
			if &v.Contexts[i] == c {
				return state.Application(c.Path, v.Aliases, n.Config.Balancer)
			}
		}
	}
	return new(fsm.Application)
}

// health holds the results of Observation.Failed and Observation.Unproven for one application.
type health struct{ failed, unproven []fsm.JVMRoute }

func healthOf(o *Observation, p fsm.Path, contextOn func(*fsm.Node) *fsm.Context) health {
	return health{o.Failed(p, contextOn), o.Unproven(p, contextOn)}
}

// conditionOf returns the condition of a context of n, which is nil if it is not deployed.
func (h health) conditionOf(n *fsm.Node, c *fsm.Context) condition {
	_, hasFailed := slices.BinarySearch(h.failed, n.Route)
	_, isUnproven := slices.BinarySearch(h.unproven, n.Route)
	o := eligibility.InRecord(n, cmp.Or(c, &fsm.Context{Status: fsm.Stopped}))
	switch {
	case o.Has(eligibility.Held | eligibility.Drained | eligibility.Disabled):
		return withdrawn
	case o.HasFailed() || hasFailed:
		return down
	case isUnproven:
		return unproven
	}
	return working
}
