package observation

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Picture holds the conditions at one time, by the name of each replica that was observing. If it is
// empty, nothing is known.
type Picture map[string]Conditions

// Replicas returns the names of the replicas, in natural order.
func (p Picture) Replicas() []string { return slices.SortedFunc(maps.Keys(p), textfmt.Natural) }

// Of returns the picture of only the named replica, if it was observing, and otherwise p.
func (p Picture) Of(replica string) Picture {
	if conditions, isObserving := p[replica]; isObserving {
		return Picture{replica: conditions}
	}
	return p
}

// A Finding is a condition, with the replicas that agree and disagree.
type Finding struct {
	api.Event          // the earliest that began it
	SeenBy    []string `json:"seen_by"`
	NotSeenBy []string `json:"not_seen_by,omitempty"`
}

// IsUnanimous reports whether the condition is seen, no replica disagrees, and none finds that it flaps.
func (f *Finding) IsUnanimous() bool {
	return len(f.SeenBy) > 0 && len(f.NotSeenBy) == 0 && !f.Flapping
}

// IsKnown reports whether any replica can tell.
func (f *Finding) IsKnown() bool { return len(f.SeenBy)+len(f.NotSeenBy) > 0 }

// Witnesses returns a phrase such as "seen by lb1, but not by lb2".
func (f *Finding) Witnesses() string {
	text := "seen by " + strings.Join(f.SeenBy, ", ")
	if len(f.NotSeenBy) > 0 {
		text += ", but not by " + strings.Join(f.NotSeenBy, ", ")
	}
	return text
}

// String describes the finding in one line.
func (f *Finding) String() string {
	if f.Op == Leader {
		return Describe(&f.Event) + " (" + f.Witnesses() + ")"
	}
	return strings.Join(textfmt.NonEmpty(Describe(&f.Event), f.Detail), ": ") + " (" + f.Witnesses() + ")"
}

// Find returns what the replicas know about the condition that e would begin. For a worker, it ignores the
// replicas that have not checked it yet.
func (p Picture) Find(e api.Event) (f Finding) {
	for _, replica := range p.Replicas() {
		found := p[replica].Find(e)
		switch {
		case found != nil && (e.Op != Leader || found.Peer == e.Peer):
			isFlapping := f.Flapping || found.Flapping
			if f.SeenBy == nil || found.Time.Before(f.Time) {
				f.Event = *found
			}
			f.SeenBy, f.Flapping = append(f.SeenBy, replica), isFlapping
		case e.Op == Lost && e.Peer == replica: // a replica does not observe itself
		case e.Route == "" || p[replica].Find(api.Event{Op: Unchecked, Route: e.Route}) == nil:
			f.NotSeenBy = append(f.NotSeenBy, replica)
		}
	}
	return f
}

// Reachability returns which replicas could not reach a worker.
func (p Picture) Reachability(worker fsm.JVMRoute) Finding {
	return p.Find(api.Event{Op: Lost, Route: string(worker)})
}

// Health returns which replicas found an application unhealthy on a virtual host of a worker.
func (p Picture) Health(worker fsm.JVMRoute, aliases []string, path fsm.Path) Finding {
	return p.Find(api.Event{Op: Failing, Route: string(worker), Context: string(path), Alias: FirstAlias(aliases)})
}

// GraceOf returns the event that begins the grace period of an application on a virtual host of a worker.
func GraceOf(worker fsm.JVMRoute, aliases []string, path fsm.Path) api.Event {
	return api.Event{Op: Grace, Route: string(worker), Context: string(path), Alias: FirstAlias(aliases)}
}

// FirstAlias returns the alias by which reports and events identify a virtual host, or "".
func FirstAlias(aliases []string) string {
	if len(aliases) == 0 || aliases[0] == "*" {
		return ""
	}
	return aliases[0]
}

// Findings lists all conditions in a stable order. Replicas that have different leaders yield one for each.
func (p Picture) Findings() (list []Finding) {
	all, leaders := Conditions{}, map[string]api.Event{}
	for _, conditions := range p {
		for key, e := range conditions {
			if e.Op == Leader {
				leaders[e.Peer] = e
			} else if IsListed(&e) {
				all[key] = e
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(leaders)) {
		list = append(list, p.Find(leaders[name]))
	}
	for _, e := range all.Sorted() {
		list = append(list, p.Find(e))
	}
	return list
}

// Compare returns the conditions that only the earlier picture has, and those that only the later one has.
// A condition whose witnesses have changed is in both lists.
func Compare(earlier, later Picture) (ended, begun []Finding) {
	onlyIn := func(p, other Picture) []Finding {
		return slices.DeleteFunc(p.Findings(), func(f Finding) bool {
			g := other.Find(f.Event)
			return g.Op == f.Op && g.IsUnanimous() == f.IsUnanimous()
		})
	}
	return onlyIn(earlier, later), onlyIn(later, earlier)
}

// A Span is a period in which a replica was observing without interruption.
type Span struct {
	Replica string    `json:"replica"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
}

// Contains reports whether t is in the period, including its ends.
func (s Span) Contains(t time.Time) bool { return !t.Before(s.From) && !t.After(s.To) }
