package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// A drain must know whether an application without a session_timeout has sessions at all. The responses show it.

// NoteSession records that a response of the context has started or continued a sticky session.
func (c *Context) NoteSession() {
	if !c.showedSession.Load() { // most responses then write no shared memory
		c.showedSession.Store(true)
	}
}

// TakeSessionApplications names the applications that have shown a session since the last call.
func (t *Table) TakeSessionApplications() (names []string) {
	type application struct {
		id       appid.ID
		balancer *Balancer
	}
	found := map[application]bool{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			if c := w.entries[i].context; w.balancer != nil && c.showedSession.Load() {
				c.showedSession.Store(false)
				found[application{c.ID(), w.balancer}] = true
			}
		}
	})
	for a := range found {
		names = append(names, sessionApplicationName(a.id, a.balancer))
	}
	return names
}

// sessionApplicationName includes the balancer, because rules can separate applications that have the same ID.
// Data directories store the result.
func sessionApplicationName(id appid.ID, b *Balancer) string { return b.Name + " " + id.String() }

// UntimedSessionsOf returns the sorted paths of the contexts that have no session_timeout, although their application
// has sessions. It selects contexts like SessionTimeoutOf. hasSessions takes a result of TakeSessionApplications.
func (t *Table) UntimedSessionsOf(r fsm.JVMRoute, id appid.ID, hasSessions func(name string) bool) (paths []string) {
	untimed := map[*Context]bool{}
	t.eachContext(r, id, func(c *Context) { untimed[c] = !c.TracksSessions() })
	collect := func(_ string, w *worker) {
		for i := range w.entries {
			c := w.entries[i].context
			if untimed[c] && w.balancer != nil && hasSessions(sessionApplicationName(c.ID(), w.balancer)) {
				paths = append(paths, string(c.Path))
			}
		}
	}
	if r == "" {
		t.nodes.each(collect)
	} else if w, ok := t.nodes.get(string(r)); ok {
		collect("", w)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}
