package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// OpRollout changes a Rollout. See Rollout.Command.
const OpRollout Op = 22

// EventRollout is the name of OpRollout and of its events.
const EventRollout = "ROLLOUT"

var rolloutOp = operation{
	name:        EventRollout,
	description: "rollout",
	since:       5,
	tooNew:      "rollouts are new: " + upgradeAdvice,
	validate:    (*State).validateRollout,
	apply:       applier.applyRollout,
	payload: &payloadOf[Rollout]{
		fields: rolloutFields,
		field:  func(c *Command) **Rollout { return &c.Rollout },
		decode: (*Rollout).read,
	},
}

// RolloutAction is the transition that an OpRollout requests.
type RolloutAction int

// The actions. RolloutPromote starts the next step, or completes the last one.
const (
	RolloutStart RolloutAction = iota + 1
	RolloutPromote
	RolloutPause
	RolloutResume
	RolloutRollBack
	RolloutFinish
	rolloutRestore // stores a rollout from a backup
)

// Command returns the command for an action on r, which for RolloutStart is the requested rollout. Any
// other command is rejected if r has been replaced since it was read, and RolloutPromote also if r has
// advanced. The caller adds the workers that no replica can use with SetFailedWorkers. For RolloutResume,
// it can set SkipsJudgement in the command's Rollout.
func (r *Rollout) Command(a RolloutAction, f Figures) Command {
	c := Command{Op: OpRollout, Load: int(a), Rollout: r}
	if a != RolloutStart && a != rolloutRestore {
		c.Rollout = &Rollout{Path: r.Path, ID: r.ID, Step: r.Step, Plan: RolloutPlan{Steps: r.Plan.Steps}, Figures: f}
	}
	return c
}

func (c *Command) rolloutAction() RolloutAction { return RolloutAction(c.Load) }

// SetFailedWorkers lists the workers that the OpRollout c must not count as available.
func (c *Command) SetFailedWorkers(failed []JVMRoute) { c.Gone = failed }

func (c *Command) failedWorkers() []JVMRoute { return c.Gone }

func (*State) validateRollout(c *Command) string {
	r, action := c.Rollout, c.rolloutAction()
	hasAction := action >= RolloutStart && action <= rolloutRestore
	hasStep := r != nil && len(r.Plan.Steps) > 0 && r.hasValidStep()
	switch {
	case !hasAction || !hasStep:
		return "The rollout is incomplete"
	case len(r.By) > maxName || len(r.Reason) > maxReason || hasControlChars(r.By+r.Reason):
		return "A name has bad value"
	}
	return rolloutFields.check(r)
}

// applyRollout applies OpRollout.
func (t applier) applyRollout() {
	action := t.c.rolloutAction()
	old := t.RolloutByID(t.c.Rollout.Path, t.c.Rollout.ID)
	var why string
	switch {
	case action == RolloutStart || action == rolloutRestore:
		why = t.startRollout(action)
	case old == nil:
		why = "the rollout has been finished or replaced"
	case action == RolloutPromote:
		why = t.promote(*old)
	case action == RolloutRollBack:
		why = t.rollBack(*old)
	case action == RolloutFinish:
		why = t.finishRollout(*old)
	default:
		why = t.pauseRollout(*old, action == RolloutPause)
	}
	if why != "" {
		t.reject(why)
		return
	}
	t.refreshHolds()
}

// Each of the following methods performs one transition, or returns why it is not possible.

