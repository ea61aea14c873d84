package route

import (
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Decision says which worker gets a request, or how the replica answers it.
type Decision struct {
	Node     *Node     // nil: the replica answers
	Context  *Context  // set with Node
	Balancer *Balancer // nil if none was chosen
	Policy   *Policy   // settings of Balancer at this moment; set with Balancer
	Path     string    // path of the longest context, "" if there is none

	Why        Reason       // None if there is a Node
	Status     int          // of the replica's answer
	RetryAfter int          // seconds; 0: no such header
	Location   string       // of a redirect
	OnHold     *fsm.AppHold // set with the reason OnHold
	rule       *rule        // it refuses or redirects the request; nil: none does
	// Wait is how long the replica may wait for a usable node before it answers: the balancer's
	// WaitWorker.
	Wait time.Duration

	Session string // the session's id without its route, "" if there is none
	Wanted  string // the session's route, "" if there is none
	Sticky  bool   // Node is the session's own worker
	Changed bool   // the session moves to Node
	Strip   bool   // the session id must not be sent: see StripSession

	turn  turn   // set after an election
	table *Table // set with Node
}

// Begin counts the request: for the election, and as in flight at node and context until End.
// Decide counts nothing.
//
// Call Begin, then look whether the table is still the newest one. If not, call End and decide
// again. So a drain sees each request that an older table sent to the worker.
func (d *Decision) Begin() {
	d.Node.inFlight.Add(1)
	d.Context.inFlight.Add(1)
	d.Node.elected.Add(1)
	d.turn.take()
}

// End is called when the exchange is over, or before the request goes to another node.
func (d *Decision) End() {
	d.Context.inFlight.Add(-1)
	d.Node.inFlight.Add(-1)
}

// Decide chooses the worker of a request, in this order:
//
//  1. rules may refuse or redirect the request, or choose the balancer: see Match
//  2. the longest context that matches the path; operators may have closed it on all workers
//  3. the balancer that has the session's worker, else that of the worker that registered first
//  4. the session's own worker, if it can take the request
//  5. without a session: the worker that the client's connection prefers
//  6. an election, see elect.go
//
// It changes nothing but scratch memory in f, and allocates nothing once that has grown.
func Decide(t *Table, f *Facts) (d Decision) {
	d.decide(t, f, nil)
	return d
}

// Decide does the same as the function Decide, but writes into d: to copy the result takes a
// fifteenth of the time of a decision.
func (d *Decision) Decide(t *Table, f *Facts) {
	*d = Decision{}
	d.decide(t, f, nil)
}

// decide is Decide. It tells tr each step; nil costs nothing.
func (d *Decision) decide(t *Table, f *Facts, tr *trace) {
	var m *Matched // nil: there are no rules
	if len(t.rules) > 0 {
		f, m = t.rulesFor(f)
	}
	e := election{table: t, tried: f.tried}
	if len(t.balancers) == 1 {
		e.enter(f, t.balancers[0]) // now, so that session and contexts are fetched from memory at the same time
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
	if hold != nil && (!ok || e.session.id == "") { // workers may serve other hosts as before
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

// agrees says whether the path gets the same rules and context with and without its empty segments.
// Tomcat and Undertow read such a path in different ways.
func (t *Table) agrees(f *Facts, m *Matched, g *group) bool {
	if m != nil && m.unclear {
		return false
	}
	return t.find(&search{}, f.host, f.Path.Collapsed, m.balancer()) == g
}

// rulesFor returns what the rules say of a request, and its facts with the path that the worker gets. It looks itself
// if Match was not called.
func (t *Table) rulesFor(f *Facts) (*Facts, *Matched) {
	if f.matched != nil {
		return f, f.matched
	}
	own := *f
	t.Match(&own, new(Matched))
	return &own, own.matched
}

// chooseBalancer chooses a balancer that has a context that can take the request: the first one,
// in order of creation, whose worker is the session's own and can take the request; else the first that
// has the session's worker; else that of the worker that registered first. It fills in e, and returns
// false if no context can take the request.
func (t *Table) chooseBalancer(e *election, f *Facts, g *group) bool {
	b := g.parts[0].balancer
	if b != g.parts[len(g.parts)-1].balancer {
		return t.chooseAmong(e, f, g)
	}
	if e.balancer != b {
		if e.balancer != nil { // a balancer that is gone, but still has contexts here
			*e = election{table: t, tried: e.tried, where: e.where}
		}
		e.enter(f, b)
	}
	e.parts = g.parts
	e.identify(f)
	return e.mine != nil || e.anyEligible()
}

// chooseAmong is chooseBalancer for more than one balancer.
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
			e.session = x.session // for the answer, if no context can take the request
		}
	}
	return ok
}

// enter reads the session with the names that b uses. It is for an election without a balancer.
func (e *election) enter(f *Facts, b *Balancer) {
	e.balancer, e.policy = b, b.Policy()
	e.readSession(f)
}

// readSession reads the next session id of the request and looks up its route.
func (e *election) readSession(f *Facts) {
	e.session.next(f, e.policy)
	if !e.policy.Sticky {
		e.session.route = ""
	}
	if e.session.route != "" {
		e.lookUp()
	}
}

// identify chooses among several session ids of a request: the first one whose worker can take the
// request, else the first one that names a worker with this context, else one that names a worker that
// was removed, else any other known one, else the first.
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

// How well a session id fits this context.
const (
	ownNobody  = iota // names no known worker
	ownElse           // names a worker without this context: the id is of another application
	ownRemoved        // names a removed worker
	ownContext        // names a worker that has this context, whatever its status
	ownReady          // names a worker that can take the request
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

// stops says whether a node has the context, but does not serve it.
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

// firstEligible returns the lowest key of the contexts that can take the request.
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

// eligible says whether a context can take the request: an enabled one takes all, a disabled one
// takes requests with a session, a lingering one takes those of its own worker. pass knows about
// domains.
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

// lookUp finds what the table knows of the session's route: a node of this balancer, or the domain
// of a removed node. If the whole route is unknown, it is read as a ranked list of routes.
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

// nextRanked cuts the first route off a ranked list.
func (e *election) nextRanked(list string) (route, rest string) {
	route, rest, _ = strings.Cut(list, e.policy.Delimiter)
	return route, rest
}

// member returns the node of a route if it belongs to this balancer.
func (e *election) member(r string) *Node {
	if w, ok := e.table.nodes.get(r); ok && w.balancer == e.balancer {
		return w.node
	}
	return nil
}

// meet looks up one route, and returns false if the table knows nothing of it.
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

// findOwn sets own, or last if this replica cannot reach the session's own worker. If the session names
// several workers, it is the first that can take the request.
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
			e.last = c // only if there is nothing better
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

// of returns the context of a node with the mildest status that serves its own sessions.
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
		return "", false // a node of another balancer
	}
	return t.state.Remembered(fsm.JVMRoute(r))
}
