package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A worker whose balancer has declared sites is stored in two forms. Its registration has the virtual hosts
// that it has sent, and its messages change only those. Node.VHosts is resolved from the registration: it
// has a virtual host for each site, with the site's hosts as aliases, and the contexts to which the site routes.
// All readers of Node.VHosts therefore agree on the site. Lingering contexts exist only in the resolved form.

// A registration holds the virtual hosts of a worker, without holds and slow starts. It is immutable.
type registration struct {
	vhosts []VHost

	// hasSeveral is set once the worker has had several virtual hosts. During its shutdown, the last one
	// must not receive the requests of the others.
	hasSeveral bool

	// usesDefault is set if the worker has had several virtual hosts, but none of them has been meant for a site.
	// The default one then continues to serve all sites, as it does in Tomcat and WildFly. Once the worker has
	// had a virtual host for a site, a site without one may have lost it or may not have it yet, and must not
	// reach the applications of the default one, such as /manager. It requires schema version 10.
	usesDefault bool
}

// selectsByAlias reports whether each site needs a virtual host that has one of its hosts as an alias.
func (r *registration) selectsByAlias() bool { return r.hasSeveral && !r.usesDefault }

// isDefault reports whether v is the virtual host that Tomcat or WildFly has by default.
func (v VHost) isDefault() bool {
	return slices.ContainsFunc(v.Aliases, func(alias string) bool { return isDefaultAlias(CanonicalHost(alias)) })
}

// isMeantFor reports whether an alias of v and a host of a site match a common name.
func (v VHost) isMeantFor(site *siteVHost) bool {
	return slices.ContainsFunc(v.Aliases, func(alias string) bool {
		alias = CanonicalHost(alias)
		return alias == "*" || slices.ContainsFunc(site.hosts, func(host string) bool { return coversHost(alias, host) || coversHost(host, alias) })
	})
}

// AsRegistered returns n with the virtual hosts that the worker has sent, instead of those of its declared
// sites. It returns n itself if n is nil, or if its balancer has no site.
func (n *Node) AsRegistered() *Node {
	if n == nil || n.registered == nil {
		return n
	}
	sent := *n
	sent.VHosts, sent.registered = n.registered.vhosts, nil
	return &sent
}

// vhostFor returns the virtual host that serves a site with the given hosts, or nil.
func (r *registration) vhostFor(hosts []string) *VHost {
	if len(r.vhosts) == 1 && !r.hasSeveral {
		return &r.vhosts[0]
	}
	var byWildcard *VHost
	for _, host := range hosts {
		for i := range r.vhosts {
			for _, alias := range r.vhosts[i].Aliases {
				switch alias = CanonicalHost(alias); {
				case alias == host:
					return &r.vhosts[i]
				case byWildcard == nil && (alias == "*" || coversHost(alias, host)):
					byWildcard = &r.vhosts[i]
				}
			}
		}
	}
	if byWildcard == nil && r.usesDefault {
		if at := slices.IndexFunc(r.vhosts, VHost.isDefault); at >= 0 {
			return &r.vhosts[at]
		}
	}
	return byWildcard
}

// plannedVHostsOf returns the virtual hosts of the sites that n serves, and whether there are any.
func (s *State) plannedVHostsOf(n *Node) ([]*siteVHost, bool) {
	if n.Config.IsTCP() {
		return nil, false
	}
	return s.sites.vhosts.Get(n.Config.Balancer)
}

// resolveSites converts n, a copy in the form of AsRegistered, to the form in which it is stored. The
// previous record of the worker, which can be nil, supplies the IDs and slow starts.
func (s *State) resolveSites(n, previous *Node) {
	planned, hasSites := s.plannedVHostsOf(n)
	hadSites := previous != nil && previous.registered != nil
	if !hasSites && !hadSites {
		return
	}
	*n = *n.clone()
	n.Linger = slices.DeleteFunc(n.Linger, func(l Linger) bool {
		v := s.sites.vhostWithHosts(n.Config.Balancer, l.Aliases)
		return v == nil || !v.canHave(l.Path, s.sites)
	})
	if previous == nil || previous.Number != n.Number {
		previous = new(Node)
	}
	if hasSites {
		n.endGuesses()
		n.registered = newRegistration(n.VHosts, previous.registered)
		n.registered.usesDefault = s.usesDefaultVHost(n.registered, previous.registered, planned)
		n.VHosts = s.sites.resolve(planned, n.registered)
		n.continueVHosts(previous)
	}
	s.imposeHolds(n)
}

