package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// coalesceWindow is the longest interval between two events that are reported as one.
const coalesceWindow = time.Minute

// sameOutageWindow is the interval within which a replica notices all workers that one outage has
// made unreachable.
const sameOutageWindow = 10 * time.Second

// eventGroup is a set of events that are reported as one, because they differ only in their
// application or only in their worker.
type eventGroup struct {
	last     *api.Event // the newest event
	began    time.Time
	events   int
	what     string
	more     string       // the events' detail text; empty if it differs between them
	who, by  string       // author and kind of author; for worker events, the author is filled in last
	from     string       // source address, if all events have the same one
	load     statusDetail // the load factors; set only for a loadFactorChange group
	phase    int
	workers  []string
	contexts []string
}

// groupKey holds the attributes that events must share to be grouped.
type groupKey struct {
	what, more, who, worker, contexts string
	phase                             int
}

// phaseCounter counts how often each worker has switched between starting and stopping
// applications. Events from different phases are never grouped, because their order matters.
type phaseCounter map[string]struct {
	goes bool
	n    int
}

func (t phaseCounter) phaseOf(e *api.Event) int {
	switch e.Op {
	case fsm.EventConfig, fsm.EventEnable, fsm.EventDisable, fsm.EventStop, fsm.EventRemove:
	default:
		return 0
	}
	last, known := t[e.Route]
	goes := e.Op != fsm.EventConfig && e.Op != fsm.EventEnable
	if known && goes != last.goes {
		last.n++
	}
	last.goes = goes
	t[e.Route] = last
	return last.n
}

// Tell converts events to human-readable descriptions. Both the input and the result are ordered
// newest first. It coalesces the events of one worker for many applications, and then the events of
// many workers for the same applications.
func Tell(events []api.Event) []api.Happening {
	var each, all grouper
	t := phaseCounter{}
	for i := range events {
		e := &events[i]
		d := eventGroup{last: e, began: e.Time, events: 1, by: authorKind(e), from: e.Source, phase: t.phaseOf(e)}
		if d.by != "worker" {
			d.who = describeAuthor(e)
		}
		if d.what, d.more = describeEvent(e); d.what == loadFactorChange {
			d.load = decodeStatus(e.Detail)
		}
		if e.Route != "" {
			d.workers = []string{e.Route}
		}
		if e.Context != "" {
			d.contexts = []string{e.Context}
		}
		key := d.baseKey()
		key.worker = e.Route
		each.add(key, &d)
	}
	for _, d := range each.list {
		slices.Sort(d.contexts)
		d.contexts = slices.Compact(d.contexts)
		key := d.baseKey()
		key.contexts = strings.Join(d.contexts, ",")
		all.add(key, d)
	}
	list := make([]api.Happening, 0, len(all.list))
	for _, d := range all.list {
		list = append(list, d.toHappening())
	}
	return list
}

// baseKey returns the part of the group key that does not depend on workers or contexts. It
// includes the detail only for operator events, where the detail is the operator's reason. Worker
// events are grouped even if their details, such as addresses, differ.
func (d *eventGroup) baseKey() groupKey {
	key := groupKey{what: d.what, who: d.who, phase: d.phase}
	if d.by == "operator" {
		key.more = d.more
	}
	return key
}

// grouper merges groups that have the same key. Operator events are merged only if they are
// consecutive, because the order of a drain and a release matters. Events without a worker are
// never merged.
type grouper struct {
	list []*eventGroup // newest first
	open map[groupKey]*eventGroup
}

func (g *grouper) add(key groupKey, d *eventGroup) {
	if g.open == nil {
		g.open = map[groupKey]*eventGroup{}
	}
	o := g.open[key]
	bothHaveWorkers := o != nil && o.workers != nil && d.workers != nil
	if bothHaveWorkers && o.began.Sub(d.last.Time) <= coalesceWindow {
		// An observation from an earlier outage is not merged with those of other workers.
		another := key.worker == "" && d.last.Position < 0 && o.last.Time.Sub(d.last.Time) > sameOutageWindow
		if !another && (d.by != "operator" || o == g.list[len(g.list)-1]) {
			o.merge(d)
			return
		}
	}
	g.list = append(g.list, d)
	g.open[key] = d
}

// merge adds the earlier group o to d.
func (d *eventGroup) merge(o *eventGroup) {
	switch {
	// For repeated load factor changes, report the overall change from the oldest value to the
	// newest.
	case d.what == loadFactorChange && slices.Equal(d.workers, o.workers):
		d.load.from = o.load.from
		_, d.more = describeStatus(d.load)
	case d.more != o.more:
		d.more = ""
	}
	if !slices.Equal(d.workers, o.workers) {
		d.workers = append(d.workers, o.workers...)
	}
	if !slices.Equal(d.contexts, o.contexts) {
		d.contexts = append(d.contexts, o.contexts...)
	}
	if d.from != o.from {
		d.from = ""
	}
	d.began, d.events = o.began, d.events+o.events
}

// sortUnique sorts names and removes duplicates.
func sortUnique(names []string) []string {
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(textfmt.Natural(a, b), cmp.Compare(a, b)) })
	return slices.Compact(names)
}

// maxNames is the number of workers, and of contexts, that a Happening lists.
const maxNames = 5

func (d *eventGroup) toHappening() api.Happening {
	d.workers, d.contexts = sortUnique(d.workers), sortUnique(d.contexts)
	if d.who == "" {
		switch {
		case len(d.workers) < 2:
			d.who = describeAuthor(d.last)
		// Show the common source address, because a third party may have sent the messages in the
		// workers' names.
		case d.from != "":
			d.who = "the workers (" + d.from + ")"
		default:
			d.who = "the workers"
		}
	}
	h := api.Happening{
		At: MomentOf(d.last).String(), Index: d.last.Index, Time: d.last.Time, Began: d.began, Events: d.events,
		Op: d.last.Op, Kind: eventKind(d.last), Workers: []string{}, Peer: d.last.Peer, What: d.what, Contexts: []string{}, Detail: d.more, Who: d.who, By: d.by,
	}
	h.Workers = append(h.Workers, d.workers[:min(maxNames, len(d.workers))]...)
	h.Contexts = append(h.Contexts, d.contexts[:min(maxNames, len(d.contexts))]...)
	h.MoreWorkers = len(d.workers) - len(h.Workers)
	h.MoreContexts = len(d.contexts) - len(h.Contexts)
	if observation.IsOfObserver(d.last) {
		h.Peer = d.last.Replica
	}
	return h
}

// MomentOf returns the index of an event, or its time if the event is not in the Raft log.
func MomentOf(e *api.Event) Moment {
	if e.Position < 0 {
		return Moment{Time: e.Time}
	}
	return Moment{Index: e.Index}
}
