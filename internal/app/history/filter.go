package history

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// Routine reports whether an event is frequent and uninformative: a load factor change of a worker
// in service, or the cleanup of a removed worker.
func Routine(op, detail string) bool {
	if op != fsm.EventStatus {
		return op == fsm.EventPurge
	}
	return decodeStatus(detail).isRoutine()
}

// Notable reports whether an event is not Routine.
func Notable(e fsm.Event) bool { return !Routine(e.Op, e.Detail) }

// Wanted is an event filter. The zero value matches all events.
type Wanted struct {
	About string // filter by worker, replica or context path
	By    string // filter by author: "operator", "worker" or "quorate"
}

// WantedBy returns the filter for a query. The leading slash of a context path is optional.
func WantedBy(q admin.HistoryQuery, s *fsm.State) Wanted {
	w := Wanted{About: strings.TrimSpace(q.About), By: q.By}
	if w.About == "" || w.About[0] == '/' || s.Node(fsm.JVMRoute(w.About)) != nil {
		return w
	}
	path := fsm.Path("/" + w.About)
	if slices.ContainsFunc(s.Nodes(), func(n *fsm.Node) bool { return hasApplication(n, path) }) {
		w.About = string(path)
	}
	return w
}

// Of returns the events that match the filter. A filter for an application also matches events
// about an entire worker, if state s or one of the events shows that the worker has that
// application.
func (w Wanted) Of(events []admin.Event, s *fsm.State) []admin.Event {
	if w == (Wanted{}) {
		return events
	}
	about := func(e *admin.Event) bool { return e.Route == w.About || e.Peer == w.About }
	switch {
	case w.About == "":
		about = func(*admin.Event) bool { return true }
	case w.About[0] == '/':
		has := map[string]bool{}
		for _, n := range s.Nodes() {
			has[string(n.Route)] = hasApplication(n, fsm.Path(w.About))
		}
		for i := range events {
			if e := &events[i]; e.Context == w.About && e.Route != "" {
				has[e.Route] = true
			}
		}
		about = func(e *admin.Event) bool { return e.Context == w.About || e.Context == "" && has[e.Route] }
	}
	var list []admin.Event
	for i := range events {
		if e := &events[i]; about(e) && (w.By == "" || authorKind(e) == w.By) {
			list = append(list, *e)
		}
	}
	return list
}

// hasApplication reports whether a worker has an application, or had it when it was removed.
func hasApplication(n *fsm.Node, path fsm.Path) bool {
	return n.Context("", path) != nil || slices.ContainsFunc(n.Linger, func(l fsm.Linger) bool { return l.Path == path })
}