// newRegistration takes ownership of vhosts. The previous registration can be nil.
func newRegistration(vhosts []VHost, previous *registration) *registration {
	for _, v := range vhosts {
		for i := range v.Contexts {
			v.Contexts[i].Hold, v.Contexts[i].Ramp = Hold{}, Ramp{}
		}
	}
	hadSeveral := previous != nil && previous.hasSeveral
	return &registration{vhosts: vhosts, hasSeveral: len(vhosts) > 1 || (hadSeveral && len(vhosts) > 0)}
}

// usesDefaultVHost returns the value of r.usesDefault for the sites of its balancer. The previous registration
// can be nil.
func (s *State) usesDefaultVHost(r, previous *registration, planned []*siteVHost) bool {
	hasSelectedByAlias := previous != nil && previous.selectsByAlias()
	if !s.RoutesExplicitly() || !r.hasSeveral || hasSelectedByAlias {
		return false
	}
	return !slices.ContainsFunc(r.vhosts, func(v VHost) bool { return !v.isDefault() && slices.ContainsFunc(planned, v.isMeantFor) })
}

// ServesSitesAlike reports whether one virtual host of n serves all declared sites of its balancer, whatever
// its aliases.
func (n *Node) ServesSitesAlike() bool { return n.registered != nil && !n.registered.selectsByAlias() }

// resolve returns the virtual hosts of a worker for the sites of its balancer, without IDs.
func (x *siteIndex) resolve(planned []*siteVHost, r *registration) (vhosts []VHost) {
	hasSite := func(p Path) bool {
		return slices.ContainsFunc(planned, func(v *siteVHost) bool { return v.routesTo(p, x) })
	}
	var contexts []Context // reused, so that each virtual host needs one allocation
	for _, site := range planned {
		source := r.vhostFor(site.hosts)
		if source == nil {
			continue
		}
		contexts = contexts[:0]
		for _, c := range source.Contexts {
			if site.routesTo(c.Path, x) || (site.isSelectedByRule(c.Path) && !hasSite(c.Path)) {
				contexts = append(contexts, c)
			}
		}
		if len(contexts) > 0 {
			vhosts = append(vhosts, VHost{Aliases: site.hosts, Contexts: slices.Clone(contexts)})
		}
	}
	return vhosts
}

// continueVHosts gives each resolved virtual host of n the ID and the slow starts of its predecessor, or
// else a new ID. Replicas keep health, sessions and requests in flight by that ID.
func (n *Node) continueVHosts(previous *Node) {
	var untaken []int // positions in previous.VHosts; the first usually matches
	for at := range previous.VHosts {
		untaken = append(untaken, at)
	}
	continuesOnlyVHost := len(previous.VHosts) == 1 && (len(n.VHosts) == 1 || previous.registered == nil)
	takePredecessor := func(v *VHost) int {
		for i, at := range untaken {
			old := &previous.VHosts[at]
			if continuesOnlyVHost || (shareAlias(old.Aliases, v.Aliases) && old.sharesPathWith(*v)) {
				copy(untaken[1:], untaken[:i])
				untaken = untaken[1:]
				return at
			}
		}
		return -1
	}
	lastID := 0
	for _, old := range previous.VHosts {
		lastID = max(lastID, old.ID)
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		if at := takePredecessor(v); at >= 0 {
			v.continueFrom(&previous.VHosts[at])
		} else {
			lastID++
			v.ID = lastID
		}
	}
	slices.SortFunc(n.VHosts, func(a, b VHost) int { return cmp.Compare(a.ID, b.ID) })
}

