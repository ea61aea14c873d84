package route

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A Decision specifies the worker that receives a request, or the response that the replica
// generates instead.
type Decision struct {
	Node     *Node     // nil if the replica generates the response
	Context  *Context  // set if Node is set
	Balancer *Balancer // nil if none was chosen
	Policy   *Policy   // the balancer's settings at the time of the decision; set if Balancer is set
	Path     string    // path of the longest matching context, or ""

	Why        Reason       // None if Node is set
	Status     int          // status code of the generated response
	RetryAfter int          // Retry-After in seconds, or 0 to omit the header
	Location   string       // target of a redirect
	OnHold     *fsm.AppHold // set if Why is OnHold
	rule       *rule        // the rule that rejects or redirects the request, if any
	// Wait is how long the replica can wait for an available worker before it responds with an
	// error. It is the balancer's WaitWorker.
	Wait time.Duration

	Session string // the session ID without its route, or ""
	Wanted  string // the session's route, or ""
	Sticky  bool   // Node is the worker that owns the session
	Changed bool   // the session fails over to Node
	Strip   bool   // the session ID must not be forwarded; see StripSession

	turn  turn   // set if round-robin selected Node
	table *Table // set if Node is set
}

// Begin advances the round-robin cursor, and counts the request as in flight for the node and the
// context until End is called. Decide itself updates no counters.
//
// After Begin, check that the table is still current; if it is not, call End and decide again. This
// guarantees that a drain sees every request that an older table sent to the worker.
func (d *Decision) Begin() {
	d.Node.inFlight.Add(1)
	d.Context.inFlight.Add(1)
	d.Node.elected.Add(1)
	d.turn.take()
}

// End reverses the in-flight counts of Begin. Call it when the exchange is complete, or before
// retrying the request on another node.
func (d *Decision) End() {
	d.Context.inFlight.Add(-1)
	d.Node.inFlight.Add(-1)
}

// Decide selects the worker for a request, in these steps:
//
//  1. Rules can reject or redirect the request, or restrict it to one balancer; see Table.Match.
//  2. The longest context that matches the path is chosen, unless it is held on all workers.
//  3. The balancer is that of the session's worker, or else of the earliest registered worker.
//  4. The session's worker is selected if it can accept the request.
//  5. For a request without a session, Request.Prefer is selected if it can accept the request.
//  6. Otherwise a balancing method selects among the eligible workers; see selection.go.
//
// Decide modifies only scratch memory in f, and does not allocate once that memory has grown.
func Decide(t *Table, f *Facts) (d Decision) {
	d.decide(t, f, nil)
	return d
}

// Decide is like the function [Decide], but writes the result into d. This avoids a copy that takes
// about 7% of the time of a decision.
func (d *Decision) Decide(t *Table, f *Facts) {
	*d = Decision{}
	d.decide(t, f, nil)
}

// decide implements Decide. It records each step in tr unless tr is nil.
func (d *Decision) decide(t *Table, f *Facts, tr *trace) {
	var m *Matched // nil if there are no rules
	if len(t.rules) > 0 {
		f, m = t.rulesFor(f)
	}
	e := election{table: t, tried: f.tried}
	if len(t.balancers) == 1 {
		e.enter(f, t.balancers[0]) // early, so that the memory loads for the session and the contexts overlap
	}
	g := t.find(&e.where, f.host, f.Path.Match, m.balancer())
	if f.Path.Collapsed != "" && !t.agrees(f, m, g) {
		d.refuse(EmptySegment, http.StatusBadRequest)
		return
	}
	if m != nil {
		if tr != nil {
			tr.rules(m)
		}
		if d.byRules(f, m) {
			return
		}
	}
	if tr != nil {
		tr.contexts(t, f, &e.where, g.flat())
	}
	if g != nil && g.index != nil {
		g = t.narrow(g, &e.where, f)
	}
	hold, closed := t.held(f, &e.where, g)
	if closed {
		d.onHold(hold, tr)
		return
	}
	if g == nil {
		d.refuse(NoContext, orElse(t.settings.NoContextStatus, http.StatusNotFound))
		return
	}
	d.Path = g.path

	ok := t.chooseBalancer(&e, f, g)
	d.Session, d.Wanted = e.session.base, e.session.route
	if hold != nil && (!ok || e.session.id == "") { // a host-specific drain leaves the contexts enabled for other hosts
		d.onHold(hold, tr)
		return
	}
	if !ok {
		if tr != nil {
			tr.unavailable(g, &e)
		}
		d.refuse(Unavailable, orElse(t.settings.UnavailableStatus, http.StatusServiceUnavailable))
		d.RetryAfter = 1
		return
	}
	d.Balancer, d.Policy = e.balancer, e.policy
	best := e.own
	d.Wanted = e.wants()
	if best == nil && e.node != nil {
		e.domain = e.node.domain()
	}
	if tr != nil {
		tr.session(&e)
		tr.own(&e)
	}
	if best == nil && f.Prefer != nil {
		best = e.preferred(f.Prefer)
	}
	if best == nil {
		if e.session.own {
			e.user = f.userHash()
		}
		best, d.Why = e.failOver()
		best = e.skipFull(best, f.MaxConnections)
		if tr != nil {
			tr.chosen(&e, best, d.Why)
		}
	}
	if best == nil {
		d.refuse(d.Why, http.StatusServiceUnavailable)
		if e.elected {
			d.Wait = e.policy.WaitWorker
		}
		return
	}
	d.Node, d.Context, d.Sticky, d.turn = best.node, best.context, best.node == e.node, e.turn
	d.table = t
	d.Changed = d.Wanted != "" && !d.Sticky && d.Node.Route != d.Wanted
	d.Strip = e.policy.Remove && e.known && d.Changed && (e.domain == "" || d.Node.domain() != e.domain)
}

