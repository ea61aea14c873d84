package route

import (
	"strings"

	"github.com/quorate/quorate/fsm"
)

// This file chooses one of the session IDs of a request, and finds its worker.

// sessionRoute holds what the table knows about a session's route.
type sessionRoute struct {
	node        *Node       // the session's worker, or nil if it is not registered
	nodeContext *candidate  // the session worker's candidate for the request's context; see candidateOf
	own         *candidate  // the session worker's candidate, if it can accept the request
	lastResort  *candidate  // the session worker's candidate, if it is eligible but unreachable
	kind        sessionKind // set by classifySession
	isMember    bool        // the route belongs to a node of this balancer
	known       bool        // isMember is true, or the route has a domain tombstone
	route       string      // the route that was resolved
	ranked      string      // the ranked list of routes, if the route as a whole is unknown
	domain      string      // the route's domain, or ""
}

// wantedRoute returns the route of the worker that the session requests.
func (e *selection) wantedRoute() string {
	if e.route != "" {
		return e.route
	}
	return e.session.route
}

// setBalancer sets the balancer of e, which must have none yet, and reads the session ID using that
// balancer's cookie and path parameter names.
func (e *selection) setBalancer(f *Request, b *Balancer) {
	e.balancer, e.policy = b, b.Policy()
	e.readSession(f)
}

// readSession reads the request's next session ID and looks up its route.
func (e *selection) readSession(f *Request) {
	e.session.next(f, e.policy)
	if !e.policy.Sticky {
		e.session.route = ""
	} else if e.session.id != "" {
		e.lookUpSession()
	}
}

// usePolicy switches to p, and reads the request's first session ID with its names.
func (e *selection) usePolicy(f *Request, p *Policy) {
	if p != e.policy {
		e.policy = p
		e.session = session{}
		e.sessionRoute = sessionRoute{}
		e.readSession(f)
	}
}

// chooseSession finds the request's session of the application, and the policy that applies to it.
func (e *selection) chooseSession(f *Request) {
	if e.table.hasApplications || e.policy.OwnCookie != "" {
		e.useApplicationPolicy(f)
	}
	if e.table.customNameCount > 0 {
		e.chooseAmongNames(f)
	} else {
		e.chooseID(f)
	}
}

// chooseID chooses among the session IDs with the names of e.policy. It takes the first of the highest kind.
func (e *selection) chooseID(f *Request) {
	e.classifySession(f)
	if e.kind == sessionForeign || e.policy.OwnCookie != "" {
		e.skipIgnoredSessions(f)
	}
	if e.kind != sessionSticky && e.session.id != "" && e.policy.Sticky {
		e.tryLaterSessions(f)
	}
}

// skipIgnoredSessions advances past the sessions of other applications, and past expired ones. No later
// step sees them, so a request that has no other is treated like one without a session.
func (e *selection) skipIgnoredSessions(f *Request) {
	for {
		switch {
		case e.kind == sessionForeign:
			e.session.skippedRoute = e.wantedRoute()
		case e.isExpiredSession(f):
			e.session.skippedExpired = true
		default:
			return
		}
		e.session.discard()
		e.sessionRoute = sessionRoute{}
		e.readSession(f)
		e.classifySession(f)
	}
}

// tryLaterSessions switches to a later ID of a higher kind, unless its worker is in another balancer.
func (e *selection) tryLaterSessions(f *Request) {
	x := *e
	for e.kind != sessionSticky && x.session.next(f, x.policy) {
		x.sessionRoute = sessionRoute{}
		x.lookUpSession()
		x.classifySession(f)
		isBetter := x.known && x.kind > e.kind && x.kind != sessionForeign
		if isBetter && !x.isExpiredSession(f) {
			*e = x
		}
	}
}

// A sessionKind is what a session ID means for the request's application. Of several IDs, the one with
// the highest kind counts.
type sessionKind uint8

const (
	sessionUnknown    sessionKind = iota // there is no ID, or it has no route that this balancer knows
	sessionForeign                       // the worker lacks the application, so the ID belongs to another one
	sessionRemoved                       // the worker was removed, and may have had the application
	sessionUndeployed                    // the worker had the application until recently, as during a shutdown
	sessionBlocked                       // the worker has the application, but cannot accept the request
	sessionSticky                        // the worker can accept the request
)

// classifySession finds the candidate and the kind of the current session ID, whose route has been looked up.
func (e *selection) classifySession(f *Request) {
	if e.session.route == "" {
		return
	}
	e.nodeContext = e.candidateOf(e.node)
	e.findOwn()
	switch {
	case e.own != nil:
		e.kind = sessionSticky
	case e.nodeContext != nil || (e.node != nil && e.hasNonEnabledContext(e.node)):
		e.kind = sessionBlocked
	case e.recentlyHadApplication(f.host):
		e.kind = sessionUndeployed
	case e.belongsToOtherApplication():
		e.kind = sessionForeign
	case e.known:
		e.kind = sessionRemoved
	}
}

// belongsToOtherApplication reports whether the session's worker, which has not had the application in
// this balancer recently, is known to run or to have run only other applications.
func (e *selection) belongsToOtherApplication() bool {
	if e.node != nil {
		return true
	}
	route := e.wantedRoute()
	if !e.known && e.ranked != "" && !e.table.isRegistered(route) {
		route, _ = e.nextRanked(e.ranked)
	}
	if w, ok := e.table.nodes.get(route); ok && w.balancer != nil {
		// The affinity cookie has an entry for each balancer that rules publish on the host.
		return e.session.fromAffinity || !e.servesSameURL(w)
	}
	return e.known && len(e.table.state.DeparturesOf(fsm.JVMRoute(route))) > 0
}