func (v *VHost) continueFrom(old *VHost) {
	v.ID = old.ID
	for i := range v.Contexts {
		if at, existed := old.find(v.Contexts[i].Path); existed {
			v.Contexts[i].Ramp = old.Contexts[at].Ramp
		}
	}
}

// resolveAllSites follows a change of the settings. The argument is the index of the old ones.
func (t applier) resolveAllSites(before *siteIndex) {
	for _, old := range t.Nodes() {
		if old.registered == nil && !t.ServesSites(old) {
			continue
		}
		n := *old.AsRegistered()
		t.resolveSites(&n, old)
		isSameForm := (n.registered == nil) == (old.registered == nil)
		if isSameForm && n.ServesSitesAlike() == old.ServesSitesAlike() && sameApps(&n, old) {
			continue
		}
		if t.RoutesExplicitly() {
			t.rememberHostsOf(&n)
		} else {
			t.rememberHosts(t.siteNamesOf(&n))
		}
		t.putNode(&n)
		t.r.nodeChanged(n.Route)
	}
	t.resolveOutages(before)
}

// WithoutSiteVHosts returns a copy of s whose workers lack some virtual hosts of declared sites. It is only
// for previewing where the requests for other hosts go.
func (s *State) WithoutSiteVHosts(isOmitted func(VHost) bool) *State {
	next := *s
	for _, n := range s.Nodes() {
		if n.registered != nil {
			reduced := *n
			reduced.VHosts = filtered(n.VHosts, func(v VHost) bool { return !isOmitted(v) })
			next.putNode(&reduced)
		}
	}
	return next.freeze()
}

// sourceOf returns the registered virtual host from which v, one of n, is resolved. Without sites, that is v.
func (n *Node) sourceOf(v *VHost) *VHost {
	if n.registered == nil {
		return v
	}
	return cmp.Or(n.registered.vhostFor(v.Aliases), v)
}

// registeredAliases translates the hosts of one of the sites of n to the aliases that the worker has sent for
// it. It returns any other aliases unchanged.
func (n *Node) registeredAliases(aliases []string) []string {
	if n.registered == nil || n.AsRegistered().findVHost(aliases) >= 0 || n.findVHost(aliases) < 0 {
		return aliases
	}
	if source := n.registered.vhostFor(n.vhostFor(aliases).Aliases); source != nil {
		return source.Aliases
	}
	return aliases
}

// UnroutedContexts returns the virtual hosts that n has registered, with only the contexts to which no site
// of its balancer routes. It returns nil if there are none, or if the balancer has no site.
func (s *State) UnroutedContexts(n *Node) []VHost {
	if n.registered == nil {
		return nil
	}
	rest := n.AsRegistered().clone()
	for _, site := range n.VHosts {
		if source := n.registered.vhostFor(site.Aliases); source != nil {
			v := &rest.VHosts[rest.vhostIndexByID(source.ID)]
			v.Contexts = slices.DeleteFunc(v.Contexts, func(c Context) bool { return site.contextStatus(c.Path) != 0 })
		}
	}
	var unrouted []VHost
	for _, v := range rest.VHosts {
		if len(v.Contexts) > 0 {
			unrouted = append(unrouted, v)
		}
	}
	return unrouted
}

func (r *registration) write(w *canonical.Writer) {
	if r.usesDefault {
		w.Array(3)
	} else {
		w.Array(2)
	}
	w.Array(len(r.vhosts))
	for i := range r.vhosts {
		r.vhosts[i].write(w)
	}
	w.Bool(r.hasSeveral)
	if r.usesDefault {
		w.Bool(true)
	}
}

func readRegistration(r *canonical.Reader) *registration {
	hasOptional := r.ArrayWithOptional(2)
	vhosts := canonical.ReadList(r, func() (v VHost) { v.read(r); return })
	return &registration{vhosts: vhosts, hasSeveral: r.Bool(), usesDefault: hasOptional && r.Bool()}
}

func (v *VHost) sharesPathWith(other VHost) bool {
	return slices.ContainsFunc(other.Contexts, func(c Context) bool { return v.contextStatus(c.Path) != 0 })
}
