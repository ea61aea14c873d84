package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/mcmp/client"
)

// startTenants starts feature.Tenants, and waits until every replica routes to them.
func (sr *simRunner) startTenants(ctx context.Context) error {
	for i, spec := range feature.Tenants {
		contexts := []client.Context{{Path: spec.App}, {Path: "/welcome"}} // the site with a path does not route to the second
		w, err := sr.startWorker(workerConfig{name: spec.Name, address: fmt.Sprintf("10.0.12.%d:8080", i+1),
			balancer: spec.Balancer, aliases: textfmt.NonEmpty(spec.Host), contexts: contexts})
		if err != nil {
			return err
		}
		sr.tenants = append(sr.tenants, w)
	}
	return sr.poll(ctx, stepTimeout, func() error { return sr.checkRouted(sr.tenants) })
}

// visitDeclaredSites records which workers receive random visits, until the workload stops.
func (sr *simRunner) visitDeclaredSites() {
	rng := sr.newRand("site visitor")
	for sr.workload.Pause(feature.SiteVisitInterval) {
		v, r := feature.RandomSiteVisit(rng), sr.randomReplica(rng)
		o := v.Begin(r.Name)
		session, err := r.forward(clientRequest{method: "GET", host: v.Host, target: v.Path, cookie: v.Cookie, id: "probe", takes: time.Millisecond})
		if err == nil {
			o.Worker, o.Ended = history.SessionWorker(session), time.Now()
			sr.record.Add(o)
		}
	}
}

// declaredSiteProbes returns probes for the names that all variants of the sites have.
func (sr *simRunner) declaredSiteProbes() (list []workload.Probe) {
	if !sr.features.Has(feature.DeclaredSites) {
		return nil
	}
	for _, p := range feature.SiteProbes(feature.LastingSites()) {
		list = append(list, workload.Probe{Who: p.Who, Host: p.Host, Path: p.Path, Want: []string{p.ServedBy}})
	}
	return list
}
