package proxy

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/route"
)

// Until an upgrade from 0.8.0 is finalized, the replica counts the requests that the finalization would affect. See
// transition.go in package route.

// TransitionMemory is how long a request counts as recent.
const TransitionMemory = 24 * time.Hour

// transition holds the affected requests. The zero value is ready to use.
type transition struct {
	affected    requestCounts
	tables      atomic.Pointer[tablePair]
	comparisons sync.Pool // of *comparison
}

// A tablePair is a routing table, and its form after the finalization.
type tablePair struct{ now, next *route.Table }

// A comparison is the scratch memory for one request.
type comparison struct {
	route.Comparison
	facts   route.Request
	matched route.Matched
	path    []byte
}

func (c *transition) finalized(t *route.Table) *route.Table {
	pair := c.tables.Load()
	if pair == nil || pair.now != t {
		pair = &tablePair{t, t.Finalized()}
		c.tables.Store(pair)
	}
	return pair.next
}

// countIfAffected counts a completed request if the finalization would change its result. Only a request that a
// worker, a file or a redirect has served can get a worse one.
func (x *exchange) countIfAffected(t *route.Table) {
	res := &x.result
	isServed := res.worker != "" || res.fromFiles || res.status/100 == 3
	isRouted := !x.facts.IsTCP() && x.badPath == route.None && x.facts.Path.Match != "" && len(x.facts.Host()) <= maxHostLength
	if !isServed || !isRouted || res.status == http.StatusNotFound {
		return
	}
	all := &x.p.transition
	c, _ := all.comparisons.Get().(*comparison)
	if c == nil {
		c = new(comparison)
	}
	defer all.comparisons.Put(c)
	c.facts = x.facts
	var why route.Reason
	c.path, why = t.ParseTarget(&c.facts, &c.matched, x.req.target(), x.p.cfg.Path, c.path[:0])
	if why == route.None {
		if change, isChanged := c.ChangeOf(t, all.finalized(t), &c.facts, res.fromFiles); isChanged {
			all.affected.add(subjectOf(change), x, TransitionMemory)
		}
	}
	c.facts = route.Request{}
}

func subjectOf(change route.Change) requestSubject {
	if change.ByRule {
		return requestSubject{cause: change.Effect}
	}
	return requestSubject{host: change.Host, path: change.Path}
}

// followTransition drops the counts and their samples when the table t ends the transition.
func (p *Proxy) followTransition(t *route.Table) {
	if !t.InTransition() && p.transition.tables.Load() != nil {
		p.transition.tables.Store(nil)
		p.transition.affected.clear()
	}
}

// An AffectedRequests is a change that the finalization makes for some recent requests.
type AffectedRequests struct {
	route.Change
	Requests int
}

// AffectedRequests lists the recent requests whose routing the finalization would change with the current settings
// and workers, the most frequent first.
func (p *Proxy) AffectedRequests() (list []AffectedRequests) {
	t := p.Table()
	if !t.InTransition() {
		return nil
	}
	next := t.Finalized()
	var c route.Comparison
	for _, count := range p.transition.affected.recent(time.Now(), TransitionMemory) {
		f, ok := count.sample.request(t, p.cfg.Path)
		if !ok {
			continue
		}
		change, isChanged := c.ChangeOf(t, next, &f, count.sample.hasFile)
		if !isChanged && !count.sample.hasFile {
			change, isChanged = t.PendingChange(&f)
		}
		if isChanged {
			list = append(list, AffectedRequests{change, count.requests})
		}
	}
	return list
}