// servesSameURL reports whether w, a worker of another balancer, has the request's context path and host.
// Its session is then moving between balancers, for example after a change of the rules.
func (e *selection) servesSameURL(w *worker) bool {
	path := e.hostGroups[0].anyContext().Path
	anyBalancer := e.filter
	anyBalancer.balancer = ""
	for i := range w.entries {
		if x := &w.entries[i]; x.id.path == path && anyBalancer.admits(&hostGroup{balancer: w.balancer, aliases: x.aliases}) {
			return true
		}
	}
	return false
}

// startsSession reports whether the request has no session of the application.
func (e *selection) startsSession() bool { return e.session.id == "" }

// isRegistered reports whether any balancer has a worker with route r.
func (t *Table) isRegistered(r string) bool {
	w, ok := t.nodes.get(r)
	return ok && w.balancer != nil
}

// hasNonEnabledContext reports whether n has the request's context in a status other than enabled.
func (e *selection) hasNonEnabledContext(n *Node) bool {
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		if at, _ := searchKey(p.notEnabled, n.Number<<keyShift); e.filter.admits(p) && at < len(p.notEnabled) && p.notEnabled[at].node == n {
			return true
		}
	}
	return false
}

// lookUpSession resolves the session's route to a node of this balancer or to the domain of a
// removed node. If no worker has the whole route as its name, the route is treated as a ranked
// list, such as "w1.w2".
func (e *selection) lookUpSession() {
	s := &e.session
	if s.cookie && s.base != "" {
		// In the standard cookie, a value with a dot is always a session ID and its route.
		mayBeRouteList := s.route == "" || e.policy.Cookie != standardCookie
		if mayBeRouteList && e.isRouteList(s.id) {
			s.base = ""
			s.route = s.id
			s.isOnlyRoute = true
		}
	}
	if s.route == "" {
		return
	}
	isKnown := e.lookUpRoute(s.route)
	if isKnown || e.policy.Delimiter == "" || s.fromAffinity {
		return
	}
	e.ranked = s.route
	for r, rest := e.nextRanked(e.ranked); r != "" || rest != ""; r, rest = e.nextRanked(rest) {
		if !e.known {
			e.lookUpRoute(r)
		} else if e.balancerMember(r) != nil {
			e.isMember = true
		}
	}
}

// isRouteList reports whether the value of a session cookie is a known route, or a ranked list that
// starts with one. WildFly's affinity-cookie setting produces such values.
func (e *selection) isRouteList(value string) bool {
	isKnown := func(r string) bool {
		_, remembered := e.table.tombstoneDomain(r)
		return remembered || e.balancerMember(r) != nil
	}
	first, rest := e.nextRanked(value)
	if isKnown(value) {
		return true
	}
	isRanked := rest != "" && e.policy.Delimiter != ""
	return isRanked && isKnown(first)
}

// nextRanked splits the first route off a ranked list.
func (e *selection) nextRanked(list string) (route, rest string) {
	route, rest, _ = strings.Cut(list, e.policy.Delimiter)
	return route, rest
}

// balancerMember returns the node with route r if it belongs to this balancer, or else nil.
func (e *selection) balancerMember(r string) *Node {
	if w, ok := e.table.nodes.get(r); ok && w.balancer == e.balancer {
		return w.node
	}
	return nil
}

// lookUpRoute resolves one route into e and reports whether the route is known.
func (e *selection) lookUpRoute(r string) bool {
	w, ok := e.table.nodes.get(r)
	if ok && w.balancer == e.balancer {
		e.node = w.node
		e.known = true
		e.isMember = true
		e.route = r
		return true
	}
	if d, ok := e.table.tombstoneDomain(r); ok {
		e.known = true
		e.domain = d
		e.route = r
		return true
	}
	return false
}

// findOwn checks whether the session's worker can accept the request, and if so sets e.own. If the
// only obstacle is that the worker has lost its sessions because it fails a check, it sets e.lastResort
// instead. For a ranked session ID, e.own is the first listed worker that can accept the request.
func (e *selection) findOwn() {
	if e.node != nil {
		c := e.nodeContext
		switch class := e.node.class(); {
		case c == nil || class >= classOut || e.isExcluded(c):
		case class <= classStandby && !e.failsCheck(c), e.keepsSessions(c):
			e.own = c
			return
		default:
			e.lastResort = c // used only if no reachable worker is available
		}
	}
	for r, rest := e.nextRanked(e.ranked); r != "" || rest != ""; r, rest = e.nextRanked(rest) {
		n := e.balancerMember(r)
		if n == nil {
			continue
		}
		c := e.candidateOf(n)
		if c == nil || n.class() >= classOut || e.isExcluded(c) {
			continue
		}
		if e.keepsSessions(c) {
			e.node = n
			e.route = r
			e.own = c
			return
		}
	}
}

func (t *Table) tombstoneDomain(r string) (domain string, ok bool) {
	if t.isRegistered(r) {
		return "", false // the worker is still registered, in another balancer, so no tombstone applies
	}
	return t.state.Remembered(fsm.JVMRoute(r))
}
