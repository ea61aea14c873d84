package route

import (
	"iter"

	"github.com/quorate/quorate/internal/worker/failure"
)

// keepsSessions reports whether the sessions of c stay on it. The worker must be in service. Package
// failure has the rule, which applies to each of the two checks that the worker fails.
//
// A worker can recover meanwhile, and an ended failure has no grace period. A recovery clears the mark
// before it ends the failure, so the mark is read again afterwards.
func (e *selection) keepsSessions(c *candidate) bool {
	if c.node.Suspect() && !e.isInGrace(c, (*candidate).workerFailure) && c.node.Suspect() {
		return false
	}
	return !e.failsCheck(c) || e.isInGrace(c, (*candidate).contextFailure) || !c.failsCheck()
}

func (c *candidate) workerFailure() failure.Record  { return c.node.Failure.Latest() }
func (c *candidate) contextFailure() failure.Record { return c.context.Failure.Latest() }

// isInGrace reports whether other workers could take the sessions of c, but c yields to none of them. If
// there is no such worker, selectByPass selects c as the last resort.
func (e *selection) isInGrace(c *candidate, failureOf func(*candidate) failure.Record) bool {
	own := failureOf(c)
	if !own.MayKeepSessions() {
		return false
	}
	hasReplacement := false
	for i := range e.hostGroups {
		p := &e.hostGroups[i]
		if !e.filter.admits(p) {
			continue
		}
		for _, list := range p.candidateLists() {
			for j := range list {
				if other := &list[j]; other.node != c.node && e.passOf(other) < passSuspects {
					if own.YieldsTo(failureOf(other)) && !other.context.AwaitsCheck() {
						return false
					}
					hasReplacement = true
				}
			}
		}
	}
	return hasReplacement
}

// maxGraceChecks limits the deployments that InGrace examines, because it compares each with all workers
// of its application.
const maxGraceChecks = 500

// InGrace yields the deployments that keep their sessions although they are unreachable or fail their
// health check, and although another worker is available.
func (t *Table) InGrace() iter.Seq[Deployment] {
	return func(yield func(Deployment) bool) {
		checks := 0
		for d := range t.Deployments() {
			c := &candidate{node: d.Node, context: d.Context}
			if (!d.Node.Suspect() && !c.failsCheck()) || c.workerFailure().Is(failure.Dead) {
				continue
			}
			e := t.selectionAmongPeers(&d)
			checks++
			if checks > maxGraceChecks {
				return
			}
			if e.isFailing(c) && e.keepsSessions(c) && !yield(d) {
				return
			}
		}
	}
}

// selectionAmongPeers returns a selection for a session among the workers of the application of d.
func (t *Table) selectionAmongPeers(d *Deployment) *selection {
	host := d.PublicHost()
	if hosts := d.Hosts(); host == "" && len(hosts) > 0 {
		host = hosts[0]
	}
	e := &selection{table: t, session: session{id: "any"}}
	f := requestFor(host, string(d.Context.Path))
	g, filter := t.matchGroup(&f, d.Balancer())
	e.filter = filter
	if g != nil {
		e.hostGroups = g.hostGroups
	}
	return e
}

// isFailing reports whether c is unreachable, or fails a health check that is not being ignored.
func (e *selection) isFailing(c *candidate) bool { return c.node.Suspect() || e.failsCheck(c) }
