package route

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A Run is the time during which one version of an application on a worker gets new sessions. A worker does not say
// which version it runs, so every event that can bring another version ends the Run.
type Run struct {
	node          *Node
	context       *Context
	period        *period
	record        *fsm.Node
	respondsSince time.Time
}

// A period is the time between two changes of a context.
type period struct {
	ended atomic.Int64 // in Unix ns, or 0
	// Until this time, an ENABLE-APP belongs to the start that has begun the period. It is zero after that message.
	expectsStartUntil time.Time
}

// maxStartDelay is how long after the first replica a worker can tell another one of a start. It exceeds the default
// interval of STATUS.
const maxStartDelay = 15 * time.Second

// beginPeriod ends the context's period, and begins another one if the new status is enabled.
func (c *Context) beginPeriod(s contextStatus) {
	var next *period
	switch s {
	case enabled:
		next = &period{expectsStartUntil: time.Now().Add(maxStartDelay)}
	case stopped:
		c.hasSeveralVersions.Store(false)
	}
	c.period.Swap(next).end()
}

// NoteStart records a CONFIG or an ENABLE-APP. The worker can then have another version although the table has not
// changed, as after a parallel deployment or a restart within seconds.
func (t *Table) NoteStart(c fsm.Command) {
	w, found := t.nodes.get(string(c.Route))
	if !found {
		return
	}
	vhost, isKnown := vhostWithAny(w.node.Record(), c.Aliases)
	for _, x := range w.entries {
		switch {
		case len(c.Contexts) == 0:
			x.context.noteStart(false)
		case slices.Contains(c.Contexts, x.id.path) && (!isKnown || x.id.vhost == vhost):
			x.context.noteStart(true)
		}
	}
}

// vhostWithAny returns the ID of the first virtual host that has one of the aliases.
func vhostWithAny(n *fsm.Node, aliases []string) (id int, found bool) {
	for _, v := range n.VHosts {
		if slices.ContainsFunc(aliases, func(alias string) bool { return slices.Contains(v.Aliases, alias) }) {
			return v.ID, true
		}
	}
	return 0, false
}

// noteStart renews the period of an enabled context. It can run beside a change of the table. If the message has named
// the context although that was running already, Tomcat has deployed a parallel version.
func (c *Context) noteStart(isNamed bool) {
	c.files.lastVisitor.Store(0)
	old := c.period.Load()
	if old == nil {
		return
	}
	next := new(period)
	now := time.Now()
	if !isNamed {
		next.expectsStartUntil = now.Add(maxStartDelay)
	} else if now.After(old.expectsStartUntil) {
		c.hasSeveralVersions.Store(true)
	}
	if c.period.CompareAndSwap(old, next) {
		old.end()
	}
}

func (p *period) end() {
	if p != nil {
		p.ended.Store(time.Now().UnixNano())
	}
}

// HasPublicWorker reports whether the request reaches a version that gets new sessions, as far as that does not depend
// on a rollout's step. Among parallel versions, Tomcat selects the version by the session.
func (d *Decision) HasPublicWorker() bool {
	mayReachOldVersion := d.Sticky && d.Context.hasSeveralVersions.Load()
	return !d.disabled && !mayReachOldVersion && isPublic(d.Node, d.Context)
}

func isPublic(n *Node, c *Context) bool {
	neighbor := c.neighbor.Load()
	return n.class() == classUp && n.Weight() > 0 && (neighbor == nil || !neighbor.isClosed)
}

// Run returns the current run of the selected context.
func (d *Decision) Run() Run {
	return Run{node: d.Node, context: d.Context, period: d.Context.period.Load(), record: d.Node.Record(), respondsSince: d.Node.respondsSince()}
}

func (n *Node) respondsSince() time.Time {
	if since := n.RespondsSince.Load(); since != nil {
		return *since
	}
	return time.Time{}
}

// Worker returns the route of the run's worker.
func (r *Run) Worker() string { return r.node.Route }

// IsCurrent reports whether the run continues, and its worker is in service.
func (r *Run) IsCurrent() bool {
	if r.period == nil || r.period.ended.Load() != 0 || !isPublic(r.node, r.context) {
		return false
	}
	was, is := r.record, r.node.Record()
	isSameWorker := was == is || (was.Since == is.Since && was.Config.Host == is.Config.Host && was.Config.Port == is.Config.Port)
	return isSameWorker && r.node.respondsSince().Equal(r.respondsSince)
}

// End returns when a run that is not current has ended, or the argument if this replica has not seen that.
func (r *Run) End(otherwise time.Time) time.Time {
	if r.period != nil && r.period.ended.Load() != 0 {
		return time.Unix(0, r.period.ended.Load())
	}
	if since := r.node.down.since.Load(); since != 0 {
		return time.UnixMilli(since)
	}
	return otherwise
}

// IsOnNewVersion reports whether d.Node has the new version of its application's rollout.
func (d *Decision) IsOnNewVersion() bool { return d.isNewVersion(d.Node) }

// SharesVersionWith reports whether a rollout, if there is one, takes d.Node and the worker of r for the same version.
func (d *Decision) SharesVersionWith(r *Run) bool {
	return d.isNewVersion(d.Node) == d.isNewVersion(r.node)
}

func (d *Decision) isNewVersion(n *Node) bool {
	t := d.assignment.trial
	return t != nil && t.rollout.VersionOf(n.Record()) == fsm.NewVersion
}

// IsHeld reports whether an operator or a rollback keeps all requests away from the context of r.
func (t *Table) IsHeld(r *Run) bool {
	n := t.state.Node(fsm.JVMRoute(r.node.Route))
	if n == nil {
		return false
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if c.Path == r.context.Path && (c.Hold.Mode == fsm.HoldAll || c.NotLive == fsm.HoldAll) {
				return true
			}
		}
	}
	return n.Hold.Mode == fsm.HoldAll
}
