package check

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// facts are a run with what several checks need to know of it.
type facts struct {
	*Run
	finished bool // see unfinished
	sent     map[told]*tries
	trouble  *trouble
	moments  *moments
	apps     map[string]map[string]standings    // by application and worker
	arrivals map[string][]*history.Operation    // by the id of the request
	refused  map[[2]string][]*history.Operation // messages that a replica did not acknowledge, by it and the worker
	unsure   map[string][]*history.Operation    // orders and messages about a worker that may be in some log
}

func study(r *Run) *facts {
	f := &facts{Run: r, sent: map[told]*tries{}, arrivals: map[string][]*history.Operation{}, refused: map[[2]string][]*history.Operation{}, unsure: map[string][]*history.Operation{}}
	for i := range r.Operations {
		switch o := &r.Operations[i]; o.Kind {
		case history.End:
			f.finished = true
		case history.Message:
			f.note(o)
			if o.Outcome != history.OK {
				f.refused[[2]string{o.Via, o.Who}] = append(f.refused[[2]string{o.Via, o.Who}], o)
			}
			if o.Outcome == history.Unknown {
				f.unsure[o.Who] = append(f.unsure[o.Who], o)
			}
		case history.Order:
			if words := strings.Fields(o.What); o.Outcome == history.Unknown && len(words) > 1 {
				f.unsure[words[1]] = append(f.unsure[words[1]], o)
			}
		case history.Arrival:
			f.arrivals[o.ID] = append(f.arrivals[o.ID], o)
		}
	}
	f.trouble = troubles(r)
	f.moments = momentsOf(r, f.sent, f.trouble)
	f.apps = standingsOf(r, f.moments)
	return f
}

// tries is what is known of a message from those who sent it.
type tries struct {
	once  bool
	first time.Time          // when it was first sent
	acked *history.Operation // the first acknowledgement; nil: there was none
}

func (f *facts) note(o *history.Operation) {
	key := told{o.Who, o.What}
	m := f.sent[key]
	if m == nil {
		m = &tries{once: o.Once, first: o.Began}
		f.sent[key] = m
	}
	if o.Began.Before(m.first) {
		m.first = o.Began
	}
	if o.Outcome == history.OK && (m.acked == nil || o.Ended.Before(m.acked.Ended)) {
		m.acked = o
	}
}

// member says whether a replica belonged to the cluster when the run ended. One that was removed did not
// run any more, and its archive ends earlier.
func (f *facts) member(replica string) bool {
	i := slices.IndexFunc(f.Operations, func(o history.Operation) bool { return o.Kind == history.End })
	return i < 0 || !f.trouble.down[replica].touch(during(&f.Operations[i]))
}