func (t applier) startRollout(action RolloutAction) string {
	r := rolloutFields.clone(t.c.Rollout)
	previous := t.rolloutsOf(r.scope())
	for _, old := range previous {
		if old.State != RolloutRolledBack {
			return "the previous rollout is " + old.String() + "; it must first be rolled back, or reach 100% and be finished"
		}
	}
	switch {
	case len(previous) == 0 && len(t.rollouts) == maxRollouts:
		return "there are " + strconv.Itoa(maxRollouts) + " rollouts, which is the limit; finish one first"
	case r.Domain == "" && len(r.NewWorkers) == 0:
		return "the rollout has no target"
	case action == rolloutRestore:
		r.Since = t.Time()
		t.makeRoomFor(&r, previous)
		t.saveRollout(&r, "restored, "+r.String())
		return ""
	}
	if why := t.checkLiveVersions(&r); why != "" {
		return why
	}
	if !t.isAvailable(&r, OldVersion) && !t.isRepair(&r) {
		return "no worker outside " + r.Target() + " is available, so there is no old version"
	}
	r.ID = t.timestamp()
	r.State = RolloutRunning
	r.Step = 0
	r.Since = t.Time()
	r.By = t.c.By
	r.Reason = t.c.Reason
	if !t.isAvailable(&r, OldVersion) && t.isAvailable(&r, NewVersion) {
		r.Step = 1 // 0% would withhold the only workers that serve
	}
	for _, old := range previous {
		r.ID = max(r.ID, old.ID+1)
	}
	if t.HasLiveVersions() {
		t.makeRoomFor(&r, previous)
	} else {
		t.replaceLosers(&r, previous)
	}
	steps := make([]string, len(r.Plan.Steps))
	for i, percent := range r.Plan.Steps {
		steps[i] = strconv.Itoa(percent) + "%"
	}
	t.saveRollout(&r, "started"+judgementNote(r.SkipsJudgement)+" to "+r.Target()+", with the steps "+strings.Join(steps, ", "))
	return ""
}

// isRepair reports whether r can start although its old version is unavailable. It cannot if the new version
// is already the only one, and serves.
func (t applier) isRepair(r *Rollout) bool {
	return t.Schema() >= overruleSchema && (t.isDeployed(r, OldVersion) || !t.isAvailable(r, NewVersion))
}

func (t applier) isAvailable(r *Rollout, v Version) bool {
	return t.HasAvailableWorker(r, v, t.c.failedWorkers())
}

// isDeployed reports whether a registered worker has a version of the application of r.
func (s *State) isDeployed(r *Rollout, v Version) bool {
	return slices.ContainsFunc(s.Nodes(), func(n *Node) bool {
		c := r.ContextOn(n)
		if n.Removed != 0 || r.VersionOf(n) != v || c == nil {
			return false
		}
		return v == NewVersion || c.NotLive == HoldNone
	})
}

// makeRoomFor deletes the rollouts that r replaces, and makes its ID unique among those at its path.
func (t applier) makeRoomFor(r *Rollout, previous []*Rollout) {
	for _, old := range previous {
		t.dropRollout(old)
	}
	for t.RolloutByID(r.Path, r.ID) != nil {
		r.ID++
	}
}

func (t applier) promote(r Rollout) string {
	awaitsOperator := r.State == RolloutPaused && t.c.Origin != FromOperator
	hasChangedStep := r.Step != t.c.Rollout.Step
	switch {
	case !r.IsAnalyzed() || awaitsOperator || hasChangedStep:
		return "the rollout is now " + r.String()
	case !t.isAvailable(&r, NewVersion):
		return "no worker of " + r.Target() + " is available"
	}
	r.Figures = t.c.Rollout.Figures
	if r.Step == len(r.Plan.Steps) {
		r.State = RolloutComplete
		t.saveRollout(&r, "complete; "+r.Figures.String())
		return ""
	}
	if r.Figures.Old.Requests > 0 {
		r.Baseline = r.Figures.Old
	}
	from := r.Percent()
	r.Step++
	r.Since = t.Time()
	if !t.HasLiveVersions() {
		t.recordVersions(&r)
	}
	t.saveRollout(&r, strconv.Itoa(from)+"% -> "+strconv.Itoa(r.Percent())+"%; "+r.Figures.String())
	return ""
}

func (t applier) pauseRollout(r Rollout, pause bool) string {
	switch at := " at " + strconv.Itoa(r.Percent()) + "%"; {
	case !r.IsAnalyzed():
		return "the rollout is " + r.String()
	case pause && r.State == RolloutRunning:
		r.State = RolloutPaused
		t.saveRollout(&r, "paused"+at)
	case !pause && t.c.skipsJudgement() && !r.SkipsJudgement:
		r.State, r.SkipsJudgement = RolloutRunning, true
		t.saveRollout(&r, "resumed"+judgementNote(true)+at)
	case !pause && r.State == RolloutPaused:
		r.State = RolloutRunning
		t.saveRollout(&r, "resumed"+at)
	}
	return ""
}

