package fsm

import "slices"

// This file has an effect only in schema version 6, which drains every loser by name, and in the upgrade of a
// state or backup from version 6 or earlier.

// holdIfInLostDomain drains or holds a context of n if its application has lost in the domain of n.
func (t applier) holdIfInLostDomain(n *Node, aliases []string, p Path) {
	if t.Schema() >= derivedSchema {
		return
	}
	for _, d := range t.lostDomainsAt(p, n.Config.Domain) {
		if c := d.contextOn(n); d.covers(n.Config.Balancer, aliases) && (c.Hold.Mode == HoldNone || c.Hold.All) {
			t.holdLoser(n.Route, d.scope, d.defeat)
		}
	}
}

// forgetReleasedDomain is called after a release of the command's context on n, which is the earlier record
// of the worker. An operator who returns a losing version to service wants its other workers too.
func (t applier) forgetReleasedDomain(n *Node) {
	if n == nil || t.Schema() >= derivedSchema {
		return
	}
	for _, d := range t.lostDomainsAt(t.c.Context, n.Config.Domain) {
		was, is := d.contextOn(n), d.contextOn(t.Node(n.Route))
		if was != nil && was.Hold.IsByRollout() && !is.Hold.IsByRollout() {
			t.dropLostDomain(d)
		}
	}
}

// convertRolloutHolds replaces the drains by name of earlier schema versions with lost domains, as far as the
// state has those. It takes no worker out of service.
func (t applier) convertRolloutHolds() {
	for _, old := range t.rollouts {
		r := *old
		t.recordVersions(&r)
		t.putRollout(&r)
		if _, how := r.losers(); how.isRollback && r.Domain != "" {
			t.addLostDomain(&lostDomain{r.scope(), how, r.Domain, r.Since})
		}
	}
	for _, d := range t.lostDomains {
		if t.isServedIn(d.scope, d.domain) { // an operator has released a worker
			t.dropLostDomain(d)
		}
	}
	for _, old := range t.Intents() {
		i := t.copyIntent(old.Route)
		for k := range i.Contexts {
			if h := &i.Contexts[k].Hold; h.IsByRollout() {
				h.owner = ownerRollout
			}
		}
		t.putIntent(i)
		t.dropRolloutHolds(i.Route, t.r, func(h ContextHold) bool { return t.isLeftOver(i.Route, h) })
	}
	t.refreshHolds()
}

// isLeftOver reports whether a lost domain has the effect that a rollout's hold of a worker was meant to have.
func (s *State) isLeftOver(route JVMRoute, h ContextHold) bool {
	n := s.registeredNode(route)
	if lost := s.lostDomainsOn(n, h.Alias, h.Path); lost != nil {
		return lost[0].mode == h.Hold.Mode
	}
	if domain, isKnown := s.domainOf(route); n == nil && isKnown {
		return s.hasLostIn(s.BalancerOfWorker(route), domain, h)
	}
	at := slices.IndexFunc(s.lostDomains, func(d *lostDomain) bool {
		if s.separates(d.balancer, s.BalancerOfWorker(route)) {
			return false
		}
		isSimultaneous := d.since == h.Hold.Since
		isLaterFinish := d.since > h.Hold.Since && !d.isRollback
		return d.includes(h) && (isSimultaneous || isLaterFinish)
	})
	if at < 0 || n == nil {
		return at >= 0
	}
	hasInheritedName := n.Since > h.Hold.Since && len(s.RolloutsAt(h.Path)) == 0
	return hasInheritedName && s.isServedIn(s.lostDomains[at].scope, n.Config.Domain)
}

// isServedIn reports whether a worker of a domain has enabled an application, and has no hold on it.
func (s *State) isServedIn(app scope, domain string) bool {
	for record := range s.nodes.All() {
		n := record.value
		if n.Removed != 0 || n.Config.Domain != domain {
			continue
		}
		v := app.vhostOn(n)
		if v.contextStatus(app.path) == Enabled && s.copyIntent(n.Route).strictestHold(v.Aliases, app.path).Mode == HoldNone {
			return true
		}
	}
	return false
}

// withLostDomains returns a backup of schema version 6 as the upgrade to version 7 would convert it, and
// any other backup unchanged.
func withLostDomains(backup *State) *State {
	if backup.Schema() == versionsSchema {
		backup, _ = Preview(backup, Command{Op: OpSchema, Origin: FromSystem, Version: derivedSchema})
	}
	return backup
}
