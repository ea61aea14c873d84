package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// intentCommands returns the commands that recreate the holds and the weight of i, which can be nil.
func intentCommands(i *Intent) (cmds []Command) {
	if i == nil {
		return nil
	}
	if i.Hold.Mode != HoldNone {
		cmds = append(cmds, i.Hold.toCommand(Command{Route: i.Route}))
	}
	if w := i.Weight; w != (Weight{}) {
		c := SetWeight(i.Route, w.Percent)
		c.By, c.Reason = w.By, w.Reason
		cmds = append(cmds, c)
	}
	for _, c := range i.Contexts {
		cmds = append(cmds, c.Hold.toCommand(Command{Route: i.Route, Alias: c.Alias, Context: c.Path}))
	}
	return cmds
}

// restorableCommands is like intentCommands for an Intent of source, but with the marks that a restore can set.
func (r *restorePlanner) restorableCommands(source *State, i *Intent) []Command {
	return mapSlice(intentCommands(i), func(c Command) Command {
		isRolloutHold := c.Context != "" && c.isByRollout()
		mayBeForZone := c.Op != OpWeight && !isRolloutHold
		switch {
		case source.Schema() < zoneHoldsSchema && mayBeForZone:
			// The origin is unknown, as in convertWorkerHolds, unless the worker now has this hold as its own.
			isSame := func(own Command) bool { return own.Context == c.Context && own.Alias == c.Alias && sameHold(&c, &own) }
			c.marks.isForZone = !slices.ContainsFunc(intentCommands(r.original.Intent(c.Route)), isSame)
		case r.hidesLaterRelease(c):
			c.marks.hidden = defeat{}
		}
		return c
	})
}

// appHoldCommands returns the commands that recreate the application holds of s.
func (s *State) appHoldCommands() (cmds []Command) {
	for _, h := range s.AppHolds() {
		cmds = append(cmds, h.Hold.toCommand(Command{Alias: h.Alias, Aliases: h.storedNames(), Context: h.Path, Page: h.Page}))
	}
	return cmds
}

// toCommand returns a copy of c with Op, By and Reason set so that the command recreates h.
func (h Hold) toCommand(c Command) Command {
	c.By = h.By
	c.Reason = h.Reason
	c.Op = OpDrain
	if h.Mode == HoldAll {
		c.Op = OpHold
	}
	c.marks = commandMarks{isForZone: h.owner == ownerZone, hidden: h.hidden.defeat, idle: h.Idle, isByTeam: h.IsByTeam()}
	return c
}

// diffHolds compares two results of intentCommands or of appHoldCommands. It returns the commands that
// end what only the first has, and the commands of the second that the first lacks.
func diffHolds(have, want []Command) (ended, missing []Command) {
	target := func(c *Command) string {
		if c.Op == OpWeight {
			return "weight"
		}
		return string(c.Context) + keySeparator + c.Alias
	}
	unmatched := cow.NewTree[*Command]()
	for i := range have {
		unmatched.Put(target(&have[i]), &have[i])
	}
	for _, c := range want {
		old, _ := unmatched.Get(target(&c))
		if old == nil || !sameHold(old, &c) {
			missing = append(missing, c)
		}
		unmatched.Del(target(&c))
	}
	for c := range unmatched.All() {
		end := Command{Op: OpRelease, Route: c.Route, Alias: c.Alias, Context: c.Context}
		if c.Op == OpWeight {
			end = SetWeight(c.Route, DefaultWeight)
		}
		ended = append(ended, end)
	}
	return ended, missing
}

// sameHold reports whether two commands for the same target set the same hold or weight.
func sameHold(a, b *Command) bool {
	if a.Op == OpWeight && a.WeightPercent() != b.WeightPercent() {
		return false
	}
	return a.Op == b.Op && a.By == b.By && a.Reason == b.Reason && a.Page == b.Page && a.marks == b.marks && slices.Equal(a.Aliases, b.Aliases)
}

// endHolds ends the holds and weights that are not wanted, and returns the commands for those that
// are missing afterwards. The current callback returns the holds in the planner's state.
func (r *restorePlanner) endHolds(current func() []Command, want []Command) (missing []Command) {
	ended, _ := diffHolds(current(), want)
	released := Path("")
	for _, c := range ended {
		if c.Op == OpRelease && c.Route != "" {
			c.markRestoring()
		}
		// A release for one alias can affect others, or be rejected. Release the context for all
		// aliases instead; the wanted holds then count as missing.
		if c.Alias = ""; c.Context == "" || c.Context != released {
			r.skipIf(describeHold(c), r.add(c))
		}
		released = c.Context
	}
	_, missing = diffHolds(current(), want)
	return missing
}

// restoreIntents makes the holds and weights of the workers match the backup.
func (r *restorePlanner) restoreIntents() {
	var routes []JVMRoute
	for _, i := range slices.Concat(r.state.Intents(), r.backup.Intents(), r.backup.EffectiveIntents()) {
		routes = append(routes, i.Route)
	}
	for _, route := range slices.Compact(slices.Sorted(slices.Values(routes))) {
		current := func() []Command { return intentCommands(r.state.Intent(route)) }
		if missing := r.endHolds(current, r.wantedIntent(route)); len(missing) > 0 {
			r.holdErrors.Put(string(route), r.addHolds(missing))
		}
	}
}

// addHolds adds as many of a worker's holds and weights as possible, and returns the first rejection.
func (r *restorePlanner) addHolds(cmds []Command) (rejection string) {
	for _, c := range cmds {
		c.markRestoring()
		rejection = cmp.Or(rejection, r.add(c))
	}
	return rejection
}

// skipMissingIntents reports the holds and weights of the backup that the state lacks. One that was
// accepted can be missing too, because the number of absent workers with an Intent is limited.
func (r *restorePlanner) skipMissingIntents() {
	for _, i := range r.backup.Intents() {
		_, missing := diffHolds(r.restorableCommands(r.state, r.state.Intent(i.Route)), r.restorableCommands(r.backup, i))
		why, _ := r.holdErrors.Get(string(i.Route))
		for _, c := range missing {
			if r.isOfLaterRelease(c) || r.hasBecomeLive(i.Route) {
				r.skipIf(describeHold(c), laterRelease)
			} else {
				r.skipIf(describeHold(c), cmp.Or(why, "shared.limits.workers is reached"))
			}
		}
	}
}

// restoreAppHolds makes the application holds match the backup.
func (r *restorePlanner) restoreAppHolds() {
	for _, c := range r.endHolds(func() []Command { return r.state.appHoldCommands() }, r.backup.appHoldCommands()) {
		r.skipIf(describeHold(c), r.add(c))
	}
}