func (d *Decision) refuse(why Reason, status int) { d.Why, d.Status = why, status }

func orElse(status, fallback int) int {
	if status == 0 {
		return fallback
	}
	return status
}

// isUnambiguous reports whether the path matches the same rules and context with and without its
// empty segments. Tomcat and Undertow interpret such paths differently.
func (t *Table) agrees(f *Facts, m *Matched, g *group) bool {
	if m != nil && m.unclear {
		return false
	}
	return t.find(&search{}, f.host, f.Path.Collapsed, m.balancer()) == g
}

// rulesFor returns the request with the path that the worker will receive, and the rules that match
// it. If Match has not been called, rulesFor calls it on a copy of f.
func (t *Table) rulesFor(f *Facts) (*Facts, *Matched) {
	if f.matched != nil {
		return f, f.matched
	}
	own := *f
	t.Match(&own, new(Matched))
	return &own, own.matched
}

// chooseBalancer chooses among the balancers with a context that can accept the request. In order
// of preference, it takes the first (by creation) in which the session's worker can accept the
// request, the first that contains the session's worker, or the one with the earliest registered
// worker. It fills in e and reports whether it found a balancer.
func (t *Table) chooseBalancer(e *election, f *Facts, g *group) bool {
	b := g.parts[0].balancer
	if b != g.parts[len(g.parts)-1].balancer {
		return t.chooseAmong(e, f, g)
	}
	if e.balancer != b {
		if e.balancer != nil { // the group still belongs to a balancer that was deleted
			*e = election{table: t, tried: e.tried, where: e.where}
		}
		e.enter(f, b)
	}
	e.parts = g.parts
	e.identify(f)
	return e.mine != nil || e.anyEligible()
}

// chooseAmongBalancers implements chooseBalancer for a group with several balancers.
func (t *Table) chooseAmong(e *election, f *Facts, g *group) (ok bool) {
	first, named := int64(0), false
	for rest := g.parts; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].balancer == rest[0].balancer {
			n++
		}
		x := election{table: t, tried: e.tried, where: e.where, parts: rest[:n]}
		x.enter(f, rest[0].balancer)
		x.identify(f)
		rest = rest[n:]
		switch key, eligible := x.firstEligible(); {
		case eligible && x.own != nil:
			*e = x
			return true
		case eligible && !named && (x.named || !ok || key < first):
			*e, ok, first, named = x, true, key, x.named
		case !ok && e.session.id == "":
			e.session = x.session // reported in the Decision if no context can accept the request
		}
	}
	return ok
}

// setBalancer sets the balancer of e, which must have none yet, and reads the session ID using that
// balancer's cookie and path parameter names.
func (e *election) enter(f *Facts, b *Balancer) {
	e.balancer, e.policy = b, b.Policy()
	e.readSession(f)
}

// readSession reads the request's next session ID and looks up its route.
func (e *election) readSession(f *Facts) {
	e.session.next(f, e.policy)
	if !e.policy.Sticky {
		e.session.route = ""
	}
	if e.session.route != "" {
		e.lookUp()
	}
}

// chooseSession chooses among the session IDs of a request. It takes the first ID with the best of
// the match levels below.
func (e *election) identify(f *Facts) {
	if e.node != nil {
		e.mine = e.of(e.node)
	}
	for e.session.own && e.isForeignEntry() {
		e.session, e.claim = session{ownSeen: e.session.ownSeen}, claim{}
		e.readSession(f)
		e.mine = e.of(e.node)
	}
	if e.findOwn(); e.own == nil && e.session.id != "" && e.policy.Sticky {
		e.lookFurther(f)
	}
}

func (e *election) lookFurther(f *Facts) {
	best, x := e.standing(), *e
	for best != ownReady && x.session.next(f, x.policy) {
		x.claim = claim{}
		if x.session.route != "" {
			x.lookUp()
		}
		x.mine = x.of(x.node)
		x.findOwn()
		if s := x.standing(); s > best && !(x.session.own && x.isForeignEntry()) {
			*e, best = x, s
		}
	}
}

// How well a session ID matches the request's context, from worst to best.
const (
	ownNobody  = iota // the worker is unknown
	ownElse           // the worker lacks this context, so the ID belongs to another application
	ownRemoved        // the worker was removed
	ownContext        // the worker has this context, in any status
	ownReady          // the worker can accept the request
)

