package history

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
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
func WantedBy(q api.HistoryQuery, s *fsm.State) Wanted {
	w := Wanted{About: strings.TrimSpace(q.About), By: q.By}
	if w.About == "" || w.isApplication(s) || s.Node(fsm.JVMRoute(w.About)) != nil {
		return w
	}
	path := fsm.Path("/" + w.About)
	if slices.ContainsFunc(s.Nodes(), func(n *fsm.Node) bool { return HasApplication(n, appid.ID{Path: path}) }) {
		w.About = string(path)
	}
	return w
}

// Of returns the events that match the filter. A filter for an application also matches events
// about an entire worker, if state s or one of the events shows that the worker has that
// application.
func (w Wanted) Of(events []api.Event, s *fsm.State) []api.Event {
	if w == (Wanted{}) {
		return events
	}
	about := func(e *api.Event) bool { return e.Route == w.About || e.Peer == w.About }
	switch {
	case w.About == "":
		about = func(*api.Event) bool { return true }
	case w.isApplication(s):
		id, balancerOfSite := appid.Resolve(s, appid.Parse(w.About), "")
		has := map[string]bool{}
		for _, n := range s.Nodes() {
			has[string(n.Route)] = HasApplication(n, id)
		}
		for i := range events {
			e := &events[i]
			if !IsAbout(e, id) || e.Route == "" {
				continue
			}
			if id.Host == "" || appid.IsSiteName(e.Alias) {
				has[e.Route] = true
			}
		}
		about = func(e *api.Event) bool {
			if e.Route == "" {
				return IsAbout(e, id)
			}
			if n := s.Node(fsm.JVMRoute(e.Route)); n != nil && balancerOfSite != "" && n.Config.Balancer != balancerOfSite {
				return false
			}
			return has[e.Route] && (e.Context == "" || e.Context == string(id.Path))
		}
	}
	var list []api.Event
	for i := range events {
		if e := &events[i]; about(e) && (w.By == "" || authorKind(e) == w.By) {
			list = append(list, *e)
		}
	}
	return list
}

// isApplication reports whether the filter is the selector for an application.
func (w Wanted) isApplication(s *fsm.State) bool {
	if strings.HasPrefix(w.About, "/") {
		return true
	}
	return appid.Parse(w.About).Host != "" && s.Node(fsm.JVMRoute(w.About)) == nil && w.hasHost(s)
}

// hasHost reports whether the filter starts with a host name, and not with the first segment of a path.
func (w Wanted) hasHost(s *fsm.State) bool {
	asPath := appid.ID{Path: fsm.Path("/" + w.About)}
	return !slices.ContainsFunc(s.Nodes(), func(n *fsm.Node) bool { return HasApplication(n, asPath) })
}

// IsAbout reports whether an event can concern the selected application. An event has at most one alias,
// so one without a site's name counts for every site.
func IsAbout(e *api.Event, id appid.ID) bool {
	return e.Context == string(id.Path) && (!appid.IsSiteName(e.Alias) || id.Selects([]string{e.Alias}, id.Path))
}

// HasApplication reports whether a worker has an application, or had it when it was removed.
func HasApplication(n *fsm.Node, id appid.ID) bool {
	return slices.ContainsFunc(appid.DeploymentsOf(n, id.Path), func(d appid.Deployment) bool { return id.Selects(d.Aliases, id.Path) }) ||
		slices.ContainsFunc(n.Linger, func(l fsm.Linger) bool { return id.Selects(l.Aliases, l.Path) })
}
