package fsm

import "slices"

// Only the upgrade of a state or backup from schema version 9 or earlier reaches this file.

// convertLosingVersions replaces the lost domains and the holds of rollouts with live versions. Those
// records do not say which version has won, so all workers stay live except the losers.
func (t applier) convertLosingVersions() {
	for _, d := range t.lostDomains {
		t.convertLoss(d.scope, WorkerSet{Domains: []string{d.domain}}, d.mode, d.since)
		t.dropLostDomain(d)
	}
	for _, r := range t.rollouts {
		if r.State == RolloutRolledBack {
			t.convertLoss(r.scope(), r.target(), HoldDrain, r.Since)
		}
	}
	for _, old := range t.Intents() {
		t.convertHoldsOf(old.Route)
	}
	for _, old := range t.liveVersions {
		v := *old
		for _, n := range t.Nodes() {
			if v.ContextOn(n) != nil && !v.Includes(n.Route, n.Config.Domain) {
				v.Outdated = append(v.Outdated, n.Route)
			}
		}
		slices.Sort(v.Outdated)
		t.saveLiveVersion(&v)
	}
	t.refreshHolds()
}

func (s *State) convertLoss(app scope, losers WorkerSet, mode HoldMode, since int64) {
	v := s.copyLiveVersion(app)
	v.RolledBack = v.RolledBack.union(losers)
	if mode == HoldAll {
		v.Held = v.Held.union(losers)
	}
	v.Since = max(v.Since, since)
	s.putLiveVersion(v)
}

// convertHoldsOf converts the holds that rollouts have set on a worker. One that no LiveVersion can express
// becomes an operator's.
func (t applier) convertHoldsOf(route JVMRoute) {
	i := t.copyIntent(route)
	holds := i.rolloutHolds()
	if holds == nil {
		return
	}
	i.endRolloutHolds(func(ContextHold) bool { return true })
	n := t.registeredNode(route)
	for _, h := range holds {
		app := t.scopeOfHold(route, h)
		switch {
		case app.balancer == "" || app.exceedsHold(n, h) || t.awaitsDeployment(n, h):
			i.keepForOperator(h)
		case n == nil || t.copyLiveVersion(app).restrictionOf(route, n.Config.Domain) < h.Hold.Mode:
			t.convertLoss(app, WorkerSet{Names: []JVMRoute{route}}, h.Hold.Mode, h.Hold.Since)
		}
	}
	t.replaceIntent(i)
}

// scopeOfHold returns the application of a rollout's hold. A hold has no alias if it needs none on its worker,
// which does not mean that it concerns the sites of other workers.
func (s *State) scopeOfHold(route JVMRoute, h ContextHold) scope {
	app := scope{path: h.Path, alias: h.Alias, balancer: s.BalancerOfWorker(route)}
	unnamed := app
	unnamed.unnamed = true
	if n := s.registeredNode(route); h.Alias == "" && unnamed.contextOn(n) != nil && n.countVHostsWith(h.Path) == 1 {
		return unnamed
	}
	return app
}

// awaitsDeployment reports whether h keeps n, which can be nil, from the rollout to it until it has deployed again.
func (s *State) awaitsDeployment(n *Node, h ContextHold) bool {
	return n != nil && slices.ContainsFunc(n.VHosts, func(v VHost) bool {
		return h.appliesTo(&v) && s.isRolloutTarget(n, v.Aliases, h.Path)
	})
}

// exceedsHold reports whether a scope covers a context of n, which can be nil, that h does not. Only a scope
// matches the alias "*".
func (a scope) exceedsHold(n *Node, h ContextHold) bool {
	return n != nil && slices.ContainsFunc(n.VHosts, func(v VHost) bool {
		return v.contextStatus(h.Path) != 0 && a.covers(n.Config.Balancer, v.Aliases) && !h.appliesTo(&v)
	})
}

func (h ContextHold) appliesTo(v *VHost) bool {
	return v.contextStatus(h.Path) != 0 && (h.Alias == "" || shareAlias(v.Aliases, []string{h.Alias}))
}

// keepForOperator adds a rollout's hold to i as that of an operator, unless i has one in its place.
func (i *Intent) keepForOperator(h ContextHold) {
	if at, exists := i.find(h.Alias, h.Path); !exists {
		h.Hold.owner = ownerOperator
		i.Contexts = slices.Insert(i.Contexts, at, h)
	}
}

// withLiveVersions returns a backup as the upgrade would convert its losing versions, if s has live versions.
func (s *State) withLiveVersions(backup *State) *State {
	if !s.HasLiveVersions() || backup.HasLiveVersions() {
		return backup
	}
	converted := *backup
	applier{State: &converted, c: &Command{Op: OpSchema}, r: new(Result)}.convertLosingVersions()
	return converted.freeze()
}
