package fsm

import (
	"cmp"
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
// advanced. The caller adds the workers that no replica can use with SetFailedWorkers.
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
	hasStep := r != nil && len(r.Plan.Steps) > 0 && r.Step >= 0 && r.Step <= len(r.Plan.Steps)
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
	action, old := t.c.rolloutAction(), t.RolloutByID(t.c.Rollout.Path, t.c.Rollout.ID)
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
	}
}

// Each of the following methods performs one transition, or returns why it is not possible.

func (t applier) startRollout(action RolloutAction) string {
	r := rolloutFields.clone(t.c.Rollout)
	previous := t.rivalsOf(&r)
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
	case !t.HasAvailableWorker(&r, OldVersion, t.c.failedWorkers()):
		return "no worker outside " + r.Target() + " is available, so there is no old version"
	}
	r.ID, r.State, r.Step, r.Since, r.By, r.Reason = t.timestamp(), RolloutRunning, 0, t.Time(), t.c.By, t.c.Reason
	for _, old := range previous {
		r.ID = max(r.ID, old.ID+1)
		failed := *old // its workers may have registered after the rollback
		t.recordVersions(&failed)
		t.holdLosers(&failed)
	}
	t.makeRoomFor(&r, previous)
	t.recordVersions(&r)
	for _, i := range t.Intents() {
		t.releaseRolloutHolds(&r, i.Route)
	}
	steps := make([]string, len(r.Plan.Steps))
	for i, percent := range r.Plan.Steps {
		steps[i] = strconv.Itoa(percent) + "%"
	}
	t.saveRollout(&r, "started to "+r.Target()+", with the steps "+strings.Join(steps, ", "))
	return ""
}

// makeRoomFor deletes the rollouts that r replaces, and makes its ID unique among those of other sites.
func (t applier) makeRoomFor(r *Rollout, previous []*Rollout) {
	for _, old := range previous {
		t.dropRollout(old)
	}
	for t.RolloutByID(r.Path, r.ID) != nil {
		r.ID++
	}
}

func (t applier) promote(r Rollout) string {
	switch {
	case !r.IsAnalyzed() || r.State == RolloutPaused && t.c.Origin != FromOperator || r.Step != t.c.Rollout.Step:
		return "the rollout is now " + r.String()
	case !t.HasAvailableWorker(&r, NewVersion, t.c.failedWorkers()):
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
	r.Step, r.Since = r.Step+1, t.Time()
	t.recordVersions(&r)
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
	case r.Step > 0 && !t.HasAvailableWorker(&r, OldVersion, t.c.failedWorkers()):
		return "no worker of the old version is available; start or release one first"
	}
	r.State, r.Since, r.By, r.Reason, r.Figures = RolloutRolledBack, t.Time(), t.c.By, t.c.Reason, t.c.Rollout.Figures
	t.recordVersions(&r)
	t.holdLosers(&r)
	t.saveRollout(&r, RolledBack+" at "+strconv.Itoa(r.stepPercent())+"%; "+r.Figures.String())
	return ""
}

func (t applier) finishRollout(r Rollout) string {
	switch {
	case r.State == RolloutRolledBack:
	case r.Percent() < 100:
		return "the rollout is " + r.String() + "; promote it to 100% or roll it back first"
	case !t.HasAvailableWorker(&r, NewVersion, t.c.failedWorkers()):
		return "no worker of " + r.Target() + " is available"
	}
	t.recordVersions(&r)
	t.holdLosers(&r)
	t.dropRollout(&r)
	t.addRolloutEvent(&r, "finished at "+strconv.Itoa(r.Percent())+"%")
	return ""
}

func (t applier) saveRollout(r *Rollout, detail string) {
	t.putRollout(r)
	t.addRolloutEvent(r, detail)
}

func (t applier) addRolloutEvent(r *Rollout, detail string) {
	t.addEvent(Event{Context: r.Path, Alias: r.Alias, Detail: strings.TrimSpace(detail + " " + quoteReason(t.c.Reason))})
}

// HasAvailableWorker reports whether a worker of a version would accept new sessions if r allowed it.
// The failed workers do not count.
func (s *State) HasAvailableWorker(r *Rollout, v Version, failed []JVMRoute) bool {
	return slices.ContainsFunc(s.nodesExcept(failed), func(n *Node) bool {
		c := r.ContextOn(n)
		// An application that is held on all workers is expected back on both versions.
		return c != nil && r.VersionOf(n) == v && n.Load >= 0 && (n.Effective(c) == EffEnabled || c.Hold.All)
	})
}

