// Package observation stores and reads what replicas have observed: reachability, health checks,
// elections, problems and request counts. None of it is in the Raft log, so each replica writes its own
// files, also without a quorum, and copies those of the others.
//
// An observation is an api.Event. Most of them begin or end a condition, such as an unreachable worker.
// docs/internals/archive-format.md specifies the files.
package observation

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// DetectionDelay is how long a replica can take to record that an application is unavailable or a worker is
// unreachable, with the default health checks. What it notices within this time of its start may have begun earlier.
const DetectionDelay = 15 * time.Second

// The operations of observations.
const (
	Start      = "START"
	Shutdown   = "SHUTDOWN"
	Unobserved = "UNOBSERVED" // a gap in the observations of a replica; added by a Reader
	Leader     = "LEADER"
	Transfer   = "TRANSFER"
	Member     = "MEMBER"

	Lost, Back                         = "LOST", "BACK" // of a worker or a replica
	Failing, Outlier, Ejected, Cleared = "FAILING", "OUTLIER", "EJECTED", "CLEARED"
	Slow, Responsive                   = "SLOW", "RESPONSIVE" // a worker accepts connections, but its health check takes too long
	Overload, Relieved                 = "OVERLOAD", "RELIEVED"
	Unavailable, Available             = "UNAVAILABLE", "AVAILABLE"
	Problem, Solved                    = "PROBLEM", "SOLVED"
	Override, Settled                  = "OVERRIDE", "SETTLED" // a worker's message that was applied without a quorum

	// These only keep the conditions right, and are not listed.
	Unchecked, Checked = "UNCHECKED", "CHECKED"  // a replica that has just started does not know yet whether it reaches a worker
	Grace, GraceEnded  = "GRACE", "GRACE_ENDED"  // a worker that fails a check keeps the sessions of an application
	Awaited, WaitEnded = "AWAITED", "WAIT_ENDED" // a worker receives no requests until it has shown who it is
	Gone               = "GONE"                  // ends all conditions of a worker or a replica that was removed
)

// endOf maps each operation that begins a condition to the one that ends it. Only the next election ends
// the condition of Leader.
var endOf = map[string]string{
	Lost: Back, Failing: Cleared, Outlier: Cleared, Ejected: Cleared, Overload: Relieved, Unavailable: Available, Problem: Solved,
	Slow: Responsive, Override: Settled, Unchecked: Checked, Grace: GraceEnded, Awaited: WaitEnded, Leader: Leader,
}

// EndOf returns the operation that ends the condition that op begins, or "".
func EndOf(op string) string { return endOf[op] }

// IsListed reports whether an observation is shown to people.
func IsListed(e *api.Event) bool {
	return !slices.Contains([]string{Unchecked, Checked, Grace, GraceEnded, Awaited, WaitEnded, Gone}, e.Op)
}

// IsOfObserver reports whether an observation is about the replica that made it.
func IsOfObserver(e *api.Event) bool {
	return e.Op == Start || e.Op == Shutdown || e.Op == Unobserved
}

// problemOf has the codes of the problems that have their own operations.
var problemOf = map[string]string{
	Unavailable: problem.NoUsableWorker, Overload: problem.Overloaded, Failing: problem.HealthCheckFailing, Outlier: problem.WorkerOutlier,
	Ejected: problem.WorkerOutlier, Leader: problem.NoLeader, Lost: problem.ReplicaUnreachable,
}

// HasOwnOp reports whether a problem is recorded with an operation other than Problem.
func HasOwnOp(code string) bool { return slices.Contains(slices.Collect(maps.Values(problemOf)), code) }

// ProblemOf returns the code of the problem that e begins, or "".
func ProblemOf(e *api.Event) string {
	switch {
	case e.Op == Problem:
		return e.Code
	case e.Op == Leader && e.Peer != "", e.Op == Lost && e.Route != "":
		return ""
	}
	return problemOf[e.Op]
}

// A Key identifies a condition. It is the same for the events that begin and end it.
type Key struct{ kind, route, context, alias, peer, code string }

