package proxy

import (
	"context"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// Sockets do not work in virtual time, so the test of ageing uses these in place of Run and of clients.

var GatherSeries = gatherSeries

func (p *Proxy) RunMaintenance(ctx context.Context) { p.runMaintenance(ctx) }

func (p *Proxy) CountFailedRequest(id appid.ID, worker fsm.JVMRoute) {
	t := p.workers.targetOf(worker)
	t.hour.Add(outcome.NoResponse, 0, 0)
	r := record{application: id, failedWorker: t.hour}
	r.Status, r.Outcome = 500, outcome.WorkerError
	r.Balancer, r.Context, r.Worker = t.node.Record().Config.Balancer, string(id.Path), string(worker)
	p.stats.observe(&r)
}
