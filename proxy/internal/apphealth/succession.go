package apphealth

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// The TCP workers of an application can have roles, like a primary database and its standbys, which the health check
// tells apart. A check that fails everywhere is therefore not simply ignored: connections stay with the workers that
// passed it last. They leave a failing worker once another has superseded it.

// succession is what the checks of a TCP worker have shown about its role.
type succession struct {
	isSuperseded bool      // another worker has passed the check while this one was failing
	lastPassed   time.Time // when a probe last passed
	promoted     time.Time // when the check last passed after the worker had been barred
}

// isBarred reports whether x must get no connections, even if no worker passes the check.
func (x *member) isBarred() bool {
	return x.Context.Path.IsTCP() && x.check.failure != "" && !x.Context.MayBeLastResort()
}

// keepsGracePeriod reports whether x is one of several active TCP workers, and has been in service before its first
// check. After a restart in place, one failed probe would otherwise reset its connections in the old processes.
func (x *member) keepsGracePeriod() bool {
	return x.Context.Path.IsTCP() && x.Context.MayBeLastResort() && !x.needsOneWorker()
}

// recordRole updates the succession of x, whose health check has just had a result.
func (x *member) recordRole(wasBarred bool, now time.Time) {
	if !x.check.isClear() {
		return
	}
	x.Context.SetLastResort(true)
	x.check.isSuperseded = false
	x.check.lastPassed = now
	if wasBarred {
		x.check.promoted = now
	}
}

// yieldsTo reports whether a passing worker supersedes x, which is failing. Where one worker is active at a time, one
// that has been promoted since x last passed does so at once. Otherwise the two may share a failure, so the grace
// periods of sessions apply.
func (x *member) yieldsTo(other *member) bool {
	if !other.check.probed || !other.check.isClear() || !other.Node.Usable() {
		return false
	}
	isSwitchover := x.needsOneWorker() && x.Context.MayBeLastResort() && other.check.promoted.After(x.check.lastPassed)
	return isSwitchover || x.Context.Failure.Latest().YieldsTo(other.Context.Failure.Latest())
}

// supersede marks the failing workers of a TCP application that yield to another, and reports whether there are new ones.
func (m *Monitor) supersede(path fsm.Path, now time.Time) (isChanged bool) {
	for _, x := range m.tcpMembers[path] {
		if x.check.failure == "" || x.check.isSuperseded {
			continue
		}
		if slices.ContainsFunc(m.tcpMembers[path], x.yieldsTo) {
			x.Context.SetLastResort(false)
			x.check.isSuperseded = true
			m.publish(x, now)
			isChanged = true
		}
	}
	return isChanged
}

// isStandby reports whether the failure of x is the normal state of a server that waits for its promotion: it
// responds to the check, and the application needs only one worker.
func (x *member) isStandby() bool {
	return x.isBarred() && x.check.responds && x.needsOneWorker()
}

func (x *member) needsOneWorker() bool { return x.Context.Application().MinWorkers == 1 }
