package fsm

import "slices"

// restoreLiveVersions adds the live versions of the backup, unless the state has a more recent one. It runs
// after restoreRollouts.
func (r *restorePlanner) restoreLiveVersions() {
	for _, stored := range r.backup.liveVersions {
		what := r.backup.describeLiveVersion(stored)
		current := r.original.liveVersionsOf(stored.scope())
		isUpToDate := func(v *LiveVersion) bool { return v.Since >= stored.Since && v.hasSameWorkers(stored) }
		isLater := func(v *LiveVersion) bool { return v.Since > r.backup.Time() }
		isEarlier := func(x *Rollout) bool { return r.backup.RolloutByID(x.Path, x.ID) == nil && x.Since <= r.backup.Time() }
		switch {
		case slices.ContainsFunc(current, isUpToDate):
		case slices.ContainsFunc(current, isLater):
			r.skipIf(what, laterRelease)
		case slices.ContainsFunc(r.state.rolloutsOf(stored.scope()), isEarlier): // from the restore of an older backup
			r.skipIf(what, "the application has an earlier rollout; finish that, and restore again")
		default:
			r.skipIf(what, r.add(SetLiveVersion(stored)))
		}
	}
}

// hasBecomeLive reports whether a worker was idle at the time of the backup, and serves because of a later rollout.
// It is usually drained in the backup, so that restoring its drains would cause an outage.
func (r *restorePlanner) hasBecomeLive(route JVMRoute) bool {
	n := r.original.registeredNode(route)
	return n != nil && slices.ContainsFunc(n.VHosts, func(v VHost) bool {
		return slices.ContainsFunc(v.Contexts, func(c Context) bool {
			was := r.backup.LiveVersionExcluding(n, v.Aliases, c.Path)
			return was != nil && c.NotLive == HoldNone && r.hasLaterRelease(was.scope())
		})
	})
}

// describeLiveVersionChanges lists the live versions that a restore adds or changes.
func describeLiveVersionChanges(before, after *State) (lines []string) {
	for _, v := range after.liveVersions {
		if !before.LiveVersionBefore(v).hasSameWorkers(v) {
			lines = append(lines, "~ "+after.describeLiveVersion(v)+"  "+v.String())
		}
	}
	return lines
}
