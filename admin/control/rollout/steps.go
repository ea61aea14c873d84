package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// lossDelay is how long the new version of a rollout can be without an available worker.
const lossDelay = 5 * time.Second

const noLeader = "the cluster has no leader"

// A situation holds what decides the next transition of a rollout.
type situation struct {
	*fsm.Rollout
	verdict        Verdict
	now            time.Time
	hasOld, hasNew bool // the version has a worker that has not failed
	isLost         bool // the new version has had none for lossDelay

	working    []fsm.JVMRoute   // the workers of the new version that have passed their health check
	minWorkers int              // of the application
	obstacle   string           // why a worker of the new version cannot work, or ""
	entrances  []route.Entrance // the applications that lead visitors to the old version
	warming    fsm.JVMRoute     // a worker of the new version that is in slow start, or ""
}

// evaluateRollout updates t.progress, and returns the transition that is due.
func (t *trial) evaluateRollout(state *fsm.State, r *fsm.Rollout, o *Observation, now time.Time) (command fsm.Command, isDue bool) {
	health := healthOf(o, r.Path, r.ContextOn)
	doubtSince := t.progress.DoubtSince
	t.progress, t.state = Progress{Failed: health.failed}, r.State
	if !r.IsAnalyzed() {
		return command, false
	}
	s := t.assess(state, r, o, health, now)
	action, reason := s.next()
	t.progress.Verdict = s.verdict
	if s.verdict.Harm != "" { // harm that no rollback can end needs an operator, like a doubt
		t.progress.DoubtSince = cmp.Or(doubtSince, now)
	}
	switch {
	case !o.HasLeader:
		t.progress.Waiting = noLeader
	case action == 0:
		t.progress.Waiting = reason
	default:
		command = r.Command(action, s.verdict.Figures())
		command.Reason = reason
		command.SetFailedWorkers(health.failed)
		return command, true
	}
	return command, false
}

func (t *trial) assess(state *fsm.State, r *fsm.Rollout, o *Observation, h health, now time.Time) *situation {
	s := &situation{Rollout: r, now: now, obstacle: DescribeHolds(state, r),
		hasOld: state.HasAvailableWorker(r, fsm.OldVersion, h.failed), hasNew: state.HasAvailableWorker(r, fsm.NewVersion, h.failed)}
	if s.hasNew || !s.hasOld || t.lostSince.IsZero() {
		t.lostSince = now
	}
	s.isLost = now.Sub(t.lostSince) >= lossDelay
	var members []member
	for _, n := range state.Nodes() {
		c := r.ContextOn(n)
		if c == nil || n.Removed != 0 || c.NotLive != fsm.HoldNone {
			continue
		}
		m := member{n.Route, r.VersionOf(n), h.conditionOf(n, c)}
		members = append(members, m)
		s.minWorkers = max(s.minWorkers, applicationOf(state, n, c).MinWorkers)
		if m.version != fsm.NewVersion {
			continue
		}
		if m.condition == working {
			s.working = append(s.working, n.Route)
		}
		if o.IsWarming(n.Route, r.Path) {
			s.warming = n.Route
		}
	}
	if r.Step < len(r.Plan.Steps) {
		s.entrances = o.Entrances(r)
	}
	if r.Step > 0 { // before that, restarts are part of the deployment
		t.losses.observe(members, now)
	}
	c := criteria{maxErrorIncrease: float64(r.Plan.MaxErrorIncrease) / 1e6, minRequests: r.Plan.MinRequests, isReplaced: r.Percent() == 100, baseline: t.baseline}
	if c.baseline.Requests == 0 {
		c.baseline, c.hasOnlyErrors = tallyOf(r.Baseline), true
	}
	s.verdict = t.decide(&c, now)
	if r.SkipsJudgement {
		s.verdict.Harm = ""
		s.verdict.Doubt = ""
		s.verdict.DoubtSince = time.Time{}
	}
	return s
}

// DescribeHolds returns why a worker of the new version of r is drained or held, or "" if none is.
func DescribeHolds(state *fsm.State, r *fsm.Rollout) string {
	for _, n := range state.Nodes() {
		c := r.ContextOn(n)
		if c == nil || n.Removed != 0 || r.VersionOf(n) != fsm.NewVersion {
			continue
		}
		if h := cmp.Or(n.Hold, c.Hold); h.Mode != fsm.HoldNone {
			return fmt.Sprintf("%s is drained or held by %s; end that with `%s`", n.Route, cmp.Or(h.By, "an operator"), releaseCommand(r, n, h))
		}
	}
	return ""
}

// releaseCommand returns the command that ends a hold of n, or of its context in r.
func releaseCommand(r *fsm.Rollout, n *fsm.Node, h fsm.Hold) textfmt.CommandLine {
	command := textfmt.Command("quorate", "release")
	if !h.All {
		command = command.Operands(string(n.Route))
	}
	if n.Hold.Mode == fsm.HoldNone {
		command = command.Flag("--context", r.Alias+string(r.Path))
	}
	return command
}

