package route

import (
	"cmp"
	"net/http"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/internal/base/zones"
	"github.com/quorate/quorate/proxy/internal/outlier"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// A Decision specifies the worker that receives a request, or the response that the replica
// generates instead.
type Decision struct {
	Node     *Node     // nil if the replica generates the response
	Context  *Context  // set if Node is set
	Balancer *Balancer // the chosen balancer, or nil if none was chosen
	Policy   *Policy   // the balancer's settings at the time of the decision; set if Balancer is set
	Path     string    // path of the longest matching context, or ""

	flow      *zones.Flow // counts the request if isDemand is set; nil if the application has had no recent demand
	isDemand  bool        // the request counts towards the demand in this replica's zone
	receiving bool        // group has been told of the response headers

	Why        Reason       // why the replica generates the response; None if Node is set
	Status     int          // status code of the generated response
	RetryAfter int          // Retry-After in seconds, or 0 to omit the header
	Location   string       // target of a redirect
	OnHold     *fsm.AppHold // the application's drain or hold, if Why is the reason OnHold
	rule       *rules.Rule  // the rule that rejects or redirects the request, if any
	// Wait is how long the replica can wait for an available worker before it responds with an
	// error. It is the balancer's WaitWorker.
	Wait time.Duration

	Session string // the session ID without its route, or ""
	Wanted  string // the session's route, or ""
	Sticky  bool   // Node is the worker that owns the session
	Changed bool   // the session fails over to Node
	Strip   bool   // the session ID must not be forwarded; see StripSession

	// newSession is set for the first attempt of a complete request without a session of its own. The
	// client cannot make the outcome of such a request depend on the worker, so it can eject an outlier.
	newSession bool
	hasSession bool
	recorded   bool           // RecordOutcome has been called
	disabled   bool           // the context accepts only existing sessions
	byRoute    bool           // the route in the session ID selected Node
	assignment assignment     // in a rollout
	inRoll     assignment     // in a rolling deployment, which can run beside a rollout
	group      *outlier.Group // the side of an outlier's experiment that the request is on, or nil

	cursorUpdate cursorUpdate // the cursor change that Begin commits, if round-robin selected Node
	outlierTurn  cursorUpdate // a second cursor change; see divertFromOutlier
	table        *Table       // the table that made this decision; set if Node is set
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
	d.cursorUpdate.commit()
	d.outlierTurn.commit()
	if d.group != nil {
		d.group.Start()
	}
	if d.assignment.trial != nil {
		d.assignment.begin(d.Node, d.crossesZones())
	}
	if d.inRoll.trial != nil {
		d.inRoll.begin(d.Node, d.crossesZones())
	}
}

// End reverses the in-flight counts of Begin. Call it when the exchange is complete, or before
// retrying the request on another node.
func (d *Decision) End() {
	d.Context.inFlight.Add(-1)
	d.Node.inFlight.Add(-1)
	if !d.recorded {
		d.RecordOutcome(outcome.Unknown)
	}
}

// SessionCookie returns the name of the session cookie at the time of the decision, even if the
// worker has been removed since. d.Node must be set.
func (d *Decision) SessionCookie() string {
	if planted.NilBalancer.On() {
		return d.Node.SessionCookie()
	}
	return d.Policy.Cookie
}

// Decide selects the worker for a request, in these steps:
//
//  1. Rules can reject or redirect the request, or restrict it to one balancer; see Table.Match.
//  2. The longest context that matches the path is chosen, unless it is held on all workers.
//  3. The balancer is that of the session's worker, or else the default; see balancer_choice.go.
//  4. The session's worker is selected if it can accept the request.
//  5. For a request without a session, Request.Prefer is selected if it can accept the request.
//  6. Otherwise a balancing method selects among the eligible workers; see selection.go. A rollout
//     first restricts them to one version; see rollout.go. One zone is preferred; see locality.go.
//
// Decide modifies only scratch memory in f, and does not allocate once that memory has grown.
func Decide(t *Table, f *Request) (d Decision) {
	d.decide(t, f, nil)
	return d
}

// Decide is like the function [Decide], but writes the result into d. This avoids a copy that takes
// about 7% of the time of a decision.
func (d *Decision) Decide(t *Table, f *Request) {
	*d = Decision{}
	d.decide(t, f, nil)
}

// decide implements Decide. It records each step in tr unless tr is nil.
func (d *Decision) decide(t *Table, f *Request, tr *trace) {
	var m *rules.Matched // the matching rules; nil if the table has no rules
	if len(t.rules.List) > 0 {
		f, m = t.rulesFor(f)
	}
	e := selection{table: t, tried: f.tried}
	if len(t.balancers) == 1 {
		// Read the session before looking up the context, so that the CPU can overlap the memory
		// loads of both lookups.
		e.setBalancer(f, t.balancers[0])
	}
	g := t.findGroup(&e.filter, f.host, f.Path.Match, m.RequiredBalancer())
	if f.Path.Collapsed != "" && !t.isUnambiguous(f, m, g) {
		d.respondLocally(EmptySegment, http.StatusBadRequest)
		return
	}
	if m != nil {
		if tr != nil {
			for _, line := range t.rules.Explain(*tr.request.forRules(), f.Path.inner(), m) {
				tr.add("rule", "%s", line)
			}
		}
		if d.byRules(f, m) || d.byFiles(m) {
			return
		}
	}
	if tr != nil {
		tr.addContexts(t, f, &e.filter, g.flattened())
	}
	if g != nil && g.index != nil {
		g = t.narrowToHost(g, &e.filter, f)
	}
	hold, closed := t.appHoldFor(f, &e.filter, g)
	if closed {
		d.respondOnHold(hold, tr)
		return
	}
	if !t.expected.isEmpty() {
		if a := t.missingApp(f, g, m.RequiredBalancer()); a != nil {
			d.respondMissing(a, tr)
			return
		}
	}
	if g == nil {
		d.respondLocally(NoContext, cmp.Or(t.settings.NoContextStatus, http.StatusNotFound))
		return
	}
	d.Path = g.path

	ok := t.chooseBalancer(&e, f, g)
	d.Session, d.Wanted = e.session.base, e.session.route
	// The application is drained or held. Reject new sessions here, because a drain for one host
	// name does not disable the contexts, which other host names still use.
	if hold != nil && (!ok || e.session.id == "") {
		d.respondOnHold(hold, tr)
		return
	}
	if !ok {
		if tr != nil && e.reservedBy != nil {
			tr.add("balancer", "only %s can serve %s, and %s reserves it for other clients", e.reservedBy.BalancerName, g.path, e.reservedBy.Name())
		} else if tr != nil {
			tr.addUnavailable(g, &e)
		}
		d.respondLocally(Unavailable, cmp.Or(t.settings.UnavailableStatus, http.StatusServiceUnavailable))
		d.RetryAfter = 1
		return
	}
	d.Balancer, d.Policy = e.balancer, e.policy
	best := e.own
	d.Wanted = e.wantedRoute()
	if best == nil && e.node != nil {
		e.domain = e.node.domain()
	}
	if tr != nil {
		tr.addSession(&e)
		tr.addSessionWorker(&e, g.path)
	}
	if best == nil && f.Prefer != nil {
		best = e.preferredCandidate(f.Prefer)
	}
	if t.trials.byPath != nil {
		e.own = best
		d.assignVersion(&e, f, g.path, tr)
	}
	if best == nil {
		if e.session.isOnlyRoute {
			e.clientHash = f.clientHash()
		}
		// For slow start and outlier detection, a foreign session is a new session. It is still placed
		// deterministically, because the application may once have been deployed on its worker.
		e.foreign = t.hasApplications && e.belongsElsewhere(g.path)
		if t.zones.byName != nil {
			d.preferZone(&e, g.path)
		}
		preferred := e.zone
		best, d.Why = e.failOver(g.path)
		if t.hasApplications {
			best = e.refine(best)
		}
		best = e.skipFull(best, f)
		if d.assignment.trial != nil {
			best = d.divertFromFullVersion(&e, best, f)
		}
		d.newSession = (e.session.id == "" || e.foreign) && len(f.tried) == 0 && !f.PartialBody
		if t.hasApplications && best != nil && best != e.lastResort {
			best = d.divertFromOutlier(&e, best, f, tr)
		}
		if tr != nil {
			if t.zones.byName != nil {
				tr.addZone(&e, g.path, preferred, d.flow, best)
			}
			tr.addSelection(&e, best, d.Why)
		}
	}
	if best == nil {
		d.respondLocally(d.Why, http.StatusServiceUnavailable)
		if e.searched {
			d.Wait = e.policy.WaitWorker
		}
		return
	}
	d.Node, d.Context, d.Sticky, d.cursorUpdate = best.node, best.context, best.node == e.node, e.cursorUpdate
	d.table, d.disabled, d.byRoute = t, best.status != enabled, d.Sticky && !e.session.fromAffinity
	d.hasSession = e.session.id != "" && !e.foreign || d.Node == f.Prefer
	d.Changed = d.Wanted != "" && !d.Sticky && d.Node.Route != d.Wanted
	d.Strip = e.policy.Remove && e.known && d.Changed && (e.domain == "" || d.Node.domain() != e.domain)
	if t.trials.byPath != nil {
		d.joinRoll(&e, f)
	}
}

func (d *Decision) respondLocally(why Reason, status int) { d.Why, d.Status = why, status }

// candidateOf returns the candidate of n for the request's context, or nil if n has none that is
// not stopped. If several virtual hosts have the context, the least restricted candidate is
// returned.
func (e *selection) candidateOf(n *Node) (best *candidate) {
	if n == nil {
		return nil
	}
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		if !e.filter.admits(p) {
			continue
		}
		if at := p.enabledIndexOf(n); at >= 0 {
			return &p.enabled[at]
		}
		at, _ := searchKey(p.notEnabled, n.Number<<keyShift)
		for ; at < len(p.notEnabled) && p.notEnabled[at].node == n; at++ {
			c := &p.notEnabled[at]
			if c.status != stopped && (best == nil || c.status < best.status) {
				best = c
			}
		}
	}
	return best
}

// Cause returns a description of d.Why. If a rule caused the response, the text identifies the rule
// by its configuration key, such as shared.rules[2].
func (d *Decision) Cause() string { return reason.Describe(reason.Reason(d.Why), d.Rule()) }

// Rule returns the key of the rule that decided, such as shared.rules[2], or "" if no rule did.
func (d *Decision) Rule() string {
	if d.rule == nil {
		return ""
	}
	return d.rule.Name()
}

// preferredCandidate returns the context of the preferred worker n. It returns nil if the request
// has a session route or n cannot accept the request.
func (e *selection) preferredCandidate(n *Node) *candidate {
	if e.session.route != "" || n.class() > classStandby {
		return nil
	}
	c := e.candidateOf(n)
	if c == nil || c.status != enabled || e.isExcluded(c) || e.failsCheck(c) {
		return nil
	}
	return c
}
