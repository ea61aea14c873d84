package sim

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/proxy/route"
)

// inspect records where every replica sends new sessions, and whether its reports agree. No
// fault may be in progress. The operator waits meanwhile, so that all workers are in service.
func (sr *simRunner) inspect(ctx context.Context) {
	defer sr.pauseOperator()()
	var group sync.WaitGroup
	for _, r := range sr.replicas {
		for _, p := range sr.probes() {
			group.Go(func() { workload.Inspect(ctx, sr.record, r.Name, witness{r}, p) })
		}
	}
	group.Wait()
}

// probes returns requests with the answers that follow from the running workers and the features.
func (sr *simRunner) probes() []workload.Probe {
	var production, test, static []string
	for _, w := range sr.workers {
		if w.balancer == testBalancer {
			test = append(test, w.name)
		} else {
			production = append(production, w.name)
		}
	}
	for _, s := range sr.staticServers {
		static = append(static, s.name)
	}
	visit := func(path string, want ...string) workload.Probe {
		return workload.Probe{Who: "visitor", Host: feature.Host, Path: path + "/", Want: want, App: path}
	}
	list := []workload.Probe{visit(shopPath, production...), visit(stoppedPath, "503")}
	if static != nil {
		list = append(list, visit(docsPath, static...), visit(portalPath, append(static[:1:1], production...)...))
	} else {
		list = append(list, visit(portalPath, production...))
	}
	if test != nil {
		list = append(list, workload.Probe{Who: "tester", Host: feature.Host, Path: portalPath + "/", Cookie: testerCookie + "=yes", Want: test})
	}
	if sr.features.Has(feature.Rules) {
		for _, p := range []workload.Probe{visit("/private", "403"), visit("/old", "302"), visit("/store", production...)} {
			p.App = "" // these paths are not applications
			list = append(list, p)
		}
	}
	return append(list, sr.declaredSiteProbes()...)
}

// witness implements workload.Witness for a simulated replica.
type witness struct{ *Replica }

func (w witness) Request(_ context.Context, p workload.Probe) (string, error) {
	session, err := w.forward(clientRequest{method: "GET", host: p.Host, target: p.Path, cookie: p.Cookie, id: "probe", takes: time.Millisecond})
	if refused, ok := errors.AsType[refusal](err); ok {
		return strconv.Itoa(refused.status), nil
	}
	return history.SessionWorker(session), err
}

func (w witness) Why(_ context.Context, p workload.Probe) (string, error) {
	t, q := w.process.Load().router.table.Load(), clientRequest{method: "GET", host: p.Host, target: p.Path, cookie: p.Cookie}
	facts, _, err := q.match(t)
	if err != nil {
		return "", err
	}
	d := route.Explain(t, facts).Decision
	if d.Node == nil {
		return strconv.Itoa(d.Status), nil
	}
	return d.Node.Route, nil
}

// FullWorkers returns none, because the simulation has no concurrency limits.
func (witness) FullWorkers(context.Context) []string { return nil }

// ReportsUnavailable queries the routing table as `quorate status` does, but only with this replica's
// knowledge of the workers. It ignores what concerns only other hosts than that of the probes: under
// those, only a static worker matches, so testers get 404.
func (w witness) ReportsUnavailable(_ context.Context, app string) (bool, error) {
	unserved := w.process.Load().router.table.Load().Unserved(func(d route.Deployment) bool { return d.Node.Usable() })
	return slices.ContainsFunc(unserved, func(u route.Unserved) bool {
		return u.Path == app && (!u.Partial || slices.Contains(u.Hosts, feature.Host))
	}), nil
}
