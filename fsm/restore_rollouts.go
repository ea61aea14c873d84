package fsm

import (
	"cmp"
	"slices"
)

// Which version of an application is live is not a setting that a restore can undo, because the
// workers of an earlier release are usually gone. If an application has had a rollout since the backup,
// its rollouts and its live version therefore stay as they are.

// findLaterReleases returns the applications that have had a rollout transition since the backup.
func findLaterReleases(s, backup *State) (later []scope) {
	for _, r := range s.rollouts {
		if backup.RolloutByID(r.Path, r.ID) == nil && r.Since > backup.Time() {
			later = append(later, r.scope())
		}
	}
	for _, v := range s.liveVersions {
		if v.Since > backup.Time() {
			later = append(later, v.scope())
		}
	}
	for _, d := range s.lostDomains {
		if d.since > backup.Time() {
			later = append(later, d.scope)
		}
	}
	for _, i := range s.Intents() {
		for _, h := range i.rolloutHolds() {
			isKnown := slices.ContainsFunc(backup.Intent(i.Route).rolloutHolds(), func(known ContextHold) bool { return known.Path == h.Path })
			app := scope{path: h.Path, alias: h.Alias, balancer: cmp.Or(s.BalancerOfWorker(i.Route), backup.BalancerOfWorker(i.Route))}
			if h.Hold.Since > backup.Time() && !isKnown && !slices.Contains(later, app) {
				later = append(later, app)
			}
		}
	}
	return later
}

func (c *Command) isByRollout() bool { return Hold{By: c.By, Reason: c.Reason}.hasRolloutWording() }

// hasLaterRelease reports whether an application has had a rollout since the backup.
func (r *restorePlanner) hasLaterRelease(app scope) bool {
	return slices.ContainsFunc(r.laterReleases, func(later scope) bool {
		return later.mayHaveName(app.path, app.alias) && !r.state.separates(later.balancer, app.balancer)
	})
}

// isOfLaterRelease reports whether c sets a rollout drain on an application with a later release.
func (r *restorePlanner) isOfLaterRelease(c Command) bool {
	balancer := cmp.Or(r.original.BalancerOfWorker(c.Route), r.backup.BalancerOfWorker(c.Route))
	return c.isByRollout() && r.hasLaterRelease(scope{path: c.Context, alias: c.Alias, balancer: balancer})
}

// hidesLaterRelease reports whether the hold that c sets hides a rollout drain of an application with a later release.
func (r *restorePlanner) hidesLaterRelease(c Command) bool {
	return c.marks.hidden.mode != HoldNone && r.isOfLaterRelease(c.hiddenCommand())
}

// hiddenCommand returns the command that sets the rollout drain that the hold of c hides.
func (c *Command) hiddenCommand() Command { return c.marks.hidden.hold(0).toCommand(*c) }

// wantedIntent returns the commands for the holds and the weight that a worker must have in the end.
func (r *restorePlanner) wantedIntent(route JVMRoute) []Command {
	if r.hasBecomeLive(route) {
		return intentCommands(r.original.Intent(route))
	}
	want := slices.DeleteFunc(r.restorableCommands(r.backup, r.backup.Intent(route)), r.isOfLaterRelease)
	for _, c := range intentCommands(r.original.Intent(route)) {
		hasSameTarget := func(other Command) bool { return other.Context == c.Context && other.Alias == c.Alias }
		switch at := slices.IndexFunc(want, hasSameTarget); {
		case r.isOfLaterRelease(c):
			want = append(slices.DeleteFunc(want, hasSameTarget), c)
		case !r.hidesLaterRelease(c):
		case at < 0:
			want = append(want, c.hiddenCommand())
		default:
			want[at].marks.hidden = c.marks.hidden
			if c.marks.hidden.mode == HoldAll {
				want[at].Op = OpHold
			}
		}
	}
	return want
}

const laterRelease = "the application has had a rollout since the backup"

// restoreRollouts adds the rollouts that the state lacks. Without them, both versions would be equals.
func (r *restorePlanner) restoreRollouts() {
	for _, stored := range r.backup.rollouts {
		want, what := *stored, r.backup.describeRollout(stored)
		want.Deadline = 0
		if want.State == RolloutRunning {
			want.State = RolloutPaused
		}
		switch rivals := r.state.rolloutsOf(want.scope()); {
		case len(rivals) == 0 && r.hasLaterRelease(want.scope()):
			r.skipIf(what, laterRelease)
		case len(rivals) == 0:
			r.skipIf(what, r.add(want.Command(rolloutRestore, Figures{})))
		case rivals[0].ID != want.ID || rivals[0].Percent() != want.Percent():
			r.skipIf(what, "the current rollout stays "+rivals[0].String())
		}
	}
}
