package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// If only the workers of a closed version have an entrance, all its visitors get the cookie of such a worker. A version at
// 0% or one that was rolled back must serve nobody, so that cookie then counts as no session at all. The visitor gets a
// session on the right version, whose cookie takes precedence because its path is longer.
//
// An entrance that other workers have is no such case, even while they are drained or down: most cookies are then
// those of real sessions.

// TurnsAwayVisitors reports whether a context of a worker ignores its cookie in this way.
func (t *Table) TurnsAwayVisitors(r fsm.JVMRoute, vhost int, path fsm.Path) bool {
	w, isKnown := t.nodes.get(string(r))
	if !isKnown || w.entryOf(vhost, path) == nil {
		return false
	}
	own := w.entryOf(vhost, path)
	if !t.mustServeNobody(own.node.Record(), own.aliases.raw, path) || w.policyAt(vhost, path).OwnCookie != "" {
		return false // an affinity cookie has only one path, so two workers would keep replacing it
	}
	isRightVersion := func(d Deployment) bool { return !t.mustServeNobody(d.Node.Record(), d.Aliases(), path) }
	isOnlyEntrance := func(x entry) bool {
		b := x.context.neighbor.Load()
		return b != nil && b.isClosed && x.id.vhost == vhost && appid.Encloses(x.id.path, path) && !t.hasPeer(w, &x, isRightVersion)
	}
	canTakeOver := func(d Deployment) bool { return d.Enabled && d.Node.class() <= classStandby && isRightVersion(d) }
	return slices.ContainsFunc(w.entries, isOnlyEntrance) && t.hasPeer(w, own, canTakeOver)
}

// mustServeNobody reports whether the version of a context is at 0%, or has been rolled back.
func (t *Table) mustServeNobody(n *fsm.Node, aliases []string, path fsm.Path) bool {
	if r := t.state.RolloutOn(n, aliases, path); r != nil && r.VersionOf(n) == fsm.NewVersion {
		return r.Percent() == 0
	}
	v := t.state.LiveVersionExcluding(n, aliases, path)
	return v != nil && v.RolledBack.Has(n.Route, n.Config.Domain)
}

// hasPeer reports whether some context of the same application as x, in any status, satisfies a predicate.
func (t *Table) hasPeer(w *worker, x *entry, matches func(Deployment) bool) (found bool) {
	g, _ := t.paths.get(string(x.id.path))
	g.eachHostGroup(func(p *hostGroup) {
		if p.balancer != w.balancer || p.anyContext().ID() != x.context.ID() {
			return
		}
		for i := 0; !found && i < len(p.enabled)+len(p.notEnabled); i++ {
			found = matches(p.deployment(p.candidateAt(i)))
		}
	})
	return found
}

// guardClosedVersion forgets the request's session if its worker turns visitors away.
func (d *Decision) guardClosedVersion(e *selection, f *Request, tr *trace) {
	x := e.rolloutAt(d.Path)
	isAtZero := x != nil && x.rollout != nil && x.rollout.Percent() == 0
	if e.own.status == enabled && !isAtZero { // the usual case
		return
	}
	isTester := isAtZero && x.rollout.State != fsm.RolloutRolledBack && x.rollout.isTester(f)
	if isTester || !e.table.TurnsAwayVisitors(fsm.JVMRoute(e.own.node.Route), int(e.own.key&(1<<keyShift-1)), e.own.context.Path) {
		return
	}
	if tr != nil {
		tr.add("session", "the version of %s on %s must serve nobody, and its cookie can come from an application that no other worker has: "+
			"the request starts a new session", d.Path, e.own.node.Route)
	}
	e.session = session{}
	e.sessionRoute = sessionRoute{}
	d.Session = ""
	d.Wanted = ""
}