// recordVersions adds the workers that have the application to r.OldWorkers and r.NewWorkers.
func (s *State) recordVersions(r *Rollout) {
	var lists [NewVersion + 1][]JVMRoute
	for v, known := range [...][]JVMRoute{OldVersion: r.OldWorkers, NewVersion: r.NewWorkers} {
		for _, route := range known {
			// A worker can return in another domain.
			if n := s.registeredNode(route); n == nil || r.VersionOf(n) == Version(v) {
				lists[v] = append(lists[v], route)
			}
		}
	}
	for _, n := range s.Nodes() {
		if r.ContextOn(n) != nil {
			lists[r.VersionOf(n)] = append(lists[r.VersionOf(n)], n.Route)
		}
	}
	r.OldWorkers = slices.Compact(slices.Sorted(slices.Values(lists[OldVersion])))
	r.NewWorkers = slices.Compact(slices.Sorted(slices.Values(lists[NewVersion])))
}

// RolledBack starts the event detail of a rollback, and is the reason of the drains and holds that it sets.
const RolledBack = "rolled back"

const (
	rolloutAuthor = "rollout"
	replaced      = "replaced by the new version"
)

// isByRollout reports whether a rollout set h on its losing version.
func (h Hold) isByRollout() bool {
	return h.By == rolloutAuthor && (h.Reason == RolledBack || h.Reason == replaced)
}

// holdLosers drains or holds the application on the version that has lost. These are ordinary holds,
// which outlast the rollout and which an operator can release. Existing ones are never weakened.
func (t applier) holdLosers(r *Rollout) {
	c, losers := Command{Op: OpDrain, Alias: r.Alias, Context: r.Path, By: rolloutAuthor, Reason: replaced}, r.OldWorkers
	mode := HoldDrain
	if r.State == RolloutRolledBack {
		if c.Reason, losers = RolledBack, r.NewWorkers; r.Plan.HoldOnFailure {
			c.Op, mode = OpHold, HoldAll
		}
	}
	for _, c.Route = range losers {
		t := applier{t.State, &c, t.r}
		i, n := t.cloneIntent(), t.registeredNode(c.Route)
		if t.isOfAnotherSite(n, r) {
			continue
		}
		if c.Alias = r.Alias; n != nil && n.Context(r.Alias, r.Path) == nil {
			c.Alias = "" // a static worker for all hosts has no such alias
		}
		at, ok := i.find(c.Alias, c.Context)
		if !ok {
			i.Contexts = slices.Insert(i.Contexts, at, ContextHold{Alias: Lower(c.Alias), Path: c.Context})
		}
		if h := &i.Contexts[at].Hold; h.Mode < mode {
			*h = Hold{Mode: mode, By: c.By, Reason: c.Reason, Since: t.timestamp()}
			t.saveIntent(i, n)
		}
	}
	t.trimIntents()
}

// releaseRolloutHolds ends the holds that earlier rollouts left on a worker, if it is known to belong to the
// new version of r. A worker that has been away for long is known only once it registers.
func (t applier) releaseRolloutHolds(r *Rollout, route JVMRoute) {
	domain, _ := t.Remembered(route)
	if n := t.Node(route); n != nil {
		domain = n.Config.Domain
	}
	if r.State == RolloutRolledBack || r.VersionIn(route, domain) != NewVersion || t.isOfAnotherSite(t.registeredNode(route), r) {
		return
	}
	if n := t.registeredNode(route); t.Schema() >= sitesSchema && !r.coversAllHosts() && (n == nil || r.ContextOn(n) == nil) {
		return // the worker can still turn out to serve another site
	}
	t.c = &Command{Op: OpRelease, Route: route, Alias: r.Alias, Context: r.Path}
	i := t.cloneIntent()
	before := len(i.Contexts)
	// An earlier rollout can have named the application by another of its aliases.
	takesPart := func(alias string) bool {
		n := t.registeredNode(route)
		if t.Schema() < sitesSchema || n == nil {
			return false
		}
		c := n.Context(alias, r.Path)
		return c != nil && c == r.ContextOn(n)
	}
	i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool {
		return h.Path == r.Path && h.Hold.isByRollout() && (sameAlias(cmp.Or(h.Alias, r.Alias), r.Alias) || takesPart(h.Alias))
	})
	if len(i.Contexts) < before {
		t.saveIntent(i, t.registeredNode(route))
	}
}
