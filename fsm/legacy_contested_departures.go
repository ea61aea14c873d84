package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// Before schema version 10, a balancer that a rule names for certain hosts stood in for another one that had lost an
// application. Only the departure showed that, so it did not expire meanwhile.

// contestedDepartures returns a function that reports whether such a balancer has the path of a departure, and the
// departure's own balancer does not.
func (s *State) contestedDepartures() func(*Departure, DepartedContext) bool {
	if s.RoutesExplicitly() {
		return func(*Departure, DepartedContext) bool { return false }
	}
	paths := s.pathsOfRuleBalancers()
	return func(d *Departure, c DepartedContext) bool {
		balancers, hasPath := paths.Get(string(c.Path))
		return hasPath && !slices.Contains(balancers, d.Balancer)
	}
}

// pathsOfRuleBalancers returns the context paths of the balancers that rules name for certain hosts. The
// values list all balancers that have the path.
func (s *State) pathsOfRuleBalancers() *cow.Tree[[]string] {
	named, paths := cow.NewTree[bool](), cow.NewTree[[]string]()
	for i := range s.Settings().Rules {
		if r := &s.Settings().Rules[i]; r.Balancer != "" && len(r.Hosts) > 0 {
			named.Put(Lower(r.Balancer), true)
		}
	}
	if named.Size == 0 {
		return &paths
	}
	add := func(n *Node, addsPaths bool) {
		for _, v := range n.VHosts {
			for _, c := range v.Contexts {
				balancers, isListed := paths.Get(string(c.Path))
				if (isListed || addsPaths) && !slices.Contains(balancers, n.Config.Balancer) {
					paths.Put(string(c.Path), append(balancers, n.Config.Balancer))
				}
			}
		}
	}
	for r := range s.nodes.All() {
		if _, isNamed := named.Get(r.value.Config.Balancer); isNamed {
			add(r.value, true)
		}
	}
	for r := range s.nodes.All() {
		add(r.value, false)
	}
	return &paths
}