func (t applier) rollBack(r Rollout) string {
	switch {
	case r.State == RolloutRolledBack:
		return ""
	case r.State == RolloutComplete && t.c.Origin != FromOperator:
		return "the rollout is complete"
	case t.Schema() >= overruleSchema && t.c.Origin == FromOperator && !t.isAvailable(&r, NewVersion):
		// The new version is down, so a rollback withdraws nothing that serves, and needs no old version.
	case r.Step > 0 && !t.isAvailable(&r, OldVersion):
		return "no worker of the old version is available; start or release one first"
	}
	r.State = RolloutRolledBack
	r.Since = t.Time()
	r.By = t.c.By
	r.Reason = t.c.Reason
	r.Figures = t.c.Rollout.Figures
	if t.HasLiveVersions() {
		t.excludeTarget(&r)
	} else {
		t.withdrawLosers(&r, false)
	}
	t.saveRollout(&r, RolledBack+" at "+strconv.Itoa(r.stepPercent())+"%; "+r.Figures.String())
	return ""
}

func (t applier) finishRollout(r Rollout) string {
	switch {
	case r.State == RolloutRolledBack:
	case t.Schema() >= overruleSchema && !t.isDeployed(&r, OldVersion) && !t.isDeployed(&r, NewVersion):
		t.dropRollout(&r)
		t.addRolloutEvent(&r, "finished without workers, so neither version has lost")
		return ""
	case r.Percent() < 100:
		return "the rollout is " + r.String() + "; promote it to 100% or roll it back first"
	case !t.isAvailable(&r, NewVersion):
		return "no worker of " + r.Target() + " is available"
	}
	switch {
	case !t.HasLiveVersions():
		t.withdrawLosers(&r, true)
	case r.State != RolloutRolledBack:
		t.setLive(r.scope(), r.target())
	default: // the time keeps a restore from bringing the rollout back
		live := t.copyLiveVersion(r.scope())
		live.Since = t.Time()
		t.putLiveVersion(live)
	}
	t.dropRollout(&r)
	t.addRolloutEvent(&r, "finished at "+strconv.Itoa(r.Percent())+"%")
	return ""
}

func (t applier) saveRollout(r *Rollout, detail string) {
	t.putRollout(r)
	t.addRolloutEvent(r, detail)
}

func (t applier) addRolloutEvent(r *Rollout, detail string) {
	t.addEvent(Event{Context: r.Path, Alias: r.Alias, Detail: strings.TrimSpace(detail + t.balancerNote(r.scope()) + " " + quoteReason(t.c.Reason))})
}

// HasAvailableWorker reports whether a worker of a version would accept new sessions if r allowed it.
// The failed workers do not count.
func (s *State) HasAvailableWorker(r *Rollout, v Version, failed []JVMRoute) bool {
	return slices.ContainsFunc(s.nodesExcept(failed), func(n *Node) bool { return r.VersionOf(n) == v && r.CanUse(n) })
}

// CanUse reports whether the state lets n accept new sessions for the application of r, apart from r itself.
func (r *Rollout) CanUse(n *Node) bool {
	c := r.ContextOn(n)
	if c == nil || n.Load < 0 {
		return false
	}
	if c.NotLive != HoldNone {
		if r.VersionOf(n) != NewVersion {
			return false
		}
		c = new(*c)
		c.NotLive = HoldNone // as it is while r runs
	}
	// An application that is held on all workers is expected back on both versions.
	return n.Effective(c) == EffEnabled || c.Hold.All
}

// noteEnabledContexts is called after a worker has enabled contexts, with its earlier record.
func (t applier) noteEnabledContexts(old *Node) {
	n := t.liveNode()
	if n == nil || len(t.liveVersions)+len(t.rollouts)+len(t.lostDomains) == 0 {
		return
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		if !t.c.Whole && !shareAlias(n.sourceOf(v).Aliases, t.c.Aliases) {
			continue
		}
		for _, c := range v.Contexts {
			switch {
			case !t.c.Whole && !slices.Contains(t.c.Contexts, c.Path):
			case t.HasLiveVersions():
				t.noteDeployment(old, n, v.Aliases, c.Path)
			case t.Schema() >= versionsSchema:
				t.updateRolloutHolds(old, n, v.Aliases, c.Path)
			}
		}
	}
}
