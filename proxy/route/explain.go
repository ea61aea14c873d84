package route

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/textfmt"
)

// A Step is one line of an explanation: what was examined, and the result.
type Step struct {
	Step   string // rule, host, context, session, route, domain, choose
	Detail string
}

// An Explanation is a human-readable account of a decision, for `quorate why`.
type Explanation struct {
	Decision Decision
	Steps    []Step
	Outcome  string // "app-2, session moved from app-4"

	group *group // the group of the matching context, or nil
	where search // selects the host groups that apply to the request
}

// Explain makes the same decision as Decide and describes each step. It updates no counters.
func Explain(t *Table, f *Facts) Explanation {
	tr := &trace{}
	var d Decision
	d.decide(t, f, tr)
	return Explanation{Decision: d, Steps: tr.steps, Outcome: d.outcome(), group: tr.group, where: tr.where}
}

func (d *Decision) outcome() string {
	switch {
	case d.Why == Redirected:
		return fmt.Sprintf("%d to %s", d.Status, d.Location)
	case d.Node == nil:
		return fmt.Sprintf("%d, %s", d.Status, d.Cause())
	case d.Changed:
		return d.Node.Route + ", " + d.Failover()
	}
	return d.Node.Route
}

// Failover describes the failover of the request's session, or returns "" if there is none.
func (d *Decision) Failover() string {
	switch {
	case !d.Changed:
		return ""
	case d.Strip:
		return fmt.Sprintf("session moved from %s, session ID removed", d.Wanted)
	}
	return fmt.Sprintf("session moved from %s", d.Wanted)
}

// A trace collects the steps of one decision.
type trace struct {
	steps []Step
	group *group
	where search
}

func (tr *trace) add(step, format string, args ...any) {
	tr.steps = append(tr.steps, Step{step, fmt.Sprintf(format, args...)})
}

func (tr *trace) contexts(t *Table, f *Facts, s *search, g *group) {
	tr.group, tr.where = g, *s
	if s.byHost {
		switch _, known := t.aliases.get(s.alias); {
		case !known && g != nil:
			tr.add("host", "%s: only applications that serve all hosts are considered", f.host)
		case !known:
			tr.add("host", "%q is not an alias of any worker", f.host)
		case s.alias == f.host:
			tr.add("host", "%s: only applications with this alias are considered", f.host)
		default:
			tr.add("host", "%s: only applications with the alias %s are considered", f.host, shown(s.alias))
		}
	} else if others := t.closedTo(s, f.Path.Match); len(others) > 0 {
		tr.add("host", "%q is not among the hosts served by %s", f.host, textfmt.Some(others, 3))
	}
	if g == nil {
		tr.add("context", "no context path matches %s", f.Path.Match)
		return
	}
	var all []string
	for p := range prefixes(f.Path.Match) {
		if g, ok := t.paths.get(p); ok && t.serves(g, s) {
			all = append(all, p)
		}
	}
	if len(all) == 1 {
		tr.add("context", "%s: the only matching context path", g.path)
		return
	}
	tr.add("context", "%s: longest of %d matching context paths (%s)", g.path, len(all), strings.Join(all, ", "))
}

// workersForOtherHosts lists the static workers that have a context for path but do not serve the
// request's host.
func (t *Table) closedTo(s *search, path string) (list []string) {
	for at := range prefixes(path) {
		g, ok := t.paths.get(at)
		if !ok || !s.own {
			continue
		}
		g = g.flat()
		for i := range g.parts {
			if p := &g.parts[i]; p.aliases.only && !p.aliases.has(s.alias) {
				for _, c := range slices.Concat(p.on, p.off) {
					list = append(list, c.node.Route)
				}
			}
		}
	}
	slices.SortFunc(list, textfmt.Natural)
	return slices.Compact(list)
}

// contextPrefixes yields the prefixes of path that could be a context path, shortest first.
func prefixes(path string) func(yield func(string) bool) {
	return func(yield func(string) bool) {
		if !yield("/") {
			return
		}
		for i := 1; i <= len(path) && path != "/"; i++ {
			if (i == len(path) || path[i] == '/') && !yield(path[:i]) {
				return
			}
		}
	}
}

// addUnavailable records the status of the context on each worker when none can accept the request.
func (tr *trace) unavailable(g *group, e *election) {
	tr.add("choose", "%s is %s", g.path, e.where.off(g.parts))
}

// describeNotEnabled lists the contexts that are not enabled, for example "held on w1, stopped on
// w2".
func (s *search) off(parts []part) string {
	var list []string
	for i := range parts {
		if p := &parts[i]; s.admits(p) {
			for _, c := range p.off {
				list = append(list, fmt.Sprintf("%s on %s", c.word(), c.node.Route))
			}
		}
	}
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ", ")
}

// statusWord returns the status of the candidate's context. A drain or hold is named as in `quorate
// workers`.
func (c *candidate) word() string {
	if status := c.standing(0).Status; status == StatusHeld || status == StatusDraining {
		return status
	}
	return c.status.String()
}

func (s status) String() string {
	switch s {
	case enabled:
		return "enabled"
	case disabled:
		return "disabled"
	case stopped:
		return "stopped"
	}
	return "lingering"
}

