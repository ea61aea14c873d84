package route

import (
	"cmp"
	"slices"
	"sync/atomic"
	"unique"

	"github.com/quorate/quorate/fsm"
)

// An application's session IDs have the names that its own workers register, whatever the other workers of
// the balancer use. If its workers differ, as during a release that renames the cookie, all of their names apply.

// sessionNames are the names under which the session IDs of a worker appear in requests.
type sessionNames struct {
	cookie, pathParam string

	// isAssumed is set for agents and static workers, which register defaults that nobody chose. Their
	// sessions can also have the names of the balancer.
	isAssumed bool
}

const (
	standardCookie    = "JSESSIONID"
	standardPathParam = "jsessionid"
)

func sessionNamesOf(n *fsm.Node) sessionNames {
	c := &n.Config
	if c.Fixed { // its Cookie is an affinity cookie
		return sessionNames{standardCookie, standardPathParam, true}
	}
	return sessionNames{c.Cookie, c.PathParam, c.KeepsBalancer}
}

func (n sessionNames) isCustom() bool {
	return n.cookie != standardCookie || n.pathParam != standardPathParam
}

// A nameUse counts the candidates of a host group whose workers have the same sessionNames.
type nameUse struct {
	sessionNames
	candidates int
	cache      *atomic.Pointer[renamedPolicy]
}

// A renamedPolicy is a result of nameUse.policy. Every change of a setting replaces the base.
type renamedPolicy struct {
	base, result *Policy
}

// countNames adds delta to the number of candidates with the given names. The list is sorted, so that
// all replicas search a request in the same order.
func (p *hostGroup) countNames(handle unique.Handle[sessionNames], delta int) {
	names := handle.Value()
	i := slices.IndexFunc(p.names, func(u nameUse) bool { return u.sessionNames == names })
	switch {
	case i < 0:
		p.names = append(p.names, nameUse{names, delta, new(atomic.Pointer[renamedPolicy])})
		slices.SortFunc(p.names, func(a, b nameUse) int {
			return cmp.Or(cmp.Compare(a.cookie, b.cookie), cmp.Compare(a.pathParam, b.pathParam))
		})
	case p.names[i].candidates+delta == 0:
		p.names = slices.Delete(p.names, i, i+1)
	default:
		p.names[i].candidates += delta
	}
}

// policy returns base with the names of u, except where a setting overrides them. It allocates only after
// base has changed.
func (u *nameUse) policy(base *Policy) *Policy {
	if cached := u.cache.Load(); cached != nil && cached.base == base {
		return cached.result
	}
	next := *base
	if !base.isCookieConfigured {
		next.Cookie = u.cookie
	}
	if !base.isPathParamConfigured {
		next.PathParam = u.pathParam
	}
	result := &next
	if next == *base {
		result = base
	}
	u.cache.Store(&renamedPolicy{base, result})
	return result
}

// chooseAmongNames runs chooseID with the names of each of the application's workers, and keeps the best session.
func (e *selection) chooseAmongNames(f *Request) {
	e.basePolicy = e.policy
	start := *e
	searched := make([]sessionNames, 0, 8) // hundreds of host groups can have the same names
	for i := range start.hostGroups {
		p := &start.hostGroups[i]
		if !start.filter.admits(p) {
			continue
		}
		for j := range p.names {
			u := &p.names[j]
			if slices.Contains(searched, u.sessionNames) {
				continue
			}
			x := start
			x.usePolicy(f, u.policy(start.policy))
			x.chooseID(f)
			if len(searched) == 0 || x.hasBetterSession(e) {
				*e = x
			}
			searched = append(searched, u.sessionNames)
		}
	}
	hasAssumedNames := slices.ContainsFunc(searched, func(n sessionNames) bool { return n.isAssumed })
	if hasAssumedNames && e.kind != sessionSticky {
		start.chooseID(f)
		if start.kind > e.kind {
			*e = start
		}
	}
}

// hasBetterSession reports whether the session of e takes precedence over the one that other has found
// under other names. A worker that has restarted with a new cookie no longer has the sessions of its old one.
func (e *selection) hasBetterSession(other *selection) bool {
	switch {
	case e.kind != other.kind:
		return e.kind > other.kind
	case other.startsSession():
		return !e.startsSession()
	}
	return e.usesCookieOfWorker() && !other.usesCookieOfWorker()
}

func (e *selection) usesCookieOfWorker() bool {
	return e.node != nil && sessionNamesOf(e.node.Record()).cookie == e.policy.Cookie
}

// policyOf returns the policy with the names under which n starts sessions. It requires chooseAmongNames.
func (e *selection) policyOf(n *Node) *Policy {
	names := sessionNamesOf(n.Record())
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		for j := range p.names {
			if u := &p.names[j]; u.sessionNames == names && e.filter.admits(p) {
				return u.policy(e.basePolicy)
			}
		}
	}
	return e.policy
}
