package route

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

// Application returns the context's element of shared.applications, or the defaults if it has none;
// see fsm.State.Application. It costs one atomic load. The result is never nil and must not be
// modified. Every change to the shared settings replaces the pointer.
func (c *Context) Application() *fsm.Application { return c.application.Load() }

// ID returns the identity of the context's application.
func (c *Context) ID() appid.ID { return appid.ID{Host: *c.host.Load(), Path: c.Path} }

// ApplicationOf returns the identity of the application that the request f is for, according to its
// decision d, even if no worker is available. The path is empty if no context matches.
func (t *Table) ApplicationOf(f *Request, d *Decision) appid.ID {
	if d.Context != nil {
		return d.Context.ID()
	}
	id := appid.ID{Path: fsm.Path(d.Path)}
	if d.Path == "" {
		return id
	}
	var m *Matched
	if len(t.rules) > 0 {
		f, m = t.rulesFor(f)
	}
	g, filter := t.matchGroup(f, m.requiredBalancer())
	if a := t.missingApp(f, g, m.requiredBalancer()); a != nil {
		id.Host = a.mainHost
	} else if g != nil {
		id.Host = filter.mainHost(g)
	}
	return id
}

// mainHost returns the host name in the identity of the first application of g that the filter admits.
func (s *contextFilter) mainHost(g *pathGroup) string {
	for i := range g.hostGroups {
		if p := &g.hostGroups[i]; s.admits(p) {
			return p.candidateAt(0).context.ID().Host
		}
	}
	return ""
}

// resolveApplication stores the application settings of x, an entry of a worker in the given
// balancer.
func (b *builder) resolveApplication(in *Balancer, x *entry) {
	x.context.host.Store(x.host)
	x.context.application.Store(b.state.Application(x.id.path, x.aliases.raw, in.Name))
	if !x.context.TracksSessions() {
		x.context.sessions.Store(nil)
	}
}

// resolveAllApplications updates the application settings of every context in the table.
func (b *builder) resolveAllApplications() {
	b.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			b.resolveApplication(w.balancer, &w.entries[i])
		}
	})
}
