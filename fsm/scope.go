package fsm

import "slices"

// A scope selects the contexts of one application, as the fields of the same names in Rollout do.
type scope struct {
	path            Path
	alias, balancer string
	unnamed         bool
	byListedNames   bool
}

func (r *Rollout) scope() scope {
	return scope{r.Path, r.Alias, r.Balancer, r.Unnamed, r.ByListedNames}
}

func (r *Roll) scope() scope { return scope{path: r.Path, alias: r.Alias, balancer: r.Balancer} }

// mayHaveName reports whether the scope has the path, and the alias unless either has none.
func (a scope) mayHaveName(p Path, alias string) bool {
	if a.path != p {
		return false
	}
	return a.alias == "" || alias == "" || sameAlias(a.alias, alias)
}

// covers reports whether a virtual host with the given aliases in the given balancer is in the scope.
func (a scope) covers(balancer string, aliases []string) bool {
	if a.unnamed && a.namesSite(aliases) {
		return false
	}
	isAlias := func(alias string) bool { return alias == "*" || sameAlias(alias, a.alias) }
	return balancer == a.balancer && (a.alias == "" || slices.ContainsFunc(aliases, isAlias))
}

// namesSite reports whether the aliases keep a virtual host out of a scope that is unnamed.
func (a scope) namesSite(aliases []string) bool {
	if a.byListedNames {
		return ListsNames(aliases)
	}
	return len(guessSiteNames(aliases, "", "", nil)) > 0
}

func (a scope) coversAllHosts() bool { return a.alias == "" && !a.unnamed }

// vhostOn returns the virtual host of n that has a context in the scope, or nil. The node can be nil.
func (a scope) vhostOn(n *Node) *VHost {
	if n == nil {
		return nil
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		if _, hasPath := v.find(a.path); hasPath && a.covers(n.Config.Balancer, v.Aliases) {
			return v
		}
	}
	return nil
}

// contextOn returns the context of n that is in the scope, or nil. The node can be nil.
func (a scope) contextOn(n *Node) *Context {
	v := a.vhostOn(n)
	if v == nil {
		return nil
	}
	at, _ := v.find(a.path)
	return &v.Contexts[at]
}

// isSameApplication reports whether two scopes concern the same application.
func (s *State) isSameApplication(a, b scope) bool {
	if a.path != b.path || s.separates(a.balancer, b.balancer) {
		return false
	}
	ignoresHosts := s.Schema() < sitesSchema || a.coversAllHosts() || b.coversAllHosts()
	return ignoresHosts || sameAlias(a.alias, b.alias) || s.haveCommonContext(a, b)
}

// haveCommonContext reports whether a context is in both scopes, which have the same path.
func (s *State) haveCommonContext(a, b scope) bool {
	for _, n := range s.Nodes() {
		for i := range n.VHosts {
			v := &n.VHosts[i]
			_, hasPath := v.find(a.path)
			if hasPath && a.covers(n.Config.Balancer, v.Aliases) && b.covers(n.Config.Balancer, v.Aliases) {
				return true
			}
		}
	}
	return false
}

// isOfAnotherSite reports whether n has the path of a scope, but is not in it.
func (s *State) isOfAnotherSite(n *Node, a scope) bool {
	if s.Schema() < sitesSchema || n == nil {
		return false
	}
	hasPath := n.Context("", a.path) != nil
	return hasPath && a.contextOn(n) == nil
}

// canHoldInAdvance reports whether n lacks an application that it could deploy, and whose alias distinguishes it
// from the other sites of n. The node can be nil.
func (s *State) canHoldInAdvance(n *Node, a scope) bool {
	namesSite := a.alias != "" && !a.unnamed
	if s.Schema() < balancersSchema || n == nil || !namesSite {
		return false
	}
	return n.Config.Balancer == a.balancer && a.contextOn(n) == nil
}

// holdAlias returns the alias under which the application is held on n, which can be nil.
func (a scope) holdAlias(n *Node) string {
	switch {
	case a.unnamed && a.contextOn(n) != nil && n.countVHostsWith(a.path) > 1:
		return a.vhostOn(n).Aliases[0] // the worker's named sites take no part
	case n != nil && n.Context(a.alias, a.path) == nil:
		return "" // a static worker for all hosts has no such alias
	}
	return a.alias
}

// includes reports whether h has the path and the alias of the scope.
func (a scope) includes(h ContextHold) bool { return h.Path == a.path && sameAlias(h.Alias, a.alias) }
