package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// routelessCookies are the session cookies of Servlet containers and of Spring Session.
var routelessCookies = []string{"JSESSIONID", "SESSION"}

// NoteCookies records whether a response to a request without a route starts a session that will not
// be sticky. It takes the response's Set-Cookie values, and does not retain them.
func (d *Decision) NoteCookies(values []string) {
	var found *string
	for _, v := range values {
		name, value := parseSetCookie(v)
		_, suffix, _ := strings.Cut(value, ".") // Jetty appends a name of its own, node0 by default
		hasRoute := strings.HasPrefix(suffix, d.Node.Route) || (strings.HasPrefix(value, d.Node.Route) && name != "JSESSIONID")
		if name == d.Policy.Cookie && hasRoute {
			d.Context.routeless.Store(nil)
			return
		}
		if i := slices.Index(routelessCookies, name); i >= 0 && value != "" && !hasRoute {
			found = &routelessCookies[i]
		}
	}
	if found != nil && d.Policy.OwnCookie == "" && d.Policy.Sticky {
		d.Context.routeless.Store(found)
	}
}

// RoutelessSessions returns the name of the session cookie of each application that has several workers
// and no affinity cookie, and whose session IDs this replica has seen to lack a route.
func (t *Table) RoutelessSessions() map[fsm.Path]string {
	type application struct {
		path     fsm.Path
		balancer *Balancer
	}
	workers := map[application]map[*Node]bool{}
	cookies := map[application]string{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			c := w.entries[i].context
			a := application{c.Path, w.balancer}
			if workers[a] == nil {
				workers[a] = map[*Node]bool{}
			}
			workers[a][w.node] = true
			name := c.routeless.Load()
			if name == nil {
				continue
			}
			app := c.Application()
			hasAffinityCookie := w.cookie != "" || app.SessionCookie != "" || app.RouteCookie != ""
			if !hasAffinityCookie && !app.HashesClient {
				cookies[a] = *name
			}
		}
	})
	found := map[fsm.Path]string{}
	for a, name := range cookies {
		if len(workers[a]) > 1 {
			found[a.path] = name
		}
	}
	return found
}
