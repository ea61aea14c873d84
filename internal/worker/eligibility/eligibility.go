// Package eligibility defines when a worker is available. One value lists everything that speaks against
// an application on a worker, and a few questions read it. Commands, pages, metrics and the history ask
// these questions instead of examining the facts themselves.
//
// InState finds the obstacles in the replicated state, route.Table.ObstaclesOn adds what a replica has
// observed, and package clusterstatus combines the replicas. Worker selection does not use this package,
// because it reads a precomputed rank; a test keeps both in agreement.
package eligibility

import (
	"encoding/json"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// Obstacles is a set of the facts that speak against one context on one worker.
type Obstacles uint32

// The obstacles, which the variable definitions describes.
const (
	Down Obstacles = 1 << iota
	Stopped
	Disabled
	Held
	Drained
	Withheld
	LeftOut
	Unreachable
	DeniesAll
	Silent
	Unchecked
	FailsCheck
	Barred       // accompanies FailsCheck
	CheckIgnored // replaces FailsCheck
	Ejected
	Slow
	Standby
	Lagging
	Avoided
)

// Replicated holds the obstacles that follow from the replicated state. Each replica observes the others.
const Replicated = Down | Stopped | Disabled | Held | Drained | Withheld | LeftOut | Standby

// The obstacles that decide each question.
const (
	unserving   = Down | Stopped | Disabled | Held | Drained | Withheld | LeftOut | Unreachable | DeniesAll | Barred
	unavailable = unserving | Silent | FailsCheck | Ejected
	unreliable  = unavailable | Unchecked
	failed      = Down | Stopped | Unreachable | DeniesAll | FailsCheck | Barred
	unproven    = failed | Disabled | Silent | Unchecked | CheckIgnored
)

// CanServe reports whether new sessions can use the worker, at least as a last resort.
func (o Obstacles) CanServe() bool { return o&unserving == 0 }

// IsAvailable reports whether the worker is in service for new sessions, possibly as a standby.
func (o Obstacles) IsAvailable() bool { return o&unavailable == 0 }

// CanReplace reports whether a command that takes another worker away can rely on this one.
func (o Obstacles) CanReplace() bool { return o&unreliable == 0 }

// Works reports whether the application is known to work, whether or not it receives new sessions. An
// ejection does not count, because only new sessions can end it.
func (o Obstacles) Works() bool { return o&unproven == 0 }

// HasFailed reports whether the application is known not to work.
func (o Obstacles) HasFailed() bool { return o&failed != 0 }

// Observed returns the obstacles in o that a replica has observed, without those of the replicated state.
func (o Obstacles) Observed() Obstacles { return o &^ Replicated }

// AssumingReachable returns o without Unreachable, for a caller that determines reachability separately.
func (o Obstacles) AssumingReachable() Obstacles { return o &^ Unreachable }

// definitions holds the API's name and a description of each obstacle, most important first.
var definitions = []struct {
	obstacle     Obstacles
	name, reason string
}{
	{Down, "down", "the worker is out of service"},
	{Stopped, "stopped", "the application is stopped"},
	{Disabled, "disabled", "the application is disabled"},
	{Held, "held", "the application is held"},
	{Drained, "drained", "the application is draining"},
	{Withheld, "withheld", "a rollout gives the worker's version no new sessions"},
	{LeftOut, "left_out", "the worker has neither a site nor an alias"},
	{Unreachable, "unreachable", "the worker is unreachable"},
	{DeniesAll, "denies_all", "the worker responds to every request with 403: check the AJP secret and allowedRequestAttributesPattern"},
	{Silent, "silent", "the worker accepts connections, but does not respond"},
	{Unchecked, "unchecked", "the application has not passed its health check yet"},
	{FailsCheck, "fails_check", "the application fails its health check"},
	{Barred, "barred", "the TCP worker fails its health check, and is not among the last that have passed it"},
	{CheckIgnored, "check_ignored", "the application fails its health check on all workers"},
	{Ejected, "ejected", "the application is ejected as an outlier"},
	{Slow, "slow", "the worker responds slowly to health checks"},
	{Standby, "standby", "the worker has a load factor or weight of 0"},
	{Lagging, "lagging", "the application responds much more slowly than on other workers, and receives fewer new sessions"},
	{Avoided, "avoided", "the application has failed its last new sessions, and receives none for a few seconds"},
}

// WhyNot describes the most important obstacle that makes the answer to a question false, or returns "".
func (o Obstacles) WhyNot(question func(Obstacles) bool) string {
	for _, d := range definitions {
		if o.Has(d.obstacle) && !question(d.obstacle) {
			return d.reason
		}
	}
	return ""
}

// Has reports whether o includes any of the given obstacles.
func (o Obstacles) Has(some Obstacles) bool { return o&some != 0 }

// If returns o if the condition holds, and otherwise no obstacles.
func (o Obstacles) If(condition bool) Obstacles {
	if condition {
		return o
	}
	return 0
}

// MarshalJSON encodes o as a list of names.
func (o Obstacles) MarshalJSON() ([]byte, error) {
	names := []string{}
	for _, d := range definitions {
		if o.Has(d.obstacle) {
			names = append(names, d.name)
		}
	}
	return json.Marshal(names)
}

// UnmarshalJSON decodes a list of names. It ignores those of later releases.
func (o *Obstacles) UnmarshalJSON(data []byte) error {
	var names []string
	err := json.Unmarshal(data, &names)
	*o = 0
	for _, d := range definitions {
		*o |= d.obstacle.If(slices.Contains(names, d.name))
	}
	return err
}

// InRecord returns the obstacles that a worker's record shows for one of its contexts.
func InRecord(n *fsm.Node, c *fsm.Context) Obstacles {
	return Down.If(n.Removed != 0 || n.Load < 0) |
		Stopped.If(c.Status == fsm.Stopped) |
		Disabled.If(c.Status == fsm.Disabled) |
		Held.If(n.Hold.Mode == fsm.HoldAll || c.Hold.Mode == fsm.HoldAll) |
		Drained.If(n.Hold.Mode == fsm.HoldDrain || c.Hold.Mode == fsm.HoldDrain) |
		Withheld.If(c.NotLive != fsm.HoldNone) |
		Standby.If(n.Load == 0)
}

// InState is like InRecord, but also considers the rollouts and sites of a state.
func InState(s *fsm.State, n *fsm.Node, v *fsm.VHost, c *fsm.Context) Obstacles {
	return InRecord(n, c) | Withheld.If(s.Withholds(n, v.Aliases, c.Path)) | LeftOut.If(s.IsLeftOut(n, v))
}

// OfHealth returns the obstacle for the state of an unhealthy application, as reports and the API name it.
func OfHealth(state string, failsOnAllWorkers bool) Obstacles {
	if state == "failing" && failsOnAllWorkers {
		return CheckIgnored
	}
	return FailsCheck.If(state == "failing") | Ejected.If(state == "ejected")
}

// A Lookup returns the obstacles of a context in the record of one worker.
type Lookup func(*fsm.VHost, *fsm.Context) Obstacles

// AnyAvailable reports whether the worker n is available for at least one application.
func (l Lookup) AnyAvailable(n *fsm.Node) bool { return l.Any(n, Obstacles.IsAvailable) }

// Any reports whether the answer to a question is true for at least one context of the worker n.
func (l Lookup) Any(n *fsm.Node, question func(Obstacles) bool) bool {
	for i := range n.VHosts {
		v := &n.VHosts[i]
		for k := range v.Contexts {
			if question(l(v, &v.Contexts[k])) {
				return true
			}
		}
	}
	return false
}
