package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// Drains, holds, rollouts and live versions name their application by a host. A change of shared.sites moves
// each of them to the host that then selects the same contexts. If there is none, the change is refused.

// A siteChange carries the records of a state over to other settings.
type siteChange struct {
	before  *State
	next    *State                    // a copy of before that receives the records; it keeps the old settings
	after   *State                    // has nothing but the new settings
	workers cow.Tree[[]*registration] // by balancer
}

func (s *Settings) hasSameSites(other *Settings) bool { return sitesCodec.same(s.Sites, other.Sites) }

// carryRecordsOver prepares s for new settings. If it returns a refusal, s is unchanged.
func (s *State) carryRecordsOver(settings *Settings) (refusal string) {
	next := *s.freeze()
	c := siteChange{before: s, next: &next, after: New(), workers: cow.NewTree[[]*registration]()}
	c.after.putSettings(*settings)
	for _, n := range s.Nodes() {
		r := n.registered
		if r == nil {
			r = &registration{vhosts: n.VHosts, hasSeveral: len(n.VHosts) > 1}
			planned, _ := c.after.sites.vhosts.Get(n.Config.Balancer)
			r.usesDefault = s.usesDefaultVHost(r, nil, planned)
		}
		if len(r.vhosts) > 0 && !n.Config.IsTCP() {
			appendAt(&c.workers, n.Config.Balancer, r)
		}
	}
	orphan := cmp.Or(c.checkRolls(), c.moveRollouts(), c.moveLiveVersions(), c.moveLostDomains(), c.moveIntents(), c.moveAppHolds(), c.checkApplications())
	if orphan != "" {
		return "shared.sites: this change conflicts with " + orphan
	}
	*s = next
	return ""
}

func (c *siteChange) succession(balancer string, p Path) succession {
	if c.before.isTCPPath(p) { // no site has it, before or after
		return succession{balancer: balancer, path: p, after: c.after.sites}
	}
	workers, _ := c.workers.Get(balancer)
	return succession{
		balancer: balancer,
		path:     p,
		from:     c.before.sites.vhostsWith(balancer, p),
		to:       c.after.sites.vhostsWith(balancer, p),
		after:    c.after.sites,
		workers:  workers,
	}
}

// firstDeclarations returns a succession for each balancer that gets its first site with a path.
func (c *siteChange) firstDeclarations(p Path) (list []succession) {
	for sites := range c.after.sites.byBalancer.All() {
		if s := c.succession(sites[0].Balancer, p); s.isFirstDeclaration() {
			list = append(list, s)
		}
	}
	return list
}

// The following methods return the first record that cannot follow the change and the way out, or "".

// checkRolls moves nothing, because the command that runs a rolling deployment has the names too.
func (c *siteChange) checkRolls() (orphan string) {
	for _, r := range c.before.rolls {
		for _, balancer := range append(c.before.BalancersOf(r), r.Balancer, r.ToBalancer) {
			if !c.succession(balancer, r.Path).keepsAllNames() {
				return "the rolling deployment of " + r.Alias + string(r.Path) + c.before.balancerNote(r.scope()) +
					"; first complete it, or end it with `quorate workers roll --abandon`"
			}
		}
	}
	return ""
}

func (c *siteChange) moveRollouts() (orphan string) {
	for _, r := range c.before.rollouts {
		c.next.dropRollout(r)
	}
	for _, r := range c.before.rollouts {
		s := c.succession(r.Balancer, r.Path)
		heirs := s.follow(r.scope())
		if len(heirs) > 1 && len(heirs) == len(s.to) {
			heirs = []scope{{path: r.Path, balancer: r.Balancer}}
		}
		isRival := func(other *Rollout) bool {
			a, b := heirs[0], other.scope()
			shareHost := a.alias == b.alias || a.coversAllHosts() || b.coversAllHosts()
			return a.balancer == b.balancer && shareHost
		}
		if len(heirs) != 1 || (!s.isUnchanged() && slices.ContainsFunc(c.next.RolloutsAt(r.Path), isRival)) {
			return "the " + c.before.describeRollout(r) + "; first complete it or roll it back, and run `quorate rollout finish`"
		}
		moved := *r
		moved.Alias = heirs[0].alias
		moved.Unnamed = heirs[0].unnamed
		moved.ByListedNames = heirs[0].byListedNames
		c.next.putRollout(&moved)
	}
	return ""
}

func (c *siteChange) moveLiveVersions() (orphan string) {
	refusal := func(v *LiveVersion) string {
		return "the " + c.before.describeLiveVersion(v) + "; add or remove one site or name at a time, or first stop the workers " +
			"of other versions and run `quorate rollout set-live " + v.Alias + string(v.Path) + " --balancer " + v.Balancer + " --all`"
	}
	var moved []*LiveVersion
	for _, v := range c.before.liveVersions {
		s := c.succession(v.Balancer, v.Path)
		heirs := s.follow(v.scope())
		switch {
		case slices.Equal(heirs, []scope{v.scope()}):
			continue
		case len(heirs) == 0 && (s.onlyRemovesSites() || v.IncludesAll()):
			continue // it applies again if the site returns
		case len(heirs) == 0:
			return refusal(v)
		}
		c.next.dropLiveVersion(v)
		for _, app := range heirs {
			heir := *v
			heir.Alias = app.alias
			heir.Unnamed = app.unnamed
			heir.ByListedNames = app.byListedNames
			moved = append(moved, &heir)
		}
	}
	for _, v := range moved {
		other := c.next.copyLiveVersion(v.scope())
		if !v.Target.IsEmpty() && !other.Target.IsEmpty() && !v.Target.equal(other.Target) {
			return refusal(v)
		}
		c.next.putLiveVersion(v.mergedWith(other))
	}
	return ""
}

