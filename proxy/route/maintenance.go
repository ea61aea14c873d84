package route

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unsafe"

	"github.com/quorate/quorate/fsm"
)

// An operator can drain or hold an application on all workers. Users whom it concerns get the operator's page,
// also while no worker has the application: during maintenance workers stop. So it is looked up by path.

// maintenance lists these applications, the longest path first.
type maintenance struct {
	of   []fsm.AppHold // of the state
	list []closure
}

// closure is one of them.
type closure struct {
	*fsm.AppHold
	hosts []string // its alias, as nameOf returns it; empty: all
}

// in returns the list for a newer state: the same one if nothing has changed.
func (m maintenance) in(s *fsm.State) maintenance {
	now := s.AppHolds()
	if len(now) == len(m.of) && unsafe.SliceData(now) == unsafe.SliceData(m.of) {
		return m
	}
	next := maintenance{of: now}
	for i := range now {
		c := closure{AppHold: &now[i]}
		if c.Alias != "" {
			c.hosts = []string{nameOf(c.Alias)}
		}
		next.list = append(next.list, c)
	}
	slices.SortStableFunc(next.list, func(a, b closure) int {
		return cmp.Or(cmp.Compare(len(b.Path), len(a.Path)), cmp.Compare(b.Hold.Mode, a.Hold.Mode))
	})
	return next
}

// held returns what operators want of the application of a request, nil for nothing. g is the group that was
// found for its path. closed: no worker may get the request, or none has the application.
func (t *Table) held(f *Facts, s *search, g *group) (h *fsm.AppHold, closed bool) {
	for i := range t.maintenance.list {
		c := &t.maintenance.list[i]
		if g != nil && len(c.Path) < len(g.path) {
			return nil, false // the request is for an application below it
		}
		here := g != nil && len(c.Path) == len(g.path)
		if within(f.Path.Match, string(c.Path)) && (len(c.hosts) == 0 || covers(c.hosts, f.host) || here && s.only(g, c.hosts[0])) {
			return c.AppHold, c.Hold.Mode == fsm.HoldAll || !here
		}
	}
	return nil, false
}

// within says whether a context has a path: whole segments count. Unlike a path_prefix, a context is no pattern.
func within(path, context string) bool {
	return context == "/" || strings.HasPrefix(path, context) && (len(path) == len(context) || path[len(context)] == '/')
}

// only says whether all vhosts of g that count for the request have one name and no other. Then a hold of that name
// keeps the request from all of them, by whichever name it has come.
func (s *search) only(g *group, name string) bool {
	for i := range g.parts {
		if p := &g.parts[i]; s.admits(p) && (len(p.aliases.names) != 1 || p.aliases.names[0] != name) {
			return false
		}
	}
	return true
}

// onHold answers a request for h.
func (d *Decision) onHold(h *fsm.AppHold, tr *trace) {
	d.Path, d.OnHold, d.RetryAfter = string(h.Path), h, maintenanceRetry
	d.refuse(OnHold, http.StatusServiceUnavailable)
	if tr != nil {
		tr.onHold(h)
	}
}

// maintenanceRetry is the Retry-After of these answers, in seconds.
const maintenanceRetry = 60

func (tr *trace) onHold(h *fsm.AppHold) {
	where, status, reason := "", StatusDraining, ""
	if h.Alias != "" {
		where = " on " + h.Alias
	}
	if h.Hold.Mode == fsm.HoldAll {
		status = StatusHeld
	}
	if h.Hold.Reason != "" {
		reason = fmt.Sprintf(" (%q)", h.Hold.Reason)
	}
	tr.add("hold", "%s%s is %s on all workers, by %s%s", h.Path, where, status, h.Hold.By, reason)
}
