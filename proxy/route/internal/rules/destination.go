package rules

import (
	"slices"

	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// The condition registered_balancer tests the balancer that has the request's URL. Another balancer can serve
// the request, for example if a rule selects it or rewrites the path. The request must then pass the access
// rules of both. Other settings depend only on the URL.

// A Destination is a balancer that can serve a request.
type Destination struct {
	Balancer string
	IsStatic bool // only static workers outside a declared site have the application
}

// hasApplication is the result of Registry.HasApplication for a condition that tests the destination.
func (d *Destination) hasApplication(c *condition) bool {
	if !c.namesBalancer() {
		return !d.IsStatic
	}
	return c.Accepts(d.Balancer)
}

// namesBalancer reports whether c tests which balancer has an application, and not only whether one has.
func (c *condition) namesBalancer() bool {
	return c.testsRegistry() && (c.Equals != "" || c.Regex != "")
}

// restrictsBalancers reports whether r can give a request other access keys for its destination than for its URL.
func (r *Rule) restrictsBalancers() bool {
	return (r.TestsRegistry() && r.keys&accessKeys&^(1<<keyAction) != 0) || r.rejectsBalancer(false)
}

// rejectsBalancer reports whether r rejects the requests of some balancers. If onlyNamed is set, a negated
// condition does not count.
func (r *Rule) rejectsBalancer(onlyNamed bool) bool {
	return r.Rejects() && slices.ContainsFunc(r.conditions, func(c condition) bool { return c.namesBalancer() && !(onlyNamed && c.Not) })
}

// NeedsDestinations reports whether the caller of Match must continue with GuardDestinations.
func (s *Set) NeedsDestinations(m *Matched) bool {
	if !s.restrictsBalancers {
		return false
	}
	action := m.ruleForKey[keyAction]
	return !m.ambiguous && (action == nil || action.Forwards())
}

// AddDestination records a balancer for GuardDestinations.
func (m *Matched) AddDestination(d Destination) {
	memory := m.scratch()
	for i := range memory.destinations {
		if known := &memory.destinations[i]; known.Balancer == d.Balancer {
			known.IsStatic = known.IsStatic && d.IsStatic
			return
		}
	}
	memory.destinations = append(memory.destinations, d)
}

// GuardDestinations makes the access keys apply that the request would have if each of its destinations had its
// URL. original is the path of f before Match.
func (s *Set) GuardDestinations(f *Request, m *Matched, original *urlpath.Path) {
	m.set = s
	m.hasDestinations = true
	forwarded := f.Path
	destinations := m.scratch().destinations
	for i := range destinations {
		f.destination = &destinations[i]
		f.Path = *original // conditions on the query read it
		m.GuardPath(f, original)
		f.Path = forwarded
		if m.rewrites() {
			m.GuardPath(f, &forwarded)
		}
	}
	f.destination = nil
}

// HasDestinations reports whether GuardDestinations has been called. It accepts a nil receiver.
func (m *Matched) HasDestinations() bool { return m != nil && m.hasDestinations }

// MayReach reports whether GuardDestinations has applied the access rules of a balancer.
func (m *Matched) MayReach(balancer string) bool {
	return slices.ContainsFunc(m.rare.destinations, func(d Destination) bool { return d.Balancer == balancer })
}

// actsOnDestination reports whether the action of r counts among the access keys of a destination. A rule that
// selects a balancer is no exception to a later rejection of that balancer, but still is one to all other
// rejections. isSelected is set if such a rule precedes r.
func (r *Rule) actsOnDestination(isSelected bool) bool {
	if r.Rejects() {
		return r.rejectsBalancer(isSelected)
	}
	return r.BalancerName == ""
}
