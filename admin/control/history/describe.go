package history

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// verbs has the phrases for the events that do not have the name of a state machine operation.
var verbs = map[string]string{
	fsm.EventEvict: "removed", fsm.EventPurge: "forgotten", fsm.EventMissing: "exceeded a limit",
	fsm.EventRecover: "outage ended", fsm.EventClock: "clock adjusted", Gap: "history missing",
	fsm.EventBalancer: "balancer changed",
}

// observationVerbs has the phrases for what a replica observes, which is not in the Raft log.
var observationVerbs = map[string]string{
	"START": "started", "LEADER": "became leader", "TRANSFER": "received leadership", "LOST": "became unreachable", "BACK": "became reachable",
	"FAILING": "failed its health check", "OUTLIER": "became an outlier", "EJECTED": "was ejected", "CLEARED": "is no longer unhealthy or an outlier",
	"OVERLOAD": "became overloaded", "RELIEVED": "is no longer overloaded", "MEMBER": "changed its membership",
	"SLOW": "became slow", "RESPONSIVE": "is no longer slow",
	"SHUTDOWN": "stopped", "UNOBSERVED": "stopped recording", "UNAVAILABLE": "became unavailable", "AVAILABLE": "became available",
	"PROBLEM": "has a problem", "SOLVED": "no longer has a problem", "OVERRIDE": "changed without a quorum", "SETTLED": "follows the cluster again",
}

// Describe returns a phrase and a detail for an event, and its author.
func Describe(e *api.Event) (what, detail, author string) {
	what, detail = describeEvent(e)
	return what, detail, describeAuthor(e)
}

// IsByWorker reports whether an event is the result of a worker's message.
func IsByWorker(e *api.Event) bool { return authorKind(e) == "worker" }

// describeEvent returns a phrase and a detail for an event, such as "registered" and
// "ajp://10.0.1.21:8009".
func describeEvent(e *api.Event) (what, more string) {
	what = cmp.Or(verbs[e.Op], observationVerbs[e.Op], fsm.DescribeOp(e.Op))
	more = cmp.Or(e.Brief, e.Detail)
	if e.Refused {
		return e.Op + " refused", more
	}
	switch e.Op {
	case fsm.EventConfig:
		if changed := decodeConfig(e.Detail); changed != "" {
			return "changed", changed
		}
	case fsm.EventEnable, fsm.EventDisable, fsm.EventStop:
		if e.Context == "" {
			what += " all applications"
		}
		more = "" // omit the detail, which lists the host names
	case fsm.EventRemove:
		if e.Context == "" {
			what = "left"
		}
		more = ""
	case fsm.EventStatus:
		return describeStatus(decodeStatus(e.Detail))
	case fsm.EventDrain, fsm.EventHold, fsm.EventRelease, fsm.EventRollout, fsm.EventRoll:
		if e.Alias != "" {
			more = strings.Join(textfmt.NonEmpty("only "+e.Alias, more), ": ")
		}
	case fsm.EventBar:
		more = textfmt.ShortID(more)
	case "LEADER":
		if e.Peer == "" {
			what = "no leader"
		}
	case "MEMBER":
		return more, ""
	case observation.Problem, observation.Solved:
		what = strings.Replace(what, "a problem", "the problem "+e.Code, 1)
		if e.Route == "" && e.Peer == "" && e.Context == "" {
			what = "the cluster " + what
		}
	}
	if what == "" { // unknown operation, written by a newer version
		what = strings.ToLower(e.Op)
	}
	return what, more
}

// describeStatus is like describeEvent, for the decoded detail of a STATUS event.
func describeStatus(d statusDetail) (what, more string) {
	switch {
	case d.changed && d.to < 0:
		return "went out of service", ""
	case d.changed && d.to == 0:
		return "went on standby", ""
	case d.changed && d.from <= 0:
		return "came into service", fmt.Sprintf("load factor %d", d.to)
	case d.redeploy:
		return "was asked to re-register its applications", ""
	}
	return loadFactorChange, fmt.Sprintf("%d -> %d", d.from, d.to)
}

const loadFactorChange = "load factor"

// operatorChannels maps the source prefixes of operator commands to their display names.
var operatorChannels = map[string]string{"cli": "command line", "api": "API", "console": "console", "manager": "manager page"}

// authorKind returns the kind of author of an event: operator, worker or quorate.
func authorKind(e *api.Event) string {
	way, _, _ := strings.Cut(e.Source, ":")
	switch {
	case operatorChannels[way] != "":
		return "operator"
	case e.Position < 0 || e.Source == "" || e.Source == "system" || e.Source == "shared.workers":
		return "quorate"
	}
	return "worker"
}

// describeAuthor returns the author of an event, such as "ops (command line)".
func describeAuthor(e *api.Event) string {
	way, name, _ := strings.Cut(e.Source, ":")
	switch kind := authorKind(e); {
	case kind == "operator":
		return name + " (" + operatorChannels[way] + ")"
	case e.Position < 0:
		return "seen by " + e.Replica
	case kind == "worker":
		return "the worker (" + e.Source + ")"
	case e.Source == "shared.workers":
		return e.Source
	}
	return "quorate"
}