func (e *election) standing() int {
	switch {
	case e.own != nil:
		return ownReady
	case e.mine != nil || e.node != nil && e.stops(e.node):
		return ownContext
	case e.node != nil:
		return ownElse
	case e.known:
		return ownRemoved
	}
	return ownNobody
}

// hasNonEnabledContext reports whether n has the context in a status other than enabled.
func (e *election) stops(n *Node) bool {
	for i := range e.parts {
		p := &e.parts[i]
		if at, _ := find(p.off, n.Number<<keyShift); e.where.admits(p) && at < len(p.off) && p.off[at].node == n {
			return true
		}
	}
	return false
}

func (e *election) anyEligible() bool {
	for i := range e.parts {
		p := &e.parts[i]
		if e.where.admits(p) && (len(p.on) > 0 || p.disabled > 0 && e.session.id != "") {
			return true
		}
	}
	_, ok := e.firstEligible()
	return ok
}

// firstEligible returns the lowest key among the contexts that can accept the request.
func (e *election) firstEligible() (key int64, ok bool) {
	for i := range e.parts {
		p := &e.parts[i]
		if !e.where.admits(p) {
			continue
		}
		for _, list := range p.lists() {
			for j := range list {
				if c := &list[j]; e.eligible(c) && (!ok || c.key < key) {
					key, ok = c.key, true
					break // the rest of the list has higher keys
				}
			}
		}
	}
	return key, ok
}

// isEligible reports whether the status of a context lets it accept the request. An enabled context
// accepts every request, a disabled one accepts requests with a session, and a lingering one
// accepts the sessions of its own worker. Domains are handled by passOf.
func (e *election) eligible(c *candidate) bool {
	switch c.status {
	case enabled:
		return true
	case disabled:
		return e.session.id != ""
	case lingering:
		return e.node == c.node
	}
	return false
}

// lookUpSession resolves the session's route to a node of this balancer or to the domain of a
// removed node. If the route as a whole is unknown, it is treated as a ranked list of routes.
func (e *election) lookUp() {
	if e.meet(e.session.route) || e.policy.Delimiter == "" || e.session.own {
		return
	}
	e.ranked = e.session.route
	for r, rest := e.nextRanked(e.ranked); r != "" || rest != ""; r, rest = e.nextRanked(rest) {
		if !e.known {
			e.meet(r)
		} else if e.member(r) != nil {
			e.named = true
		}
	}
}

// nextRanked splits the first route off a ranked list.
func (e *election) nextRanked(list string) (route, rest string) {
	route, rest, _ = strings.Cut(list, e.policy.Delimiter)
	return route, rest
}

// balancerMember returns the node with route r if it belongs to this balancer, or else nil.
func (e *election) member(r string) *Node {
	if w, ok := e.table.nodes.get(r); ok && w.balancer == e.balancer {
		return w.node
	}
	return nil
}

// lookUpRoute resolves one route into e and reports whether the route is known.
func (e *election) meet(r string) bool {
	w, ok := e.table.nodes.get(r)
	if ok && w.balancer == e.balancer {
		e.node, e.known, e.named, e.route = w.node, true, true, r
		return true
	}
	if d, ok := e.table.remembered(r); ok {
		e.known, e.domain, e.route = true, d, r
		return true
	}
	return false
}

// findOwn sets e.own if the session's worker can accept the request, or e.lastResort if it could
// but is unreachable from this replica. For a ranked session ID, e.own is the first listed worker
// that can accept the request.
func (e *election) findOwn() {
	if e.session.route == "" {
		return
	}
	if e.node != nil {
		c := e.mine
		switch class := e.node.class(); {
		case c == nil || class >= out || e.avoids(c):
		case class <= standby:
			e.own = c
			return
		default:
			e.last = c // used only if no reachable worker is available
		}
	}
	for r, rest := e.nextRanked(e.ranked); r != "" || rest != ""; r, rest = e.nextRanked(rest) {
		if n := e.member(r); n != nil {
			if c := e.of(n); c != nil && n.class() <= standby && !e.avoids(c) {
				e.node, e.route, e.own = n, r, c
				return
			}
		}
	}
}

// candidateOf returns the least restricted context of n that is not stopped, or nil.
func (e *election) of(n *Node) (best *candidate) {
	if n == nil {
		return nil
	}
	for i := range e.parts {
		p := &e.parts[i]
		if !e.where.admits(p) {
			continue
		}
		if at := p.of(n); at >= 0 {
			return &p.on[at]
		}
		at, _ := find(p.off, n.Number<<keyShift)
		for ; at < len(p.off) && p.off[at].node == n; at++ {
			c := &p.off[at]
			if c.status != stopped && (best == nil || c.status < best.status) {
				best = c
			}
		}
	}
	return best
}

func (t *Table) remembered(r string) (domain string, ok bool) {
	if w, there := t.nodes.get(r); there && w.balancer != nil {
		return "", false // the node belongs to another balancer
	}
	return t.state.Remembered(fsm.JVMRoute(r))
}
