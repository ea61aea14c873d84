package fsm

import (
	"cmp"
	"slices"
)

// In schema versions 7 to 9, the drain of a version that has lost a rollout to a domain follows from the worker's
// current domain and a lostDomain.
//
// Only a worker that its domain does not tell from the winners is drained by name, in its
// Intent: the loser of a rollout to a list of workers, or one whose domain returns to service without it.

// lostDomainOf returns the record that drains the context at p of n, on the virtual host with the given
// aliases, or nil.
func (s *State) lostDomainOf(n *Node, aliases []string, p Path) *lostDomain {
	if s.Schema() < derivedSchema || len(s.lostDomains) == 0 {
		return nil
	}
	if s.isRolloutTarget(n, aliases, p) {
		return nil
	}
	for _, d := range s.lostDomainsAt(p, n.Config.Domain) {
		if d.covers(n.Config.Balancer, aliases) {
			return d
		}
	}
	return nil
}

// lostDomainsOn returns the records that drain the contexts of n with a path, and with an alias unless that
// is "". The node can be nil.
func (s *State) lostDomainsOn(n *Node, alias string, p Path) (list []*lostDomain) {
	if n == nil {
		return nil
	}
	for _, d := range s.lostDomainsAt(p, n.Config.Domain) {
		v := d.vhostOn(n)
		if v == nil {
			continue
		}
		hasAlias := alias == "" || shareAlias(v.Aliases, []string{alias})
		if hasAlias && s.lostDomainOf(n, v.Aliases, p) != nil {
			list = append(list, d)
		}
	}
	return list
}

// addDerivedHold adds the hold that d imposes on n to i, which must be a copy, unless i has one in its place.
func (i *Intent) addDerivedHold(n *Node, d *lostDomain) {
	alias := d.holdAlias(n)
	if at, exists := i.find(alias, d.path); !exists {
		i.Contexts = slices.Insert(i.Contexts, at, ContextHold{Lower(alias), d.path, d.hold(d.since)})
	}
}

// EffectiveIntent is like Intent, and adds the drains and holds that follow from the worker's domain. It
// never returns nil.
func (s *State) EffectiveIntent(route JVMRoute) *Intent {
	return s.withDerivedHolds(s.copyIntent(route))
}

// withDerivedHolds adds the holds that follow from the worker's domain to i, which must be a copy.
func (s *State) withDerivedHolds(i *Intent) *Intent {
	n := s.registeredNode(i.Route)
	if n == nil {
		return i
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if d := s.lostDomainOf(n, v.Aliases, c.Path); d != nil {
				i.addDerivedHold(n, d)
			}
		}
	}
	return i
}

// EffectiveIntents returns the results of EffectiveIntent that are not empty, sorted by route. It omits what
// rollouts have noted about absent workers.
func (s *State) EffectiveIntents() (list []*Intent) {
	var routes []JVMRoute
	for i := range s.intents.All() {
		routes = append(routes, i.value.Route)
	}
	if len(s.lostDomains) > 0 {
		for n := range s.nodes.All() {
			if n.value.hasHeldContext() {
				routes = append(routes, n.value.Route)
			}
		}
	}
	slices.Sort(routes)
	for _, route := range slices.Compact(routes) {
		i := s.EffectiveIntent(route)
		if s.registeredNode(route) == nil {
			i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool { return h.Hold.IsByRollout() })
		}
		if !i.isEmpty() {
			list = append(list, i)
		}
	}
	return list
}

func (n *Node) hasHeldContext() bool {
	return slices.ContainsFunc(n.VHosts, func(v VHost) bool {
		return slices.ContainsFunc(v.Contexts, func(c Context) bool { return c.Hold.Mode != HoldNone })
	})
}

// withdrawLosers takes the version that has lost r out of service. hasEnded is set if r is about to be deleted.
func (t applier) withdrawLosers(r *Rollout, hasEnded bool) {
	t.recordVersions(r)
	if t.Schema() < derivedSchema || r.Domain == "" {
		t.holdLosers(r)
		if hasEnded {
			t.rememberLosers(r)
		}
		return
	}
	_, how := r.losers()
	domains := r.oldDomains
	if how.isRollback {
		domains = []string{r.Domain}
	}
	for _, domain := range domains {
		t.addLostDomain(&lostDomain{r.scope(), how, domain, t.Time()})
	}
	for _, i := range t.Intents() {
		if t.mayBeInOtherBalancer(r, i.Route) {
			continue
		}
		n := t.registeredNode(i.Route)
		t.dropRolloutHolds(i.Route, t.r, func(h ContextHold) bool {
			if n == nil {
				return !how.isRollback && r.scope().includes(h)
			}
			return r.scope().includes(h) && h.Hold.Mode <= how.mode && slices.Contains(domains, n.Config.Domain)
		})
	}
}