func (tr *trace) session(e *election) {
	name := e.policy.PathParam
	switch {
	case e.session.own:
		name = e.policy.OwnCookie
	case e.session.cookie:
		name = e.policy.Cookie
	}
	others := ""
	switch {
	case e.session.seen > 1 && e.own != nil:
		others = "; no earlier session ID has the route of an available worker"
	case e.session.seen > 1:
		others = "; no earlier session ID has the route of a worker with this application"
	}
	switch {
	case e.session.id == "":
		tr.add("session", "none")
	case !e.policy.Sticky:
		tr.add("session", "%s, but sticky sessions are disabled", name)
	case e.session.route == "":
		tr.add("session", "%s has no route%s", name, others)
	default:
		tr.add("session", "%s has route %s%s", name, e.session.route, others)
	}
}

func (tr *trace) own(e *election) {
	force := "StickySessionForce is off: sessions can fail over"
	switch {
	case e.mayMove():
	case e.domain != "":
		force = "StickySessionForce is on: sessions can fail over only within the domain"
	default:
		force = "StickySessionForce is on: sessions cannot fail over"
	}
	switch {
	case e.session.route == "":
		return
	case e.own != nil:
		state := e.own.node.state()
		if state == "is up" && e.own.word() == StatusDraining {
			state = "is draining and keeps its existing sessions"
		}
		tr.add("route", "%s %s", e.own.node.Route, state)
		return
	case e.node != nil:
		tr.add("route", "%s; %s", e.whyNot(), force)
	case e.known:
		tr.add("route", "%s was removed, but its domain is still known; %s", e.route, force)
	default:
		tr.add("route", "%s is not registered", e.session.route)
		return
	}
	if e.domain != "" {
		tr.add("domain", "%s: %s", e.domain, e.neighbours())
	}
}

// whyNotSticky explains why the session's worker does not receive the request.
func (e *election) whyNot() string {
	c, r := e.of(e.node), e.node.Route
	switch {
	case slices.Contains(e.tried, e.node):
		return r + " was already tried"
	case c != nil:
		return r + " " + e.node.state()
	}
	for i := range e.parts {
		for _, c := range e.parts[i].off {
			if c.node == e.node {
				return fmt.Sprintf("%s has %s %s", r, c.context.Path, c.word())
			}
		}
	}
	return r + " does not have this application"
}

// describeDomainWorkers lists the workers in the session's domain that can take over the session.
func (e *election) neighbours() string {
	var list []string
	for i := range e.parts {
		p := &e.parts[i]
		for _, cs := range p.lists() {
			for j := range cs {
				if c := &cs[j]; e.where.admits(p) && e.pass(c) == passDomain && !e.avoids(c) {
					list = append(list, c.node.Route)
				}
			}
		}
	}
	if list == nil {
		return "no available worker"
	}
	return strings.Join(slices.Compact(list), ", ")
}

func (tr *trace) chosen(e *election, best *candidate, why Reason) {
	if best == nil {
		states := ""
		if why == NoWorker {
			states = e.states()
		}
		tr.add("choose", "%s%s", why, states)
		return
	}
	only := ""
	switch class := best.node.class(); {
	case class&suspect != 0:
		only = "all workers are unreachable; "
		if off := e.where.off(e.parts); off != "" && best.status == enabled {
			only = off + "; the other workers are unreachable; "
		}
	case best.status == disabled && e.pass(best) != passDomain:
		only = "no available worker has the application enabled; "
	case best.node.Slow():
		only = "only slow and standby workers are left; "
	case class&standby != 0:
		only = "only standby workers are left; "
	}
	switch {
	case best == e.last:
		tr.add("choose", "%ssticky session: %s", only, best.node.Route)
	case e.hashed() && e.session.own:
		tr.add("choose", "%srendezvous hash of the client address and cookies: %s", only, best.node.Route)
	case e.hashed():
		tr.add("choose", "%srendezvous hash of session %s: %s", only, e.session.base, best.node.Route)
	case best.node.class()&standby != 0:
		tr.add("choose", "%sround-robin: %s", only, best.node.Route)
	default:
		tr.add("choose", "%sweighted round-robin: %s", only, best.node.Route)
	}
}

// describeWorkerStates lists the states of the context's first few workers, for a request that none
// can accept.
func (e *election) states() string {
	const most = 5
	var list []string
	for i := range e.parts {
		p := &e.parts[i]
		for _, cs := range p.lists() {
			for j := range cs {
				if n := cs[j].node; e.where.admits(p) && len(list) <= most {
					list = append(list, n.Route+" "+n.state())
				}
			}
		}
	}
	if len(list) > most {
		list[most] = "…"
	}
	if list == nil {
		return ""
	}
	return ": " + strings.Join(list, ", ")
}

// describeState describes the worker's state as a phrase that can follow its name, such as "is
// down".
func (n *Node) state() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.record.Load()
	switch {
	case !n.carried:
		return "has type " + r.Config.Type + ", which this version does not support"
	case r.New:
		return "is new (no STATUS yet)"
	case n.load < 0:
		return "is down"
	case n.suspect && n.doubt != "":
		return "is unreachable: " + n.doubt
	case n.suspect:
		return "is unreachable"
	case n.slow:
		return "responds slowly to health checks"
	case n.load == 0:
		return "is on standby"
	}
	return "is up"
}
