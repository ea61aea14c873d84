package route

// Without a declared site, the workers' aliases are the only sign of which of them a request is meant for.
// guessGroup makes that choice. The other guess_*.go files hold what it knows and what follows from it:
//
//   - guess_remembered.go: names that stay known without a worker
//   - guess_claims.go: names that are being added to a site's workers
//   - guess_missing.go: whether the request is meant for an application that has no worker
//   - guess_holds.go: whether the maintenance of another name covers it
//
// Add no guess, and change none; see TestGuessesAreFrozen. The remedy for a wrong one is shared.sites.

// guessGroup implements findGroupIn for a request that goes to no declared site.
func (t *Table) guessGroup(s *contextFilter, host, path, balancer string) *pathGroup {
	s.balancer = balancer
	var g *pathGroup
	if t.exclusiveCount == 0 {
		g = t.longestMatch(path, s)
		if t.useAlias == aliasNever {
			return g
		}
		if t.useAlias == aliasAuto && t.sets.size <= 1 && t.remembered.vacant == 0 {
			return g // there are no virtual hosts to tell apart
		}
		if g != nil && g.index == nil && g.allHaveAlias(host) {
			return g // filtering by alias would not change the result
		}
	}
	name, known := t.aliasForHost(host)
	s.alias = name
	s.checkExclusive = t.exclusiveCount > 0
	s.byHost = t.useAlias == aliasAlways || (t.useAlias == aliasAuto && known)
	if s.checkExclusive || s.byHost {
		g = t.longestMatch(path, s)
	}
	return g
}

// allHaveAlias reports whether every virtual host of g has the given host as an alias.
func (g *pathGroup) allHaveAlias(host string) bool {
	for i := range g.hostGroups {
		if !g.hostGroups[i].aliases.has(host) {
			return false
		}
	}
	return true
}

// aliasForHost returns the known alias that matches host: the host itself or else, as in Tomcat, the
// most specific wildcard.
func (t *Table) aliasForHost(host string) (name string, known bool) {
	known = t.isKnownAlias(host)
	if known || t.wildcardCount+t.remembered.wildcards == 0 || len(host) > maxDomainLength {
		return host, known
	}
	for dot := 0; dot < len(host); dot++ {
		if host[dot] == '.' && t.isKnownAlias(host[dot:]) {
			return host[dot:], true
		}
	}
	return host, false
}

// isKnownAlias reports whether a normalized name is remembered, or is an alias of a worker and is not
// waiting to be claimed.
func (t *Table) isKnownAlias(name string) bool {
	_, registered := t.aliases.get(name)
	if registered && t.claims.unclaimed.size > 0 {
		return !t.isUnclaimed(name)
	}
	return registered || (t.remembered.vacant > 0 && t.remembers(name))
}

// ignoresHost reports whether a request can go to a virtual host that lacks its host name. The argument
// is true if that name is a known alias.
func (t *Table) ignoresHost(known bool) bool {
	return t.useAlias == aliasNever || (t.useAlias == aliasAuto && !known)
}
