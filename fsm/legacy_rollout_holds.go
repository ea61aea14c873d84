package fsm

import (
	"cmp"
	"slices"
)

// Before schema version 10, a rollout drains or holds losers by name where legacy_lost_versions.go does not apply.
// These holds outlast the rollout, and an operator can release them. From schema version 6 on, the next rollout
// ends one only when its worker deploys the application again, because until then it still runs that version.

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
	t.rememberBalancer(i, cmp.Or(t.BalancerOfWorker(route), app.balancer))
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

// replaceLosers is the part of a start that ends the previous rollouts, and prepares the workers of r.
func (t applier) replaceLosers(r *Rollout, previous []*Rollout) {
	for _, old := range previous {
		t.withdrawLosers(new(*old), true) // its workers may have registered after the rollback
	}
	if !r.ReusesWorkers {
		t.holdUntilDeployed(r)
	}
	if r.Domain != "" {
		t.forgetLostDomain(r.scope(), r.Domain)
	}
	t.makeRoomFor(r, previous)
	t.recordVersions(r)
	if t.Schema() < versionsSchema || r.ReusesWorkers {
		for _, i := range t.Intents() {
			t.releaseRolloutHolds(r, i.Route)
		}
	}
}

// recordVersions adds the workers that have the application to r.OldWorkers and r.NewWorkers.
func (s *State) recordVersions(r *Rollout) {
	var lists [NewVersion + 1][]JVMRoute
	for v, known := range [...][]JVMRoute{OldVersion: r.OldWorkers, NewVersion: r.NewWorkers} {
		for _, route := range known {
			// A worker can return in another domain.
			if n := s.registeredNode(route); n == nil || r.VersionOf(n) == Version(v) {
				lists[v] = append(lists[v], route)
			}
		}
	}
	for _, n := range s.Nodes() {
		if r.ContextOn(n) != nil {
			lists[r.VersionOf(n)] = append(lists[r.VersionOf(n)], n.Route)
		}
	}
	r.OldWorkers = slices.Compact(slices.Sorted(slices.Values(lists[OldVersion])))
	r.NewWorkers = slices.Compact(slices.Sorted(slices.Values(lists[NewVersion])))
	if s.Schema() >= derivedSchema && r.Domain != "" {
		domains := slices.DeleteFunc(slices.Concat(r.oldDomains, s.domainsOf(r.OldWorkers)), func(d string) bool { return d == r.Domain })
		r.oldDomains = slices.Compact(slices.Sorted(slices.Values(domains)))
	}
}

// updateRolloutHolds is called when n has enabled a context, with its earlier record. The context then belongs
// to the new version of a rollout, or possibly to a version that has lost.
func (t applier) updateRolloutHolds(old, n *Node, aliases []string, p Path) {
	r := t.RolloutOn(n, aliases, p)
	if r == nil || r.State == RolloutRolledBack || r.VersionOf(n) != NewVersion {
		t.holdIfInLostDomain(n, aliases, p)
	} else if r.ReusesWorkers || t.isDeployment(old, r.scope()) {
		t.releaseRolloutHolds(r, n.Route)
	}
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
