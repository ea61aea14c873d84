package route

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// While two versions of an application run, a page can come from one, and the request for its script go to the
// other. A lender is a worker that may be asked for such a file. See docs/decisions/0093-missing-files.md.

// lendingTime is how long a worker still lends files after its last new session.
const lendingTime = int64(time.Hour)

// Lenders are the workers of one application, site and balancer whose version is public. They can include the worker
// that lacks the file. The value is valid until the next decision for its request.
type Lenders struct {
	selection selection // has no host groups if there are no lenders
	borrower  *Decision
	now       int64
}

// LendersFor returns the lenders for a request whose worker, that of d, lacks the file. A tester gets none, because
// they must see what the new version lacks.
func (t *Table) LendersFor(f *Request, d *Decision) Lenders {
	l := Lenders{selection: selection{table: t}, borrower: d, now: f.Now}
	if d.isTester(f) {
		return l
	}
	var m *Matched
	if len(t.rules.List) > 0 {
		f, m = t.rulesFor(f)
	}
	e := &l.selection
	e.filter.registeredRoute = m.RegisteredRoute()
	g := t.findGroupIn(&e.filter, t.siteOf(f), f.host, f.Path.Match, m.RequiredBalancer())
	var current Decision // t can be newer than d
	g, _ = current.findApplication(e, f, g, nil)
	if current.Path != d.Path {
		return l
	}
	groups := g.hostGroups // those of one balancer are adjacent
	for len(groups) > 0 && groups[0].balancer != d.Balancer {
		groups = groups[1:]
	}
	for len(groups) > 0 && groups[len(groups)-1].balancer != d.Balancer {
		groups = groups[:len(groups)-1]
	}
	e.hostGroups = groups
	return l
}

// isTester reports whether the request is from a tester of its application's rollout.
func (d *Decision) isTester(f *Request) bool {
	t := d.assignment.trial
	return t != nil && t.rollout.State != fsm.RolloutRolledBack && t.rollout.isTester(f)
}

func (l *Lenders) all(yield func(*candidate, *hostGroup) bool) {
	e := &l.selection
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		if !e.filter.admits(p) {
			continue
		}
		for j := range len(p.enabled) + len(p.notEnabled) {
			c := p.candidateAt(j)
			if l.isHealthy(c) && l.isPublic(p, c) && !yield(c, p) {
				return
			}
		}
	}
}

// isHealthy reports whether c can be expected to respond. A held context cannot.
func (l *Lenders) isHealthy(c *candidate) bool {
	isSilent := c.node.SilentSince.Load() != nil || c.node.HasFallenSilent(l.now)
	return c.status <= disabled && c.node.class() <= classStandby && !isSilent && c.context.Health() == nil
}

// isPublic reports whether c gets new sessions, or has had one recently and since its start. The pages of a version
// that was rolled back are still open in browsers, but a version that waits at 0% has not been released.
func (l *Lenders) isPublic(p *hostGroup, c *candidate) bool {
	e := &l.selection
	isWithheld := e.table.isWithheld(p.deployment(c))
	if isWithheld && e.table.state.RolloutOn(c.node.Record(), p.aliases.raw, c.context.Path).State != fsm.RolloutRolledBack {
		return false
	}
	visited := c.context.files.lastVisitor.Load()
	if visited != 0 && visited >= c.startedAt() && l.now-visited < lendingTime {
		return true
	}
	return l.getsNewSessions(p, c)
}

func (l *Lenders) getsNewSessions(p *hostGroup, c *candidate) bool {
	e := &l.selection
	if b := c.context.neighbor.Load(); e.table.isWithheld(p.deployment(c)) || (b != nil && b.isClosed) {
		return false
	}
	return c.status == enabled && c.node.class() == classUp && !e.isExcludedByCheck(c)
}

func (c *candidate) startedAt() int64 { return startOf(c.node, c.context) }

// startOf returns the latest time at which the version of c can have changed, in Unix ns. The time of the
// registration is replicated, so a replica that has just started knows it too. A static worker does not register
// again, but refuses connections while it restarts.
func startOf(n *Node, c *Context) int64 {
	at := max(c.files.started.Load(), n.Record().Since*int64(time.Millisecond))
	if since := n.respondsSince(); !since.IsZero() {
		at = max(at, since.UnixNano())
	}
	return at
}

// Fingerprint returns the number of lenders, and a hash that changes when one joins, leaves or restarts.
func (l *Lenders) Fingerprint() (count int, hash uint64) {
	for c := range l.all {
		count++
		hash += mix(c.node.routeHash, uint64(c.startedAt()))
	}
	return count, hash
}

// InOrder lists the lenders in the order in which to ask them: the worker that started last, the worker that started
// first, the last but one, and so on. A worker does not say which version it runs, but while one version replaces
// another, the two ends of that list have different ones.
func (l *Lenders) InOrder() []*Node {
	type run struct {
		node    *Node
		started int64
	}
	var runs []run
	for c := range l.all {
		runs = append(runs, run{c.node, c.startedAt()})
	}
	slices.SortFunc(runs, func(a, b run) int {
		return cmp.Or(cmp.Compare(a.started, b.started), cmp.Compare(a.node.Number, b.node.Number))
	})
	list := make([]*Node, len(runs))
	for i := range list {
		if i%2 == 0 {
			list[i] = runs[len(runs)-1-i/2].node
		} else {
			list[i] = runs[i/2].node
		}
	}
	return list
}

// LastSupplier returns the lender that last supplied a file which the borrower lacked, or nil.
func (l *Lenders) LastSupplier() *Node {
	number := l.borrower.Context.files.supplier.Load() - 1
	for c := range l.all {
		if c.node.Number == number {
			return c.node
		}
	}
	return nil
}

// DecideFor returns the decision that asks n for the file. Its Node is nil unless n is a lender. The request has no
// session there, takes no turn in balancing, and counts in no judgement.
func (l *Lenders) DecideFor(n *Node) Decision {
	for c, p := range l.all {
		if b := l.borrower; c.node == n {
			return Decision{Node: n, Context: c.context, Balancer: b.Balancer, Policy: b.Policy, Path: b.Path,
				Exempt: b.Exempt, Strip: true, ToLender: true, recorded: true, disabled: !l.getsNewSessions(p, c),
				table: l.selection.table}
		}
	}
	return Decision{}
}

// MayLendFileOf reports whether the lender of d may supply a file with the given date. A file that has changed since the
// worker's last new session has not been released. A date in the future shows nothing, because archives have no time zone.
func (d *Decision) MayLendFileOf(modified, now time.Time) bool {
	const tolerance = 2 * time.Second // the date and lastVisitor have a precision of a second
	publicUntil := time.Unix(0, d.Context.files.lastVisitor.Load())
	return !d.disabled || modified.Before(publicUntil.Add(tolerance)) || modified.After(now.Add(time.Minute))
}

// KeepTurn makes Begin leave the round-robin cursors as they are, for a request that has had its turn.
func (d *Decision) KeepTurn() {
	d.cursorUpdate = cursorUpdate{}
	d.skippedTurn = cursorUpdate{}
}
