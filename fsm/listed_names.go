package fsm

import "slices"

// explicitSchema is the first schema version in which a worker serves the host names that it lists, and one
// that lists none serves the names that nobody has listed.
const explicitSchema = 10

// RoutesExplicitly reports whether the schema version of s has explicit routing, in which a request
// reaches only what was published for it.
func (s *State) RoutesExplicitly() bool { return s.Schema() >= explicitSchema }

// ListedNames returns the host names that the aliases of a virtual host list, in the form of CanonicalHost.
// It omits "*" and the aliases of a stock server: "localhost", "default-host", and "example.com" beside
// "default-host", as on JBoss AS 7. The result can contain duplicates.
//
// Apply depends on the result, so a change requires a new schema version.
func ListedNames(aliases []string) []string {
	names := mapSlice(aliases, CanonicalHost)
	hasDefaultHost := slices.Contains(names, "default-host")
	return slices.DeleteFunc(names, func(name string) bool { return isStockAlias(name, hasDefaultHost) })
}

// ListsNames reports whether the result of ListedNames is not empty. It allocates nothing for aliases in lower case.
func ListsNames(aliases []string) bool {
	hasDefaultHost := slices.ContainsFunc(aliases, func(alias string) bool { return CanonicalHost(alias) == "default-host" })
	return slices.ContainsFunc(aliases, func(alias string) bool { return !isStockAlias(CanonicalHost(alias), hasDefaultHost) })
}

func isStockAlias(name string, hasDefaultHost bool) bool {
	return namesNoSite(name) || (hasDefaultHost && name == "example.com")
}

// unlistedNames stands for all names that nobody has listed. It is a stock alias, so no worker lists it.
const unlistedNames = "localhost"

// servedNames returns the names that a virtual host lists, including "*", or else unlistedNames.
func servedNames(aliases []string) []string {
	names := ListedNames(aliases)
	if slices.Contains(aliases, "*") {
		names = append(names, "*")
	}
	if len(names) == 0 {
		return []string{unlistedNames}
	}
	return names
}

// isServedBy reports whether a virtual host with the given aliases serves one of the names, which are a
// result of servedNames.
func (s hostSet) isServedBy(aliases []string) bool {
	return slices.ContainsFunc(servedNames(aliases), func(name string) bool { return name == "*" || s.has(name) })
}

// rememberHostsOf remembers the names under which n, which is about to be stored, accepts new sessions. Until
// then, the workers that list no name continue to serve them. The names of a static worker count at once,
// because an operator has given them.
func (t applier) rememberHostsOf(n *Node) {
	if !t.RoutesExplicitly() {
		t.claimChangedHosts(n)
		return
	}
	old := t.Node(n.Route)
	for i := range n.VHosts {
		v := &n.VHosts[i]
		hadAliases := old != nil && i < len(old.VHosts) && slices.Equal(v.Aliases, old.VHosts[i].Aliases)
		if !hadAliases || !old.publishesNamesOf(&old.VHosts[i]) {
			t.rememberPublishedNames(n, v)
		}
	}
}

func (t applier) rememberPublishedNames(n *Node, v *VHost) {
	if n.publishesNamesOf(v) {
		t.rememberHosts(ListedNames(v.Aliases))
	}
}

// publishesNamesOf reports whether the names of the virtual host v of n count as listed. The aliases of a
// declared site's worker never do.
func (n *Node) publishesNamesOf(v *VHost) bool {
	return n.registered == nil && (n.Config.Fixed || n.startsSessionsOn(v))
}

func (n *Node) startsSessionsOn(v *VHost) bool {
	return n.Load >= 0 && slices.ContainsFunc(v.Contexts, func(c Context) bool { return n.Effective(&c) == EffEnabled })
}

// isCoveredByUnlisted reports whether the application of o has not lost any client, because none of its names
// has been listed yet, and a worker that lists no name serves them.
func (s *State) isCoveredByUnlisted(o *Outage) bool {
	if !s.RoutesExplicitly() || s.hasSites(o.Balancer) || s.hostBytes >= MaxHostBytes {
		return false
	}
	isListed := func(name string) bool { return name == "*" || name == unlistedNames || s.HasHost(name) }
	if slices.ContainsFunc(servedNames(o.Aliases), isListed) {
		return false
	}
	unlisted := *o
	unlisted.Aliases = []string{unlistedNames}
	return s.hasSubstitute(&unlisted)
}
