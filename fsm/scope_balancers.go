package fsm

import (
	"cmp"
	"slices"
)

// balancersSchema is the schema version from which the balancer is part of an application's identity, so that
// staging and production can have the same aliases, paths and domains.
const balancersSchema = 8

func (s *State) separatesBalancers() bool { return s.Schema() >= balancersSchema }

// compareKeys orders rollouts, rolling deployments and the records of a lost domain by their application.
// Of each kind, the state has at most one with the same key.
func (s *State) compareKeys(a, b scope) int {
	if !s.separatesBalancers() {
		a.balancer, b.balancer = "", ""
	}
	return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.alias, b.alias), cmp.Compare(a.balancer, b.balancer))
}

// areDifferentBalancers reports whether two names are known, and differ.
func areDifferentBalancers(a, b string) bool { return a != "" && b != "" && a != b }

// separates reports whether the deployments of one balancer leave those of the other alone.
func (s *State) separates(a, b string) bool {
	return s.separatesBalancers() && areDifferentBalancers(a, b)
}

// BalancerOfWorker returns the balancer of a worker that is registered, has been removed recently or has it in its Intent, or else "".
func (s *State) BalancerOfWorker(route JVMRoute) string {
	if n := s.Node(route); n != nil {
		return n.Config.Balancer
	}
	if m, ok := s.tombstones.Get(string(route)); ok {
		return m.value.Balancer
	}
	if i := s.Intent(route); i != nil {
		return i.balancer
	}
	return ""
}

// rememberBalancer stores the balancer of a worker in i, which must be a copy, if the worker has no node.
func (s *State) rememberBalancer(i *Intent, balancer string) {
	if s.Schema() >= balancersSchema && i.Left != 0 {
		i.balancer = balancer
	}
}

// BalancersOf returns the known balancers of the workers of r, sorted.
func (s *State) BalancersOf(r *Roll) (names []string) {
	for _, w := range r.Workers {
		if name := s.BalancerOfWorker(w.Route); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// fillBalancer sets the balancer of r, if it has none and its workers are in exactly one.
func (s *State) fillBalancer(r *Roll) {
	if names := s.BalancersOf(r); r.Balancer == "" && len(names) == 1 {
		r.Balancer = names[0]
	}
}

// IsInOtherBalancer reports whether a balancer other than the given one has a worker or a record of a deployment
// at a path, and with an alias unless that is "". Commands and messages then name the balancer.
func (s *State) IsInOtherBalancer(p Path, alias, balancer string) bool {
	isOther := func(other scope) bool {
		return areDifferentBalancers(balancer, other.balancer) && other.mayHaveName(p, alias)
	}
	for n := range s.nodes.All() {
		app := scope{path: p, alias: alias, balancer: n.value.Config.Balancer}
		if isOther(app) && app.contextOn(n.value) != nil {
			return true
		}
	}
	return slices.ContainsFunc(s.rollouts, func(r *Rollout) bool { return isOther(r.scope()) }) ||
		slices.ContainsFunc(s.rolls, func(r *Roll) bool { return isOther(r.scope()) }) ||
		slices.ContainsFunc(s.LiveVersionsAt(p), func(v *LiveVersion) bool { return !v.IncludesAll() && isOther(v.scope()) }) ||
		slices.ContainsFunc(s.lostDomains, func(d *lostDomain) bool { return isOther(d.scope) })
}

// mayBeInOtherBalancer reports whether r must leave the holds of a worker alone. The balancer of an absent
// worker is unknown if its holds are from a backup or an earlier schema version.
func (s *State) mayBeInOtherBalancer(r *Rollout, route JVMRoute) bool {
	if !s.separatesBalancers() {
		return false
	}
	if balancer := s.BalancerOfWorker(route); balancer != "" {
		return balancer != r.Balancer
	}
	tookPart := slices.Contains(r.OldWorkers, route) || slices.Contains(r.NewWorkers, route)
	return !tookPart
}

// balancerNote returns the suffix that distinguishes an application from that of another balancer, or "".
func (s *State) balancerNote(app scope) string {
	if s.separatesBalancers() && s.IsInOtherBalancer(app.path, app.alias, app.balancer) {
		return " (balancer " + app.balancer + ")"
	}
	return ""
}
