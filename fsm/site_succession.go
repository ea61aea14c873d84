package fsm

import "slices"

// A succession relates the sites that have one context path in one balancer, before and after a change of shared.sites.
type succession struct {
	balancer string
	path     Path
	from, to []*siteVHost
	after    *siteIndex
	workers  []*registration // those of the balancer that have a virtual host
}

func (v *siteVHost) hasHost(alias string) bool { return slices.Contains(v.hosts, CanonicalHost(alias)) }

func (v *siteVHost) sharesHostWith(other *siteVHost) bool {
	return slices.ContainsFunc(v.hosts, func(host string) bool { return slices.Contains(other.hosts, host) })
}

// isPartOf reports whether other has all hosts of v.
func (v *siteVHost) isPartOf(other *siteVHost) bool {
	return !slices.ContainsFunc(v.hosts, func(host string) bool { return !slices.Contains(other.hosts, host) })
}

func (s succession) isUnchanged() bool {
	return slices.EqualFunc(s.from, s.to, func(a, b *siteVHost) bool { return slices.Equal(a.hosts, b.hosts) })
}

// isFirstDeclaration reports whether the hosts of sites replace the registered aliases.
func (s succession) isFirstDeclaration() bool { return len(s.from) == 0 && len(s.to) > 0 }

// keepsAllNames reports whether each context keeps all aliases that it has.
func (s succession) keepsAllNames() bool {
	for _, old := range s.from {
		if len(s.withAllHostsOf(old)) == 0 {
			return false
		}
	}
	return !s.isFirstDeclaration()
}

// withAllHostsOf returns the elements of s.to that have all hosts of old.
func (s succession) withAllHostsOf(old *siteVHost) []*siteVHost {
	return filtered(s.after.vhostsNamed(s.balancer, old.hosts[0]), func(v *siteVHost) bool {
		return old.isPartOf(v) && v.canHave(s.path, s.after)
	})
}

// added returns the sites that have only new hosts.
func (s succession) added() []*siteVHost {
	var names []string
	for _, old := range s.from {
		names = append(names, old.hosts...)
	}
	oldHosts := newHostSet(names)
	return filtered(s.to, func(v *siteVHost) bool { return !slices.ContainsFunc(v.hosts, oldHosts.has) })
}

// sharesContext reports whether each worker serves all sites with the same context.
func (s succession) sharesContext() bool {
	return !slices.ContainsFunc(s.workers, (*registration).selectsByAlias)
}

// successorsOf returns what has become of a site: the sites that have one of its hosts, or else its only replacement.
func (s succession) successorsOf(old *siteVHost) []*siteVHost {
	if len(s.from) == 1 && len(s.to) == 1 {
		return s.to
	}
	if same := s.withAllHostsOf(old); len(same) > 0 {
		return same
	}
	return filtered(s.to, old.sharesHostWith)
}

// follow returns the scopes that select the contexts of app after the change. It returns none if their site is
// removed, and no alias selects them any more.
func (s succession) follow(app scope) []scope {
	isOnlySite := s.isFirstDeclaration() && len(s.to) == 1 && s.sharesContext()
	if s.isUnchanged() || (app.coversAllHosts() && !isOnlySite) {
		return []scope{app}
	}
	at := slices.IndexFunc(s.from, func(v *siteVHost) bool { return v.hasHost(app.alias) })
	if at < 0 {
		return s.followRegistered(app)
	}
	if len(s.to) == 0 {
		return s.followRemoved(s.from[at])
	}
	heirs := s.successorsOf(s.from[at])
	for _, v := range s.added() {
		isSameVHost := func(r *registration) bool {
			source := r.vhostFor(v.hosts)
			return source != nil && source == r.vhostFor(s.from[at].hosts)
		}
		if !slices.Contains(heirs, v) && (s.sharesContext() || slices.ContainsFunc(s.workers, isSameVHost)) {
			heirs = append(heirs, v)
		}
	}
	return s.scopesOf(heirs)
}

// followRegistered is follow for a scope that selects by the aliases that workers register.
func (s succession) followRegistered(app scope) []scope {
	isCovered := func(v VHost) bool { return app.covers(s.balancer, v.Aliases) }
	isRegistered := slices.ContainsFunc(s.workers, func(r *registration) bool { return slices.ContainsFunc(r.vhosts, isCovered) })
	switch heirs := s.servedBy(app); {
	case len(heirs) > 0:
		return s.scopesOf(heirs)
	case s.isFirstDeclaration() && !isRegistered: // its workers are absent, and can serve any of the sites
		return s.scopesOf(s.to)
	}
	return []scope{app} // no site routes to its virtual host yet
}

// servedBy returns the added sites that have the alias of app, or that a registered virtual host in app serves.
func (s succession) servedBy(app scope) []*siteVHost {
	return filtered(s.added(), func(v *siteVHost) bool {
		return v.hasHost(app.alias) || slices.ContainsFunc(s.workers, func(r *registration) bool {
			source := r.vhostFor(v.hosts)
			return source != nil && app.covers(s.balancer, source.Aliases)
		})
	})
}

// followRemoved is follow for a site whose workers return to their registered aliases.
func (s succession) followRemoved(old *siteVHost) []scope {
	if s.sharesContext() && (len(s.from) == 1 || len(s.workers) > 0) {
		return []scope{{path: s.path, balancer: s.balancer}}
	}
	for _, host := range old.hosts {
		lacksHost := func(r *registration) bool {
			source := r.vhostFor(old.hosts)
			return source != nil && !shareAlias(source.Aliases, []string{host})
		}
		if len(s.workers) > 0 && !slices.ContainsFunc(s.workers, lacksHost) {
			return []scope{{path: s.path, alias: host, balancer: s.balancer}}
		}
	}
	return nil
}

// onlyRemovesSites reports whether the contexts for which follow has no result receive no requests after the change.
func (s succession) onlyRemovesSites() bool { return len(s.to) > 0 && len(s.added()) == 0 }

func (s succession) scopesOf(sites []*siteVHost) (list []scope) {
	for _, v := range sites {
		list = append(list, scope{path: s.path, alias: s.after.nameOf(v, s.path), balancer: s.balancer})
	}
	return list
}
