package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// together is how far apart two events may be that are told as one.
const together = time.Minute

// atOnce is how far apart replicas notice that several workers are gone, if that has one cause.
const atOnce = 10 * time.Second

// deed is what is told as one: events that differ only in their application, or only in their worker.
type deed struct {
	last     *admin.Event // the newest event
	began    time.Time
	events   int
	what     string
	more     string       // "" if the events differ in it
	who, by  string       // who is "" for workers until all of them are known
	from     string       // where the workers' messages came from, if that is one address
	load     statusDetail // if what is anotherLoad
	turn     int
	workers  []string
	contexts []string
}

// sameDeed is what deeds that are told as one have in common.
type sameDeed struct {
	what, more, who, worker, contexts string
	turn                              int
}

// turns count for each worker how often its applications have come and gone since. What it did before such a turn is told
// apart from what it did after it: the order counts.
type turns map[string]struct {
	goes bool
	n    int
}

func (t turns) at(e *admin.Event) int {
	switch e.Op {
	case "CONFIG", "ENABLE", "DISABLE", "STOP", "REMOVE":
	default:
		return 0
	}
	last, known := t[e.Route]
	goes := e.Op != "CONFIG" && e.Op != "ENABLE"
	if known && goes != last.goes {
		last.n++
	}
	last.goes = goes
	t[e.Route] = last
	return last.n
}

// Tell puts events into words. They come in any number, the newest first, and so do the answers. What one worker did
// with many applications is one answer, and so is what many workers did with the same ones.
func Tell(events []admin.Event) []admin.Happening {
	var each, all gathering
	t := turns{}
	for i := range events {
		e := &events[i]
		d := deed{last: e, began: e.Time, events: 1, by: kindOf(e), from: e.Source, turn: t.at(e)}
		if d.by != "worker" {
			d.who = author(e)
		}
		if d.what, d.more = inWords(e); d.what == anotherLoad {
			d.load = decodeStatus(e.Detail)
		}
		if e.Route != "" {
			d.workers = []string{e.Route}
		}
		if e.Context != "" {
			d.contexts = []string{e.Context}
		}
		key := d.exactly()
		key.worker = e.Route
		each.add(key, &d)
	}
	for _, d := range each.list {
		slices.Sort(d.contexts)
		d.contexts = slices.Compact(d.contexts)
		key := d.exactly()
		key.contexts = strings.Join(d.contexts, ",")
		all.add(key, d)
	}
	list := make([]admin.Happening, 0, len(all.list))
	for _, d := range all.list {
		list = append(list, d.told())
	}
	return list
}

// exactly begins the key of a deed. What workers say of themselves may differ in the details, such as their addresses.
// What operators do may not, because they give reasons.
func (d *deed) exactly() sameDeed {
	key := sameDeed{what: d.what, who: d.who, turn: d.turn}
	if d.by == "operator" {
		key.more = d.more
	}
	return key
}

// gathering joins deeds with the same key. Those of operators must follow each other: the order of a drain and a release
// counts. What is about no worker stays alone.
type gathering struct {
	list []*deed // the newest first
	open map[sameDeed]*deed
}

func (g *gathering) add(key sameDeed, d *deed) {
	if g.open == nil {
		g.open = map[sameDeed]*deed{}
	}
	if o := g.open[key]; o != nil && o.workers != nil && d.workers != nil && o.began.Sub(d.last.Time) <= together {
		another := key.worker == "" && d.last.Position < 0 && o.last.Time.Sub(d.last.Time) > atOnce // a worker that has been back since then
		if !another && (d.by != "operator" || o == g.list[len(g.list)-1]) {
			o.join(d)
			return
		}
	}
	g.list = append(g.list, d)
	g.open[key] = d
}

// join adds an earlier deed.
func (d *deed) join(o *deed) {
	switch {
	case d.what == anotherLoad && slices.Equal(d.workers, o.workers): // from the first to the last load
		d.load.from = o.load.from
		_, d.more = loadInWords(d.load)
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

// inOrder sorts names, and leaves each of them once.
func inOrder(names []string) []string {
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(textfmt.Natural(a, b), cmp.Compare(a, b)) })
	return slices.Compact(names)
}

// few is how many names a Happening has.
const few = 5

func (d *deed) told() admin.Happening {
	d.workers, d.contexts = inOrder(d.workers), inOrder(d.contexts)
	if d.who == "" {
		switch {
		case len(d.workers) < 2:
			d.who = author(d.last)
		case d.from != "": // somebody may have sent them for the workers
			d.who = "the workers (" + d.from + ")"
		default:
			d.who = "the workers"
		}
	}
	h := admin.Happening{
		At: MomentOf(d.last).String(), Index: d.last.Index, Time: d.last.Time, Began: d.began, Events: d.events,
		Op: d.last.Op, Workers: []string{}, Peer: d.last.Peer, What: d.what, Contexts: []string{}, Detail: d.more, Who: d.who, By: d.by,
	}
	h.Workers = append(h.Workers, d.workers[:min(few, len(d.workers))]...)
	h.Contexts = append(h.Contexts, d.contexts[:min(few, len(d.contexts))]...)
	h.MoreWorkers, h.MoreContexts = len(d.workers)-len(h.Workers), len(d.contexts)-len(h.Contexts)
	if d.last.Op == "START" {
		h.Peer = d.last.Replica
	}
	return h
}

// MomentOf is when an event happened: an index, or a time for what is not in the log.
func MomentOf(e *admin.Event) Moment {
	if e.Position < 0 {
		return Moment{Time: e.Time}
	}
	return Moment{Index: e.Index}
}
