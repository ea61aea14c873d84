package proxy

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/route"
)

// A CacheExplanation describes what the cache does with a request. It is empty if no rule enables the cache.
type CacheExplanation struct {
	Rule  string
	Lines []string
	// HasResponse means that the last response for a similar request can be sent: in place of the worker's if the
	// decision has a worker, and otherwise in place of the failure.
	HasResponse bool
}

// ExplainCache explains the inspected request, which has the decision d.
func (in *Inspection) ExplainCache(t *route.Table, d *route.Decision) CacheExplanation {
	x := in.x
	if x == nil || x.matched.Cache() == nil {
		return CacheExplanation{}
	}
	var running *cache.Cache
	hasApplication := d.Node != nil || d.Why == route.NoWorker || d.Why == route.Unavailable || d.Why == route.Forced
	if p := x.p.cfg.running; p != nil {
		running = p.cache
		_, hasLeft := p.undeployed.lookUp(t, &x.facts, fsm.Path(d.Path))
		hasApplication = hasApplication || (d.Why == route.NoContext && hasLeft != nil)
	}
	if !hasApplication {
		return CacheExplanation{}
	}
	r := x.cacheRequest()
	lines, hasResponse := cache.Explain(running, &r, t, d)
	return CacheExplanation{Rule: x.matched.CacheRule(), Lines: lines, HasResponse: hasResponse}
}
