package proxy

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/drainclient"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
	"golang.org/x/sync/errgroup"
)

// This file reports the clients of a draining worker, and the readiness of a redeployed one.

func (p *Proxy) recordDrainClient(x *exchange, c *route.Context) {
	client := route.Client{Address: x.facts.Client, Last: x.timing.start.Sub(p.started)}
	if f := x.req.findHeader(http1.UserAgent); f != nil {
		client.Agent = x.req.text(f.Value)
	}
	c.RecordClient(client)
}

// A drainKey identifies a drain.
type drainKey struct{ worker, host, path string }

// DrainClients returns the clients that delay each of the drains the longest.
func (p *Proxy) DrainClients(drains []Draining) [][]drainclient.Client {
	if len(drains) == 0 {
		return nil
	}
	table, now := p.table.Load(), time.Since(p.started)
	lists, at := make([][]drainclient.Client, len(drains)), map[drainKey]int{}
	for i, d := range drains {
		at[drainKey{string(d.Route), d.Host, string(d.Path)}] = i
		for _, c := range table.ClientsOf(d.Route, d.Application()) {
			lists[i] = append(lists[i], drainclient.Client{Address: c.Address.String(), UserAgent: c.Agent, Idle: (now - c.Last).Seconds()})
		}
	}
	const maxStreams = 1000 // per drain; bounds the cost of a report
	p.streams.each(func(x *exchange) {
		worker, path := x.result.worker, x.result.context
		keys := []drainKey{{worker: worker}, {worker: worker, path: path}, {path: path}}
		if c := x.attempt.decision.Context; c != nil && c.ID().Host != "" {
			keys = append(keys, drainKey{host: c.ID().Host, path: path}, drainKey{worker, c.ID().Host, path})
		}
		for _, key := range keys {
			if i, ok := at[key]; ok && len(lists[i]) < maxStreams {
				lists[i] = append(lists[i], drainclient.Client{Address: x.facts.Client.String(), Streams: 1})
			}
		}
	})
	for i := range lists {
		lists[i] = drainclient.Top(lists[i])
	}
	return lists
}

// UnreadyOf is like [route.Table.UnreadyOf], but also checks the worker and its applications now, because
// the last results can be those of the previous version. It returns "" if the worker is ready.
func (p *Proxy) UnreadyOf(ctx context.Context, r fsm.JVMRoute, id appid.ID, ifReleased bool) string {
	contexts, why := p.table.Load().UnreadyOf(r, id, ifReleased)
	if why != "" {
		return why
	}
	if err := p.checkWith(ctx, r, (*health.Worker).CheckResponse); err != nil {
		return "cannot be reached: " + health.Cause(errors.Unwrap(err))
	}
	var probes errgroup.Group
	probes.SetLimit(8)
	for _, d := range contexts {
		if check := d.Context.Application().Check(); check.IsEnabled() {
			probes.Go(func() error { return p.workers.applications.Probe(ctx, &d, check) })
		}
	}
	if err := probes.Wait(); err != nil {
		return "fails its health check: " + err.Error()
	}
	return ""
}

// Responds probes a worker now, even if its applications are out of service.
func (p *Proxy) Responds(ctx context.Context, r fsm.JVMRoute) bool {
	return p.checkWith(ctx, r, (*health.Worker).CheckResponse) == nil
}