// next returns the transition that is due with its reason, or 0 and what the rollout is waiting for.
func (s *situation) next() (fsm.RolloutAction, string) {
	waiting, obstacle := s.delay(), s.obstacleToRollback()
	isOverdue := s.Deadline != 0 && s.now.UnixMilli() >= s.Deadline && obstacle == "" // a repair continues
	var failure string
	switch {
	case s.Step > 0 && s.isLost:
		failure = s.describeAbsence()
	case s.Step > 0 && s.verdict.Harm != "":
		failure = s.verdict.Harm
	case isOverdue && waiting != "":
		failure = "the deadline has passed while " + waiting
	case isOverdue && s.Step < len(s.Plan.Steps):
		failure = "the deadline has passed"
	}
	switch {
	case failure != "" && obstacle == "":
		return fsm.RolloutRollBack, textfmt.Truncate(failure, maxReason)
	case failure != "":
		return 0, failure + ", but " + obstacle
	case waiting != "":
		return 0, waiting
	}
	return fsm.RolloutPromote, ""
}

// obstacleToRollback returns why a rollback would leave users worse off, or "".
func (s *situation) obstacleToRollback() string {
	switch {
	case s.Step == 0:
		return ""
	case !s.hasOld:
		return "no worker of the old version is available for a rollback"
	case s.verdict.OldIsWorse:
		return "the old version fails its requests, so a rollback would not help"
	}
	return ""
}

// maxReason keeps the reason for a rollback below the limit of the state machine.
const maxReason = 500

func (s *situation) describeAbsence() string {
	return withObstacle("no worker of "+s.Target()+" is available", s.obstacle)
}

func withObstacle(text, obstacle string) string {
	if obstacle == "" {
		return text
	}
	return text + "; " + obstacle
}

// delay returns what the next step is waiting for, or "".
func (s *situation) delay() string {
	left := time.UnixMilli(s.Since + s.Plan.Interval).Sub(s.now)
	switch {
	case !s.hasNew:
		return s.describeAbsence()
	case s.State == fsm.RolloutPaused:
		return "an operator has paused it"
	case s.Manual:
		return "only an operator promotes it"
	case s.Step == 0:
		return cmp.Or(s.lackOfWorkers(), s.delayOfStart())
	case left > 0:
		return "the step lasts for another " + textfmt.Duration(left.Truncate(time.Second)+time.Second)
	case s.verdict.Doubt != "":
		return s.verdict.Doubt
	case s.verdict.New.Requests < float64(s.Plan.MinRequests) && !s.SkipsJudgement:
		return fmt.Sprintf("the new version has had %.0f of %d requests (min_requests)", s.verdict.New.Requests, s.Plan.MinRequests)
	}
	return s.lackOfWorkers()
}

// lackOfWorkers returns why the new version has too few working workers for the next step, or "".
func (s *situation) lackOfWorkers() string {
	percent := s.Plan.Steps[min(s.Step, len(s.Plan.Steps)-1)]
	needed := (s.minWorkers*percent + 99) / 100
	var missing []string
	for _, name := range s.NewWorkers {
		if s.Step == 0 && s.Domain == "" && !slices.Contains(s.working, name) {
			missing = append(missing, string(name))
		}
	}
	switch {
	case len(s.working) == 0:
		return withObstacle("no worker of "+s.Target()+" has passed its health check", s.obstacle)
	case (!s.hasOld || s.verdict.OldIsWorse) && s.Step == 0: // a few workers are better than none
		return ""
	case missing != nil:
		return withObstacle("the new version lacks "+textfmt.Some(missing, 5), s.obstacle)
	case len(s.working) < needed:
		return withObstacle(fmt.Sprintf("the new version has %d of the %d workers that %d%% needs (min_workers)", len(s.working), needed, percent), s.obstacle)
	}
	return s.crowdedEntrance(percent)
}

// maxCrowding is the factor by which a step may raise the load on the workers of an entrance.
const maxCrowding = 3

// crowdedEntrance returns why the step to a percentage would overload another application, or "".
func (s *situation) crowdedEntrance(percent int) string {
	for _, e := range s.entrances {
		if e.Kept > 0 && e.Kept*maxCrowding*100 < e.Workers*percent {
			return fmt.Sprintf("the next step would also send %d%% of the visitors of %s, which shares the session cookie, to %d of its %d workers; add workers to the new version, or promote it",
				percent, e.Path, e.Kept, e.Workers)
		}
	}
	return ""
}

// delayOfStart returns what else the first step is waiting for, or "".
func (s *situation) delayOfStart() string {
	n := int(s.verdict.Old.Requests)
	switch {
	case !s.hasOld: // the new version is the only one that can serve, and there will be no baseline
		return ""
	case s.warming != "":
		return string(s.warming) + " is in slow start"
	case s.Plan.Steps[0] == 100 && n < s.Plan.MinRequests && !s.SkipsJudgement: // this is the only chance to measure the old version
		return fmt.Sprintf("the old version has had %d of %d requests (min_requests) for its baseline", n, s.Plan.MinRequests)
	}
	return ""
}
