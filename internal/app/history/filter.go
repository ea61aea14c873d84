package history

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

// Routine says whether an event is one of those that happen all the time and explain nothing: a worker in service has
// another load, or a worker that was removed is forgotten.
func Routine(op, detail string) bool {
	if op != "STATUS" {
		return op == "FORGET"
	}
	return decodeStatus(detail).routine()
}

// Notable says the opposite of Routine about an event of an entry.
func Notable(e fsm.Event) bool { return !Routine(e.Op, e.Detail) }

// Wanted are the events that somebody asks for. The zero one are all.
type Wanted struct {
	About string // worker, replica, or path of an application
	By    string // operator, worker, quorate
}

// WantedBy reads a question. People may leave out the slash of an application.
func WantedBy(q admin.HistoryQuery, s *fsm.State) Wanted {
	w := Wanted{About: strings.TrimSpace(q.About), By: q.By}
	if w.About == "" || w.About[0] == '/' || s.Node(fsm.JVMRoute(w.About)) != nil {
		return w
	}
	path := fsm.Path("/" + w.About)
	if slices.ContainsFunc(s.Nodes(), func(n *fsm.Node) bool { return offers(n, path) }) {
		w.About = string(path)
	}
	return w
}

// Of returns the wanted ones of some events. To an application belongs also what happened to a worker that has it
// in a state, or in one of the events.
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
			has[string(n.Route)] = offers(n, fsm.Path(w.About))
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
		if e := &events[i]; about(e) && (w.By == "" || kindOf(e) == w.By) {
			list = append(list, *e)
		}
	}
	return list
}

// offers says whether a worker has an application, or had it when it was removed.
func offers(n *fsm.Node, path fsm.Path) bool {
	return n.Context("", path) != nil || slices.ContainsFunc(n.Linger, func(l fsm.Linger) bool { return l.Path == path })
}
