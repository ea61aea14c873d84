package fsm

import (
	"slices"
	"strconv"
)

// From schema version 5 on, a drain or hold of a worker can require that other workers remain. The
// state machine decides this, so that two concurrent commands cannot both take the last workers.

// SetKeep makes the drain or hold c require that each affected application keeps at least n available
// workers. The unavailable workers do not count. Set c.Route first.
func (c *Command) SetKeep(n int, unavailable []JVMRoute) {
	c.Load = n
	// The command's own worker never counts, and listing it would mark the command as part of a restore.
	c.Gone = slices.DeleteFunc(slices.Clone(unavailable), func(r JVMRoute) bool { return r == c.Route })
}

// keep and unavailable return the arguments of SetKeep.
func (c *Command) keep() int               { return c.Load }
func (c *Command) unavailable() []JVMRoute { return c.Gone }

// checkKeep returns the reason why the command would leave an application of n with too few available
// workers, or "".
func (t applier) checkKeep(n *Node) string {
	if t.c.keep() <= 0 || n == nil || t.Schema() < 5 {
		return ""
	}
	cannotReplace := func(o *Node) bool { return o == n || !t.ShareBalancer(n, o) }
	others := slices.DeleteFunc(t.nodesExcept(t.c.unavailable()), cannotReplace)
	for _, v := range n.VHosts {
		if t.c.Alias != "" && v.aliasIndex(t.c.Alias) < 0 {
			continue
		}
		isSameSite := t.siteMatcher(n, v.Aliases)
		for _, c := range v.Contexts {
			if t.c.Context != "" && c.Path != t.c.Context {
				continue
			}
			// Taking a context that already accepts no new sessions costs nothing.
			if n.Effective(&c) != EffEnabled || t.Withholds(n, v.Aliases, c.Path) || t.IsLeftOut(n, &v) {
				continue
			}
			name := t.describeApplication(n, v.Aliases, c.Path)
			switch last := t.versionLeftEmpty(n, v.Aliases, c.Path); {
			case last == NewVersion:
				return "the new version of " + name + " would have no available worker, so its rollout would be rolled back"
			case last == OldVersion && t.Schema() >= versionsSchema:
				return "the old version of " + name + " would have no available worker, so its rollout could not be rolled back"
			}
			left := 0
			for i := 0; i < len(others) && left < t.c.keep(); i++ {
				if t.acceptsSessionsFor(others[i], c.Path, isSameSite) {
					left++
				}
			}
			if left < t.c.keep() {
				return name + " would have " + formatCount(left, "available worker") + ", and must keep " + strconv.Itoa(t.c.keep())
			}
		}
	}
	return ""
}

// ShareBalancer reports whether two workers are in the same balancer, or were until an unfinished rolling
// deployment moved one of them. Only then can one replace the other.
func (s *State) ShareBalancer(a, b *Node) bool {
	return a.Config.Balancer == b.Config.Balancer || s.hasMovedFrom(a, b.Config.Balancer) || s.hasMovedFrom(b, a.Config.Balancer)
}

// siteMatcher returns a function that reports whether a virtual host of another worker serves the same site
// as that of n with the given aliases. A declared site depends neither on guesses nor on shared.use_alias.
func (s *State) siteMatcher(n *Node, aliases []string) func(*Node, *VHost) bool {
	if s.hasSites(n.Config.Balancer) {
		return func(other *Node, v *VHost) bool {
			return other.Config.Balancer == n.Config.Balancer && slices.Equal(v.Aliases, aliases)
		}
	}
	if s.Settings().UseAlias == "false" {
		return func(*Node, *VHost) bool { return true }
	}
	if !s.RoutesExplicitly() {
		return s.legacySiteMatcher(n, aliases)
	}
	names := newHostSet(servedNames(aliases))
	return func(other *Node, v *VHost) bool {
		return names.has("*") || names.isServedBy(v.Aliases) || s.ReplacesInRoll(n, aliases, other, v)
	}
}

// ReplacesInRoll reports whether the virtual host v of another worker replaces that of n with the given aliases,
// whatever names it lists: that of n lists none, and a rolling deployment of both workers has updated v.
// Every check of the workers to keep must count such a worker, although it can serve other requests than n.
func (s *State) ReplacesInRoll(n *Node, aliases []string, other *Node, v *VHost) bool {
	return s.RoutesExplicitly() && s.isUpdatedPeer(n, other, v) && slices.Equal(servedNames(aliases), []string{unlistedNames})
}

// isUpdatedPeer reports whether an unfinished rolling deployment includes n, and has already updated the virtual
// host v of another worker. A deployment that adds the first alias could otherwise never drain its last worker.
func (s *State) isUpdatedPeer(n, other *Node, v *VHost) bool {
	return v.isDefault() && slices.ContainsFunc(s.rolls, func(r *Roll) bool {
		peer := r.Worker(other.Route)
		isUpdated := peer != nil && peer.Stage == RollUpdated
		return isUpdated && r.Worker(n.Route) != nil && v.contextStatus(r.Path) != 0
	})
}

// describeApplication returns the path of a context of n, from schema version 6 on with a name of its site.
func (s *State) describeApplication(n *Node, aliases []string, p Path) string {
	names := s.legacySiteNames(aliases, n.Route, n.Config.Host)
	if s.RoutesExplicitly() {
		names = s.SiteNames(aliases, n.Route, n.Config.Host)
	}
	if s.Schema() < sitesSchema || len(names) == 0 {
		return string(p)
	}
	return names[0] + string(p)
}

// versionLeftEmpty returns the version that would have no available worker without n, in a running or
// paused rollout of the context at p. It returns NoVersion if there is none.
func (t applier) versionLeftEmpty(n *Node, aliases []string, p Path) Version {
	r := t.RolloutOn(n, aliases, p)
	if t.Schema() < sitesSchema {
		r = t.Rollout(p)
	}
	if r == nil || !r.IsAnalyzed() || r.ContextOn(n) == nil {
		return NoVersion
	}
	version := r.VersionOf(n)
	unavailable := append([]JVMRoute{n.Route}, t.c.unavailable()...)
	if t.HasAvailableWorker(r, version, unavailable) {
		return NoVersion
	}
	return version
}

// nodesExcept returns the registered nodes that are not in the list.
func (s *State) nodesExcept(list []JVMRoute) []*Node {
	list = slices.Sorted(slices.Values(list))
	return slices.DeleteFunc(s.Nodes(), func(n *Node) bool {
		_, listed := slices.BinarySearch(list, n.Route)
		return listed || n.Removed != 0
	})
}

// acceptsSessionsFor reports whether n accepts new sessions at p for a site; see siteMatcher.
func (s *State) acceptsSessionsFor(n *Node, p Path, isSameSite func(*Node, *VHost) bool) bool {
	if n.Load < 0 {
		return false
	}
	return slices.ContainsFunc(n.VHosts, func(v VHost) bool {
		at, ok := v.find(p)
		isEnabled := ok && n.Effective(&v.Contexts[at]) == EffEnabled
		return isEnabled && !s.Withholds(n, v.Aliases, p) && isSameSite(n, &v)
	})
}
