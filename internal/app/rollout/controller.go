// Package rollout advances rollouts and rolls them back. Every replica analyzes the outcomes that all
// replicas report, so that each can show the figures and a new leader has them. Only the leader acts.
package rollout

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// A Controller watches the rollouts of a cluster. Set the exported fields before calling any method.
type Controller struct {
	State func() *fsm.State
	// Observe returns what the replicas currently know. It is called only while there is a rollout.
	Observe func() Observation
	// Propose proposes a command if this replica is the leader, and otherwise does nothing.
	Propose func(context.Context, fsm.Command) error
	Log     *slog.Logger

	mu    sync.Mutex
	steps map[stepID]*step
}

// An Observation is what the replicas know apart from the replicated state.
type Observation struct {
	Outcomes  map[string][]errorrate.Step       // by replica ID
	Failed    func(fsm.Path) []fsm.JVMRoute     // returns the workers on which no replica can use an application
	IsWarming func(fsm.JVMRoute, fsm.Path) bool // reports whether an application is in slow start on a worker
	HasLeader bool
}

type stepID struct {
	path    fsm.Path
	rollout int64
	number  int
}

func stepIDOf(r *fsm.Rollout) stepID { return stepID{r.Path, r.ID, r.Step} }

// A step is what a replica has learned about the current step of a rollout.
type step struct {
	analysis
	reported  map[string]*errorrate.Step // the last outcomes of each replica
	updated   time.Time
	lostSince time.Time // since when only the old version has an available worker
	waiting   string
	state     fsm.RolloutState // the state to which waiting applies
}

// lossDelay is how long the new version can be without an available worker.
const lossDelay = 5 * time.Second

// Run evaluates the rollouts every second until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	for range syncutil.Every(ctx, time.Second) {
		for _, command := range c.evaluate(time.Now()) {
			if err := c.Propose(ctx, command); err != nil && ctx.Err() == nil {
				c.Log.Warn("failed to change a rollout", "context", string(command.Rollout.Path), "error", err)
			}
		}
	}
	return nil
}

// Progress returns the figures of r and, if it is running or paused, what its next step is waiting for.
func (c *Controller) Progress(r *fsm.Rollout) (f fsm.Figures, waiting string) {
	if !r.IsAnalyzed() {
		return r.Figures, ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.steps[stepIDOf(r)]; s != nil {
		if f = s.figures(); s.state == r.State {
			waiting = s.waiting
		}
	}
	return f, waiting
}

// evaluate updates the analysis of each rollout, and returns the transitions that are due.
func (c *Controller) evaluate(now time.Time) (due []fsm.Command) {
	state := c.State()
	var o Observation
	if len(state.Rollouts()) > 0 {
		o = c.Observe()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	earlier := c.steps
	c.steps = map[stepID]*step{}
	for _, r := range state.Rollouts() {
		if !r.IsAnalyzed() {
			continue
		}
		s := earlier[stepIDOf(r)]
		if s == nil {
			s = &step{reported: map[string]*errorrate.Step{}, updated: now}
		}
		c.steps[stepIDOf(r)] = s
		s.collect(stepIDOf(r), o.Outcomes, now)
		failed := o.Failed(r.Path)
		action, reason := s.decide(state, r, &o, failed, now)
		if s.waiting, s.state = "", r.State; !o.HasLeader {
			s.waiting = "the cluster has no leader"
		} else if action == 0 {
			s.waiting = reason
		} else {
			command := r.Command(action, s.figures())
			command.Reason = reason
			command.SetFailedWorkers(failed)
			due = append(due, command)
		}
	}
	return due
}

// collect adds what the replicas have counted since the last call.
func (s *step) collect(id stepID, outcomes map[string][]errorrate.Step, now time.Time) {
	var old, new errorrate.Version
	for replica, list := range outcomes {
		for i := range list {
			x, last := &list[i], s.reported[replica]
			if (stepID{fsm.Path(x.Context), x.Rollout, x.Number}) != id {
				continue
			}
			if last == nil {
				last = &errorrate.Step{}
			}
			// Lower counts mean that the replica has restarted.
			if x.Old.All().Requests >= last.Old.All().Requests && x.New.All().Requests >= last.New.All().Requests {
				old.Add(&x.Old, 1)
				old.Add(&last.Old, -1)
				new.Add(&x.New, 1)
				new.Add(&last.New, -1)
			}
			s.reported[replica] = x
		}
	}
	s.add(&old, &new, now.Sub(s.updated))
	s.updated = now
}

// decide returns the transition that is due with its reason, or 0 and what the rollout is waiting for.
func (s *step) decide(state *fsm.State, r *fsm.Rollout, o *Observation, failed []fsm.JVMRoute, now time.Time) (fsm.RolloutAction, string) {
	hasNew, hasOld := state.HasAvailableWorker(r, fsm.NewVersion, failed), state.HasAvailableWorker(r, fsm.OldVersion, failed)
	if hasNew || !hasOld || s.lostSince.IsZero() {
		s.lostSince = now
	}
	lost := "no worker of " + r.Target() + " is available"
	failure := s.failure(r)
	if now.Sub(s.lostSince) >= lossDelay {
		failure = lost
	}
	left := time.UnixMilli(r.Since + r.Plan.Interval).Sub(now)
	switch {
	case r.Step > 0 && failure != "" && hasOld:
		return fsm.RolloutRollBack, failure
	case r.Step > 0 && failure != "":
		return 0, failure + ", but no worker of the old version is available for a rollback"
	case !hasNew:
		return 0, lost
	case r.State == fsm.RolloutPaused:
		return 0, "an operator has paused it"
	case r.Manual:
		return 0, "only an operator promotes it"
	case r.Step == 0:
		return promoteUnless(s.delayOfStart(state, r, o))
	case left > 0:
		return 0, "the step lasts for another " + textfmt.Duration(left.Truncate(time.Second)+time.Second)
	}
	return promoteUnless(s.doubt(r))
}

func promoteUnless(waiting string) (fsm.RolloutAction, string) {
	if waiting != "" {
		return 0, waiting
	}
	return fsm.RolloutPromote, ""
}

// delayOfStart returns what the first step is waiting for, or "".
func (s *step) delayOfStart(state *fsm.State, r *fsm.Rollout, o *Observation) string {
	for _, n := range state.Nodes() {
		if r.VersionOf(n) == fsm.NewVersion && o.IsWarming(n.Route, r.Path) {
			return string(n.Route) + " is in slow start"
		}
	}
	// If the first step takes all new sessions, this is the only chance to measure the old version.
	if n := s.figures().Old.Requests; r.Plan.Steps[0] == 100 && n < int64(r.Plan.MinRequests) {
		return fmt.Sprintf("the old version has had %d of %d requests (min_requests) for its baseline", n, r.Plan.MinRequests)
	}
	return ""
}
