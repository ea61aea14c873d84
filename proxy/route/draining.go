package route

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// Draining reports a replica's remaining activity for a drained or held worker or application.
type Draining struct {
	Route    fsm.JVMRoute // "" means all workers
	Path     fsm.Path     // "" means the whole worker
	Host     string       // restricts the drain to the virtual hosts with this alias
	Requests int          // number of requests in flight
	// Idle is the time since the last request ended, or since the replica started. Requests without
	// a session are included, because the worker may have created a session for them.
	Idle time.Duration
}

// Application returns the selector for the drained contexts. Its path is empty for a whole worker.
func (d Draining) Application() appid.ID { return appid.ID{Host: d.Host, Path: d.Path} }

// DrainingHosts is like Draining, for the applications that are drained or held under one host name.
// Draining covers them too, but together with the other sites at their paths.
func (t *Table) DrainingHosts(running time.Duration) (list []Draining) {
	add := func(d Draining) {
		d.Idle = running
		t.eachContext(d.Route, d.Application(), func(c *Context) {
			d.Requests += int(c.InFlight())
			d.Idle = min(d.Idle, running-time.Duration(c.ended.Load()))
		})
		list = append(list, d)
	}
	for _, h := range t.state.AppHolds() {
		if h.Alias != "" {
			add(Draining{Path: h.Path, Host: h.Alias})
		}
	}
	for _, i := range t.state.Intents() {
		n := t.Record(i.Route)
		for _, h := range i.Contexts {
			if h.Alias != "" && n != nil && len(n.VHosts) > 1 { // otherwise, Draining has the same figures
				add(Draining{Route: i.Route, Path: h.Path, Host: h.Alias})
			}
		}
	}
	return list
}

// Draining lists the workers and applications that are drained or held. The running argument is the
// replica's uptime.
func (t *Table) Draining(running time.Duration) (list []Draining) {
	add := func(r fsm.JVMRoute, path fsm.Path) {
		inFlight, ended := t.Use(r, path)
		list = append(list, Draining{Route: r, Path: path, Requests: int(inFlight), Idle: running - ended})
	}
	var held []*Node
	for _, i := range t.state.Intents() {
		if n := t.Node(string(i.Route)); n != nil {
			held = append(held, n)
		}
	}
	slices.SortFunc(held, func(a, b *Node) int { return cmp.Compare(a.Number, b.Number) })
	for _, n := range held {
		i := t.state.Intent(fsm.JVMRoute(n.Route))
		if i.Hold.Mode != fsm.HoldNone {
			add(i.Route, "")
		}
		for k, c := range i.Contexts { // the holds are sorted by path; list each path once
			if k == 0 || c.Path != i.Contexts[k-1].Path {
				add(i.Route, c.Path)
			}
		}
	}
	apps := t.state.AppHolds()
	if len(apps) == 0 {
		return list
	}
	nodes := t.Nodes()
	for k, h := range apps { // the holds are sorted by path; list each path once
		if k > 0 && h.Path == apps[k-1].Path {
			continue
		}
		all := Draining{Path: h.Path, Idle: running}
		for _, n := range nodes {
			inFlight, ended := t.Use(fsm.JVMRoute(n.Route), h.Path)
			all.Requests += int(inFlight)
			all.Idle = min(all.Idle, running-ended)
		}
		for _, c := range t.outerContextsAt(h.Path) {
			all.Requests += int(c.InFlight())
			all.Idle = min(all.Idle, running-time.Duration(c.ended.Load()))
		}
		list = append(list, all)
	}
	return list
}
