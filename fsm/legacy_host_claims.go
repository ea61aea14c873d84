package fsm

import (
	"slices"
	"strings"
)

// This file has an effect only up to schema version 9.
//
// Clients often reach a site under a name that no worker has, because an unknown host matches all
// workers. Remembering a name claims it for the workers that have it. From schema version 7 on, adding such
// a name to one worker after another does not interrupt the site: the claim waits until the first of them
// accepts new sessions, and the others keep their sessions.

// claimsSchema is the first schema version in which a host name can be unclaimed, kept or given up, and in
// which a listed name is always that of a site.
const claimsSchema = 7

// guessesHosts reports whether the schema version of s has claims and kept hosts.
func (s *State) guessesHosts() bool { return s.Schema() >= claimsSchema && !s.RoutesExplicitly() }

// claimChangedHosts records the site names of n, which is about to be stored.
func (t applier) claimChangedHosts(n *Node) {
	if !t.remembersHosts() || n.registered != nil {
		return
	}
	old := t.Node(n.Route)
	if len(n.sessionHosts) > 0 && (n.Config.Balancer != old.Config.Balancer || n.ContextCount() > old.ContextCount()) {
		n.sessionHosts = nil // the names have never reached what the worker serves now
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		switch {
		case old == nil || i >= len(old.VHosts) || !slices.Equal(v.Aliases, old.VHosts[i].Aliases):
			n.sessionHosts = nil // the worker may now serve another site
			t.claimHosts(n, v)
		case t.Schema() >= claimsSchema && n.startsSessionsOn(v) && !old.startsSessionsOn(&old.VHosts[i]):
			t.claimHosts(n, v)
		}
	}
}

// claimAllHosts is like claimChangedHosts, but does not compare n with the stored node.
func (t applier) claimAllHosts(n *Node) {
	if !t.remembersHosts() || n.registered != nil {
		return
	}
	for i := range n.VHosts {
		t.claimHosts(n, &n.VHosts[i])
	}
}

// claimListedHosts remembers the names that a change of the settings or the schema version has settled.
func (t applier) claimListedHosts() {
	if !t.guessesHosts() {
		return
	}
	for _, n := range t.Nodes() {
		t.claimSettledHosts(n, t.siteNamesOf(n))
	}
}

// claimSettledHosts remembers those site names of n that leave nothing to guess.
func (t applier) claimSettledHosts(n *Node, names []string) {
	t.rememberHosts(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return t.mayGuess(n, name) }))
}

// claimHosts remembers the site names of the virtual host v of n, unless they must wait.
func (t applier) claimHosts(n *Node, v *VHost) {
	names := t.siteNames(v.Aliases, n.Route, n.Config.Host)
	t.claimSettledHosts(n, names)
	unclaimed := t.unclaimed(names)
	if len(unclaimed) == 0 {
		return
	}
	peers := t.peersWithout(unclaimed, n, v)
	if len(peers) > 0 && !n.startsSessionsOn(v) {
		return
	}
	claimed := t.rememberHosts(unclaimed)
	for _, old := range peers {
		peer := *old
		peer.sessionHosts = slices.Concat(old.sessionHosts, claimed)
		t.putNode(&peer)
		t.r.nodeChanged(peer.Route)
	}
	if len(peers) > 0 {
		detail := strings.Join(claimed, ",") + "; " + formatCount(len(peers), "worker") + " without the name will serve only existing sessions"
		t.addEvent(Event{Op: OpRememberHosts.String(), Route: n.Route, Alias: claimed[0], Detail: detail})
	}
}

// mayGuess reports whether the operator has left it open which workers serve a host name of n.
func (s *State) mayGuess(n *Node, name string) bool {
	if s.Schema() < claimsSchema || s.Settings().UseAlias == "true" {
		return false
	}
	return !n.Config.Fixed && !s.listed.has(name)
}

// unclaimed returns those of the site names that are not remembered, although they could be.
func (s *State) unclaimed(names []string) []string {
	if !s.guessesHosts() || s.hostBytes >= MaxHostBytes {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(names), s.HasHost)
}

// UnclaimedHosts returns those of a worker's aliases that still count as unknown hosts, in the form of
// CanonicalHost. It returns nil from schema version 10 on.
func (s *State) UnclaimedHosts(n *Node, aliases []string) []string {
	if n.registered != nil || !s.guessesHosts() {
		return nil
	}
	return s.unclaimed(s.siteNames(aliases, n.Route, n.Config.Host))
}

// maxHostsForPeers is the number of remembered names from which a new one is taken for a new site. The
// search for its peers would otherwise make the registration of many sites quadratic.
const maxHostsForPeers = 1000

// peersWithout returns the workers that seem to serve the same site as the virtual host v of n, but lack
// one of its new names: they have one of its paths and one of its aliases in the same balancer, and no site
// name that v lacks. It returns none if another site has such a path, because the names may be a third's.
func (s *State) peersWithout(newNames []string, n *Node, v *VHost) (peers []*Node) {
	if s.hosts.Size >= maxHostsForPeers {
		return nil
	}
	own := newHostSet(mapSlice(v.Aliases, CanonicalHost))
	for r := range s.nodes.All() {
		other := r.value
		if other.Route == n.Route {
			continue
		}
		hasDeclaredHosts := other.Config.Fixed || other.registered != nil
		if hasDeclaredHosts || !slices.ContainsFunc(other.VHosts, v.sharesPathWith) {
			continue
		}
		// Most workers have the aliases of v, or those of the previous peer.
		if len(other.VHosts) == 1 && slices.Equal(other.VHosts[0].Aliases, v.Aliases) {
			continue
		}
		if len(peers) > 0 && haveSameHosts(other, peers[len(peers)-1]) {
			peers = append(peers, other)
			continue
		}
		names := s.siteNamesOf(other)
		sharesAlias := slices.ContainsFunc(other.VHosts, func(w VHost) bool { return len(own.removeFrom(w.Aliases)) < len(w.Aliases) })
		if !sharesAlias || !own.hasAll(names) {
			return nil
		}
		if other.Config.Balancer == n.Config.Balancer && !newHostSet(names).hasAll(newNames) {
			peers = append(peers, other)
		}
	}
	return peers
}

func haveSameHosts(a, b *Node) bool {
	return a.Config.Balancer == b.Config.Balancer && slices.EqualFunc(a.VHosts, b.VHosts, func(v, w VHost) bool { return slices.Equal(v.Aliases, w.Aliases) })
}

// claimedAliases returns the aliases of a virtual host of n without its unclaimed names.
func (s *State) claimedAliases(n *Node, aliases []string) []string {
	unclaimed := s.UnclaimedHosts(n, aliases)
	if len(unclaimed) == 0 {
		return aliases
	}
	return newHostSet(unclaimed).removeFrom(aliases)
}

func (s hostSet) hasAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !s.has(name) })
}

// removeFrom returns the aliases that are not in s, or nil.
func (s hostSet) removeFrom(aliases []string) (rest []string) {
	for _, alias := range aliases {
		if !s.has(CanonicalHost(alias)) {
			rest = append(rest, alias)
		}
	}
	return rest
}