// dropRolloutHolds deletes the holds of rollouts that are obsolete from a worker's Intent. The caller updates the node.
func (s *State) dropRolloutHolds(route JVMRoute, r *Result, isObsolete func(ContextHold) bool) {
	i := s.copyIntent(route)
	ended, hasChanged := i.endRolloutHolds(isObsolete)
	for _, h := range ended {
		if h.Hold.Mode == HoldAll { // an operator may have turned the drain into this hold
			r.Events = append(r.Events, Event{Op: EventRelease, Route: route, Alias: h.Alias, Context: h.Path, Detail: "its domain now decides whether it serves"})
		}
	}
	if hasChanged {
		s.replaceIntent(i)
	}
}

// leaveDomain is called when n is deleted or changes its domain. If that has lost, the name is free for another version.
func (s *State) leaveDomain(n *Node, r *Result) {
	if s.Schema() >= derivedSchema {
		s.dropRolloutHolds(n.Route, r, func(h ContextHold) bool { return s.hasLostIn(n.Config.Balancer, n.Config.Domain, h) })
	}
}

// hasLostIn reports whether the application of h has lost in a domain of a balancer.
func (s *State) hasLostIn(balancer, domain string, h ContextHold) bool {
	return slices.ContainsFunc(s.lostDomainsAt(h.Path, domain), func(d *lostDomain) bool { return d.includes(h) && !s.separates(d.balancer, balancer) })
}

// holdByName stores the hold that d imposes on n, if any, so that it outlasts d.
func (s *State) holdByName(n *Node, d *lostDomain) {
	if n.Removed == 0 && slices.Contains(s.lostDomainsOn(n, "", d.path), d) {
		i := s.copyIntent(n.Route)
		i.addDerivedHold(n, d)
		at, _ := i.find(d.holdAlias(n), d.path)
		i.Contexts[at].Hold = s.withHiddenLoss(i.Contexts[at].Hold, loss{d.defeat, d.since})
		s.putIntent(i)
	}
}

// dissolveLostDomain deletes d. The workers that are running its version stay out of service.
func (s *State) dissolveLostDomain(d *lostDomain) {
	for _, n := range s.Nodes() {
		s.holdByName(n, d)
	}
	s.dropLostDomain(d)
}

// holdUntilDeployed keeps the workers of the new version of r out of service if they still run a version that has lost.
func (s *State) holdUntilDeployed(r *Rollout) {
	for _, n := range s.Nodes() {
		for _, d := range s.lostDomainsOn(n, "", r.Path) {
			if r.VersionOf(n) == NewVersion && d.contextOn(n) == r.ContextOn(n) {
				s.holdByName(n, d)
			}
		}
	}
}

// addHoldEvents adds an event for each hold whose mode differs between two records with the same contexts.
func (t applier) addHoldEvents(old, n *Node) {
	ops := [...]string{HoldNone: EventRelease, HoldDrain: EventDrain, HoldAll: EventHold}
	for i, v := range n.VHosts {
		for k, c := range v.Contexts {
			if c.Hold.Mode != old.VHosts[i].Contexts[k].Hold.Mode {
				d := cmp.Or(t.lostDomainOf(n, v.Aliases, c.Path), &lostDomain{})
				t.addEvent(Event{Op: ops[c.Hold.Mode], Route: n.Route, Alias: d.holdAlias(n), Context: c.Path, Detail: quoteReason(c.Hold.Reason)})
			}
		}
	}
}

// derivedHold returns the hold that the domain of n imposes on the one context that the command selects, if any.
func (t applier) derivedHold(n *Node) Hold {
	lost := t.lostDomainsOn(n, t.c.Alias, t.c.Context)
	if lost == nil || t.isRestoring() {
		return Hold{}
	}
	selectsSeveral := t.c.Alias == "" && n.countVHostsWith(t.c.Context) > 1
	if selectsSeveral {
		return Hold{}
	}
	return lost[0].hold(lost[0].since)
}
