package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// Application returns the context's element of shared.applications, or the defaults if it has none;
// see fsm.State.Application. It costs one atomic load. The result is never nil and must not be
// modified. Every change to the shared settings replaces the pointer.
func (c *Context) Application() *fsm.Application { return c.application.Load() }

// ID returns the identity of the context's application.
func (c *Context) ID() appid.ID { return appid.ID{Host: *c.host.Load(), Path: c.Path} }

// ApplicationOf returns the identity of the application that the request f is for, according to its
// decision d, even if no worker is available or the request has ended before a decision.
// The path is empty if no context matches. For a context outside the path of its site, it is that of the site.
func (t *Table) ApplicationOf(f *Request, d *Decision) appid.ID {
	if d.outerSite != nil {
		return d.outerSite.id()
	}
	if d.Context != nil {
		return d.Context.ID()
	}
	id := appid.ID{Path: fsm.Path(d.Path)}
	if f.isTCP {
		return appid.ID{Path: fsm.Path(f.Path.Match)}
	}
	if f.Path.Match == "" || d.Why == NoContext {
		return id
	}
	var m *rules.Matched
	if len(t.rules.List) > 0 {
		f, m = t.rulesFor(f)
	}
	g, filter := t.matchGroup(f, m.RequiredBalancer())
	context := d.Path
	if context == "" && g != nil {
		context = g.path
	}
	if s := t.sites.outerSite(t.siteOf(f), &filter, f.host, context); s != nil && context != "" {
		return s.id()
	}
	if s := filter.site; s != nil && d.Path != "" {
		return appid.ID{Host: appid.MainHost(t.state, s.Hosts, "", ""), Path: id.Path}
	}
	if g != nil {
		id = appid.ID{Host: filter.mainHost(g), Path: fsm.Path(cmp.Or(d.Path, g.path))}
	}
	if !t.expected.isEmpty() {
		if a := t.missingApp(f, g, &filter); a != nil {
			id = appid.ID{Host: a.mainHost, Path: fsm.Path(cmp.Or(d.Path, a.path))}
		}
	}
	return id
}

// WouldSelect reports whether the request f would go to an application that is not in the table, given a
// context path that matches f, and the application's aliases.
func (t *Table) WouldSelect(f *Request, path string, aliases []string) bool {
	if f.isTCP || !f.canBelongTo(path) {
		return f.isTCP && path == f.Path.Match
	}
	g, filter := t.matchGroup(f, "")
	if filter.site != nil || t.state.AreSiteHosts(aliases) {
		isOfSite := filter.site != nil && slices.Contains(aliases, filter.site.Hosts[0])
		return isOfSite && (g == nil || len(path) > len(g.path))
	}
	return t.takesPrecedence(newExpectedApp(t.state, expectedApp{path: path, outage: new(fsm.Outage)}, aliases), f.host, g)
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
		n := w.node.Record()
		var host *string
		for i, x := range w.entries {
			if i == 0 || x.aliases != w.entries[i-1].aliases { // listing a host can change the identity
				host = new(appid.MainHost(b.state, x.aliases.raw, n.Route, n.Config.Host))
			}
			x.host = host
			b.resolveApplication(w.balancer, &x)
		}
	})
}