func (c *siteChange) moveIntents() (orphan string) {
	for _, old := range c.before.Intents() {
		i := *old
		i.Contexts = nil
		for _, h := range old.Contexts {
			heirs := c.followHold(i.Route, h)
			if len(heirs) == 0 {
				name, worker := h.Alias+string(h.Path), string(i.Route)
				advice := "first run `quorate release " + worker + " --context " + name + "`"
				if c.before.BalancerOfWorker(i.Route) == "" {
					advice = "start that worker, so that its balancer is known, or " + advice
				}
				return "the " + h.Hold.Mode.String() + " of " + name + " on " + worker + "; " + advice
			}
			for _, app := range heirs {
				c.addHold(&i, ContextHold{app.alias, h.Path, h.Hold})
			}
		}
		if !slices.Equal(i.Contexts, old.Contexts) {
			c.next.putIntent(&i)
		}
	}
	return ""
}

// followHold is succession.follow for the hold of a worker, whose balancer can be unknown if it is absent.
func (c *siteChange) followHold(route JVMRoute, h ContextHold) []scope {
	_, balancerOfSite := c.before.SiteOfContext(h.Alias, h.Path)
	app := scope{path: h.Path, alias: h.Alias, balancer: cmp.Or(c.before.BalancerOfWorker(route), balancerOfSite)}
	if app.balancer == "" && h.Alias != "" && c.after.sites.vhostOfName(h.Alias, h.Path) == nil {
		for _, s := range c.firstDeclarations(h.Path) {
			if len(s.workers) == 0 || len(s.servedBy(scope{path: h.Path, alias: h.Alias, balancer: s.balancer})) > 0 {
				return nil
			}
		}
	}
	s := c.succession(app.balancer, h.Path)
	heirs := s.follow(app)
	if len(heirs) > 0 || !s.onlyRemovesSites() {
		return heirs
	}
	isHeldAlike := func(remaining scope) bool {
		return slices.Contains(c.before.Intent(route).Contexts, ContextHold{remaining.alias, h.Path, h.Hold})
	}
	heirs = filtered(s.scopesOf(s.to), isHeldAlike)
	if len(heirs) == 0 && h.Hold.IsByRollout() {
		return []scope{app} // it applies again if the site returns
	}
	return heirs
}

// addHold adds h to i. Of two holds of one context, the stricter mode remains, and so does a loss.
func (c *siteChange) addHold(i *Intent, h ContextHold) {
	at, exists := i.find(h.Alias, h.Path)
	if !exists {
		i.Contexts = slices.Insert(i.Contexts, at, h)
		return
	}
	kept, other := i.Contexts[at].Hold, h.Hold
	if kept.IsByRollout() {
		kept, other = other, kept
	}
	kept.Mode = max(kept.Mode, other.Mode)
	if lost, hasLost := other.rolloutHold(); hasLost {
		kept = c.next.withHiddenLoss(kept, loss{defeat{lost.Reason == RolledBack, lost.Mode}, lost.Since})
	}
	i.Contexts[at].Hold = kept
}

func (c *siteChange) moveAppHolds() (orphan string) {
	var list []AppHold
	for _, h := range c.before.AppHolds() {
		names := c.followAppHold(&h)
		if len(names) != 1 {
			name := h.Alias + string(h.Path)
			return "the " + h.Hold.Mode.String() + " of " + name + " on all workers; first run `quorate release --context " + name + "`"
		}
		h.Alias = names[0]
		switch at, exists := findAppHold(list, h.Alias, h.Path); {
		case !exists:
			list = slices.Insert(list, at, h)
		case list[at].Hold.Mode < h.Hold.Mode:
			list[at] = h
		}
	}
	if !slices.Equal(list, c.before.AppHolds()) {
		c.next.putApps(list)
	}
	return ""
}

// followAppHold returns the hosts whose maintenance would continue h. Unlike the other records, it stays with a
// site that changes its balancer.
func (c *siteChange) followAppHold(h *AppHold) []string {
	old := c.before.sites.vhostOfName(h.Alias, h.Path)
	if old == nil {
		_, balancer := c.after.SiteOfContext(h.Alias, h.Path)
		if h.Alias != "" && slices.ContainsFunc(c.firstDeclarations(h.Path), func(s succession) bool { return s.balancer != balancer && s.isHeldBy(h) }) {
			return nil
		}
		return []string{c.after.AppHoldAlias(h.Alias, h.Path)}
	}
	heirs := c.succession(old.balancer, h.Path).successorsOf(old)
	for _, host := range old.hosts {
		v := c.after.sites.vhostOfName(host, h.Path)
		if v != nil && c.before.sites.vhostOfName(host, h.Path) == old && slices.Contains(c.succession(v.balancer, h.Path).added(), v) {
			heirs = append(heirs, v)
		}
	}
	var names []string
	for _, v := range heirs {
		name := c.after.sites.nameOf(v, h.Path)
		if c.after.IsNameOfAnotherSite(name, h.Path, v.hosts, v.balancer) {
			return nil
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isHeldBy reports whether h, whose alias is not one of the new hosts, applies to the sites before their declaration.
func (s succession) isHeldBy(h *AppHold) bool {
	isCovered := func(v *siteVHost) bool {
		return slices.ContainsFunc(v.hosts, func(host string) bool { return host != h.Alias && coversHost(h.Alias, host) })
	}
	hasOnlyAlias := func(v VHost) bool {
		return len(v.Aliases) == 1 && sameAlias(v.Aliases[0], h.Alias) && v.contextStatus(h.Path) != 0
	}
	return slices.ContainsFunc(s.to, isCovered) ||
		slices.ContainsFunc(s.workers, func(r *registration) bool { return slices.ContainsFunc(r.vhosts, hasOnlyAlias) })
}
