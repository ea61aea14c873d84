package proxy

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/proxy/internal/cache"
	"github.com/quorate/quorate/proxy/pool"
)

// Details returns the detailed counters that the web console shows.
func (p *Proxy) Details(q counters.Query) counters.Replica {
	c := counters.Replica{Name: p.cfg.Name, Started: p.started.UTC(), Series: p.stats.hour.Series(q.Context, q.Worker)}
	if q.Host != "" {
		c.Series = p.stats.hour.SiteSeries(appid.ID{Host: q.Host, Path: fsm.Path(q.Context)})
	}
	if t := p.workers.targetOf(fsm.JVMRoute(q.Worker)); t != nil {
		w := &counters.Worker{Retries: t.retries.Load(), ConnectFailures: t.health.ConnectFailures(), Sent: t.sent.Load(), Received: t.received.Load(),
			Limit: p.currentUpstream().MaxConnections, Waiting: t.slots.Len()}
		for class := range w.Responses {
			w.Responses[class] = t.hour.Answers(class)
		}
		t.eachPool(func(conns *pool.Pool) {
			s := conns.Stats()
			w.Busy, w.Waiting = w.Busy+s.Open-s.Idle, w.Waiting+s.Waiting
		})
		if t.node.Record().Config.IsTCP() { // its connections bypass the pools
			w.Busy = int(t.node.InFlight())
		}
		c.Worker = w
	}
	if q != (counters.Query{}) {
		return c
	}
	c.Rules = p.table.Load().RuleCounters()
	c.Cache = p.cacheCounters()
	for i, l := range p.clients.listeners {
		conf := &p.cfg.Listeners[i]
		features := slices.Clone(conf.Protocols)
		for name, on := range map[string]bool{"TLS": l.tls != nil, "PROXY protocol": l.proxied, "redirect to HTTPS": l.redirect} {
			if on {
				features = append(features, name)
			}
		}
		if l.tcp != nil {
			features = append(features, "TCP to "+l.tcp.Balancer)
		}
		slices.Sort(features)
		c.Listeners = append(c.Listeners, counters.Listener{Address: l.label, Features: features, Connections: l.open.Load(), Requests: l.requests.Load()})
	}
	return c
}

// cacheCounters returns nil unless a rule enables the cache.
func (p *Proxy) cacheCounters() *counters.Cache {
	enablesCache := func(r fsm.Rule) bool { return r.Cache.Enabled != nil && *r.Cache.Enabled }
	if !slices.ContainsFunc(p.table.Load().State().Settings().Rules, enablesCache) {
		return nil
	}
	c := new(counters.Cache)
	p.cache.Counts(func(result cache.Result, _ cache.Reason, n int64) {
		switch result {
		case cache.Refresh: // no client has sent it
			return
		case cache.Hit:
			c.Hits += uint64(n)
		case cache.Stale:
			c.Stale += uint64(n)
		}
		c.Requests += uint64(n)
	})
	return c
}
