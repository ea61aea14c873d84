package route

import "github.com/quorate/quorate/fsm"

// Application returns the context's element of shared.applications, or the defaults if it has none;
// see fsm.State.Application. It costs one atomic load. The result is never nil and must not be
// modified. Every change to the shared settings replaces the pointer.
func (c *Context) Application() *fsm.Application { return c.application.Load() }

// resolveApplication stores the application settings of x, an entry of a worker in the given
// balancer.
func (b *builder) resolveApplication(in *Balancer, x *entry) {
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
