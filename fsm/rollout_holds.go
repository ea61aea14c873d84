package fsm

import (
	"cmp"
	"slices"
)

// A rollout drains or holds losers by name where lost_versions.go does not apply. These holds outlast
// the rollout and which an operator can release. From schema version 6 on, the next rollout ends one
// only when its worker deploys the application again, because until then it still runs that version.

// versionsSchema is the schema version from which the state remembers the versions that have lost, and
// the progress of rolling deployments.
const versionsSchema = 6

// RolledBack starts the event detail of a rollback, and is the reason of the drains and holds that it sets.
const RolledBack = "rolled back"

const (
	rolloutAuthor = "rollout"
	replaced      = "replaced by the new version"
)

// IsByRollout reports whether a rollout set h on its losing version.
func (h Hold) IsByRollout() bool {
	return h.owner == ownerRollout || (h.owner == ownerUnrecorded && h.hasRolloutWording())
}

func (h Hold) hasRolloutWording() bool {
	return h.By == rolloutAuthor && (h.Reason == RolledBack || h.Reason == replaced)
}

// A defeat is the way in which a version has lost, and determines the hold on its workers.
type defeat struct {
	isRollback bool
	mode       HoldMode
}

// hold returns the hold on a version that has lost at the given time.
func (d defeat) hold(since int64) Hold {
	h := Hold{Mode: d.mode, By: rolloutAuthor, Reason: replaced, Since: since, owner: ownerRollout}
	if d.isRollback {
		h.Reason = RolledBack
	}
	return h
}

// losers returns the workers of the version that has lost r, and how it has lost.
func (r *Rollout) losers() ([]JVMRoute, defeat) {
	switch {
	case r.State != RolloutRolledBack:
		return r.OldWorkers, defeat{mode: HoldDrain}
	case r.Plan.HoldOnFailure:
		return r.NewWorkers, defeat{isRollback: true, mode: HoldAll}
	}
	return r.NewWorkers, defeat{isRollback: true, mode: HoldDrain}
}

// holdLosers drains or holds the application on the version that has lost.
func (t applier) holdLosers(r *Rollout) {
	workers, how := r.losers()
	for _, route := range workers {
		t.holdLoser(route, r.scope(), how)
	}
	t.trimIntents(t.r)
}

// holdLoser drains or holds an application on one worker. It never weakens an existing hold.
func (t applier) holdLoser(route JVMRoute, app scope, how defeat) {
	n := t.registeredNode(route)
	alias := app.holdAlias(n)
	if t.canHoldInAdvance(n, app) {
		alias = app.alias
	} else if t.isOfAnotherSite(n, app) {
		return
	}
	want := how.hold(t.timestamp())
	c := new(want.toCommand(Command{Route: route, Alias: alias, Context: app.path}))
	t.c = c
	i := t.cloneIntent()
	t.rememberBalancer(i, cmp.Or(t.balancerOf(route), app.balancer))
	at, ok := i.find(c.Alias, c.Context)
	if !ok {
		i.Contexts = slices.Insert(i.Contexts, at, ContextHold{Alias: Lower(c.Alias), Path: c.Context})
	}
	h := &i.Contexts[at].Hold
	old := *h
	*h = t.withHiddenLoss(old, loss{how, want.Since})
	if h.Mode < how.mode {
		if t.Schema() < derivedSchema {
			want.owner = ownerUnrecorded
		} else if h.Mode != HoldNone { // an operator's drain must not end with the next rollout
			want.By = h.By
			want.Reason = h.Reason
			want.owner = h.owner
			want.hidden = h.hidden
		}
		*h = want
		t.saveIntent(i, n)
	} else if *h != old {
		t.storeIntent(i, n)
	}
}

// updateRolloutHolds is called after a worker has enabled contexts, with its earlier record. Each context
// then belongs to the new version of a rollout, or possibly to a version that has lost.
func (t applier) updateRolloutHolds(old *Node) {
	n := t.liveNode()
	if n == nil || t.Schema() < versionsSchema || len(t.rollouts)+len(t.lostDomains) == 0 {
		return
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		if !t.c.Whole && !shareAlias(n.sourceOf(v).Aliases, t.c.Aliases) {
			continue
		}
		for _, c := range v.Contexts {
			if !t.c.Whole && !slices.Contains(t.c.Contexts, c.Path) {
				continue
			}
			r := t.RolloutOn(n, v.Aliases, c.Path)
			if r == nil || r.State == RolloutRolledBack || r.VersionOf(n) != NewVersion {
				t.holdIfInLostDomain(n, v.Aliases, c.Path)
			} else if r.ReusesWorkers || t.isDeployment(old, r) {
				t.releaseRolloutHolds(r, n.Route)
			}
		}
	}
}

// isDeployment reports whether the command shows that a worker, whose earlier record is old, has started
// the application of r. After a crash, an application server enables contexts that still count as enabled.
// The agent, which alone sets KeepsBalancer, first stops them, so its message for an enabled context
// is only a repetition.
func (t applier) isDeployment(old *Node, r *Rollout) bool {
	was := r.ContextOn(old)
	isRepetition := old.Config.KeepsBalancer && was != nil && was.Status == Enabled
	isConfirmation := was != nil && was.Unconfirmed != 0
	return t.c.Origin != FromOperator && !isRepetition && !isConfirmation // a restore or a static worker deploys nothing
}

// releaseRolloutHolds ends the holds that earlier rollouts left on a worker, if it is known to belong to the
// new version of r. A worker that has been away for long is known only once it registers.
func (t applier) releaseRolloutHolds(r *Rollout, route JVMRoute) {
	domain, _ := t.domainOf(route)
	n := t.registeredNode(route)
	deployed := r.ContextOn(n)
	if r.State == RolloutRolledBack || r.VersionIn(route, domain) != NewVersion {
		return
	}
	// A worker without the application can still turn out to serve another site.
	if t.Schema() >= sitesSchema && deployed == nil {
		return
	}
	t.c = &Command{Op: OpRelease, Route: route, Alias: r.Alias, Context: r.Path}
	i := t.cloneIntent()
	ended, hasChanged := i.endRolloutHolds(func(h ContextHold) bool {
		if h.Path != r.Path {
			return false
		}
		if sameAlias(cmp.Or(h.Alias, r.Alias), r.Alias) {
			return true
		}
		// An earlier rollout can have named the application by another of its aliases.
		return t.Schema() >= sitesSchema && n.Context(h.Alias, r.Path) == deployed
	})
	if ended != nil {
		t.saveIntent(i, n)
	} else if hasChanged {
		t.storeIntent(i, n)
	}
}