// KeyOf returns the key of the condition that e begins or ends.
func KeyOf(e *api.Event) Key {
	if e.Op == Leader {
		return Key{kind: Leader}
	}
	return Key{cmp.Or(endOf[e.Op], e.Op), e.Route, e.Context, e.Alias, e.Peer, e.Code}
}

func (k Key) compare(other Key) int {
	return cmp.Or(cmp.Compare(k.kind, other.kind), textfmt.Natural(k.route, other.route), cmp.Compare(k.context, other.context),
		cmp.Compare(k.alias, other.alias), cmp.Compare(k.peer, other.peer), cmp.Compare(k.code, other.code))
}

// Conditions holds the event that began each condition that lasts, as one replica sees them.
type Conditions map[Key]api.Event

// An Episode is a condition that an event has ended or replaced.
type Episode struct {
	Begin api.Event
	End   *api.Event
}

// Apply updates c with the next observations of its replica, and returns the episodes that they complete.
func (c Conditions) Apply(events []api.Event) (episodes []Episode) {
	for i := range events {
		e := &events[i]
		removed, isLastRemoval := removalsEndingAt(events, i)
		switch {
		case e.Op == Start:
			episodes = append(episodes, c.endAll(func(Key) *api.Event { return e })...)
		case isLastRemoval:
			episodes = append(episodes, c.endAll(removed.endOf)...)
		case e.Op != Gone:
			key := KeyOf(e)
			if begin, isOpen := c[key]; isOpen {
				episodes = append(episodes, Episode{begin, e})
			}
			delete(c, key)
			if endOf[e.Op] != "" {
				c[key] = *e
			}
		}
	}
	return episodes
}

// endAll ends the conditions for which the function returns an event, and returns them in a stable order.
func (c Conditions) endAll(endOf func(Key) *api.Event) (episodes []Episode) {
	var keys []Key
	for key := range c {
		if endOf(key) != nil {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, Key.compare)
	for _, key := range keys {
		episodes = append(episodes, Episode{c[key], endOf(key)})
		delete(c, key)
	}
	return episodes
}

// After returns new conditions, with the events applied.
func (c Conditions) After(events []api.Event) Conditions {
	next := make(Conditions, len(c))
	maps.Copy(next, c)
	next.Apply(events)
	return next
}

// Sorted returns the events in a stable order.
func (c Conditions) Sorted() (list []api.Event) {
	for _, k := range slices.SortedFunc(maps.Keys(c), Key.compare) {
		list = append(list, c[k])
	}
	return list
}

// Find returns the event that began the condition that e would begin, or nil.
func (c Conditions) Find(e api.Event) *api.Event {
	if found, ok := c[KeyOf(&e)]; ok {
		return &found
	}
	return nil
}

// Describe returns a phrase for the condition that e begins, such as "app-1 unreachable".
func Describe(e *api.Event) string {
	application, text := e.Alias+e.Context, ""
	switch e.Op {
	case Lost:
		text = cmp.Or(e.Route, "replica "+e.Peer) + " unreachable"
	case Failing:
		text = application + " fails its health check on " + e.Route
	case Outlier:
		text = application + " is an outlier on " + e.Route
	case Ejected:
		text = application + " is ejected on " + e.Route
	case Slow:
		text = e.Route + " slow"
	case Overload:
		text = application + " overloaded"
	case Unavailable:
		text = application + " unavailable"
	case Problem:
		text = strings.Join(textfmt.NonEmpty("problem "+e.Code, cmp.Or(e.Route, e.Peer)), " of ")
	case Override:
		text = strings.Join(textfmt.NonEmpty(e.Route, e.Context, "changed without a quorum"), " ")
	case Leader:
		text = e.Peer + " is the leader"
		if e.Peer == "" {
			text = "no leader"
		}
	default:
		text = strings.Join(textfmt.NonEmpty(e.Op, e.Route, application, e.Peer), " ")
	}
	if e.Flapping {
		text += " intermittently"
	}
	return text
}
