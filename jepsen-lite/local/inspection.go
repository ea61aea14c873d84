package local

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// inspectSteadyState pauses the operator and inspects the replicas while all workers are healthy.
func (l *localRunner) inspectSteadyState(ctx context.Context) {
	defer l.pauseOperator(ctx)()
	var zones sync.WaitGroup
	zones.Go(func() { l.inspectZones(ctx) })
	l.inspect(ctx)
	zones.Wait()
	if l.operator.hasStoppedSite {
		l.visitStoppedSite(ctx)
	}
}

// inspect records where the running replicas send requests and what they report, given that all but
// the listed workers accept new sessions. The operator must be paused.
func (l *localRunner) inspect(ctx context.Context, out ...*worker) {
	l.runProbes(ctx, l.probes(out))
}

// reportDelay is how long the replicas need to exchange their observations and update their status.
const reportDelay = 1500 * time.Millisecond

// inspectAfterDelay is inspect for a state in which a wrong result would take a moment to appear.
func (l *localRunner) inspectAfterDelay(ctx context.Context, out ...*worker) {
	syncutil.Sleep(ctx, reportDelay)
	l.inspect(ctx, out...)
}

// runProbes inspects each running replica with each of the probes.
func (l *localRunner) runProbes(ctx context.Context, probes []workload.Probe) {
	transport := &http.Transport{MaxIdleConnsPerHost: len(probes)}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, CheckRedirect: keepRedirect, Timeout: 5 * time.Second}
	var all sync.WaitGroup
	for i, r := range l.replicas {
		w := witness{l, r, client, new(atomic.Bool)}
		for _, p := range probes {
			if r.Running() {
				p := l.withRemoteWorkers(p, feature.EvenLayout()[i])
				all.Go(func() { workload.Inspect(ctx, l.record, r.Name, w, p) })
			}
		}
	}
	all.Wait()
}

// probes returns a probe for each site, for the name of a machine, for an existing session and for
// each probe of the settings. All workers except those in the out list are expected to serve them.
func (l *localRunner) probes(out []*worker) (probes []workload.Probe) {
	healthy := slices.DeleteFunc(l.allWorkers(), func(w *worker) bool { return slices.Contains(out, w) })
	workersOf := func(s site) (names []string) {
		for _, w := range healthy {
			if siteOf(w.spec) == s {
				names = append(names, w.Name)
			}
		}
		return names
	}
	add := func(p workload.Probe) {
		if p.Who, p.Host = cmp.Or(p.Who, "visitor"), cmp.Or(p.Host, feature.Host); p.Want == nil {
			p.Want = []string{strconv.Itoa(http.StatusServiceUnavailable)}
		}
		probes = append(probes, p)
	}
	for _, s := range l.sites {
		p := workload.Probe{Path: s.app + "/", App: s.app, Want: workersOf(s)}
		if s.optIn != "" {
			p.Who, p.Cookie, p.App = "tester", s.optIn, "" // status describes the site of other clients
		}
		add(p)
	}
	shop := l.sites[0]
	if i := slices.IndexFunc(healthy, func(w *worker) bool { return w.named }); i >= 0 {
		w := healthy[i]
		add(workload.Probe{Who: "visitor-of-" + w.machineName(), Host: w.machineName(), Path: w.spec.App + "/", Want: []string{w.Name}})
	}
	for _, x := range append([]feature.Probe{{Path: shop.app + "/"}}, l.operator.settings.Probes...) {
		p := workload.Probe{Who: x.Who, Host: x.Host, Path: x.Path, Cookie: x.Cookie}
		switch names := workersOf(shop); {
		case x.Status != 0:
			p.Want = []string{strconv.Itoa(x.Status)}
		case x.ServedBy != "":
			p.Want = []string{x.ServedBy}
		case names != nil:
			p.Who, p.Cookie, p.Want = "customer", sessionCookie+"=0."+names[0], names[:1]
		}
		add(p)
	}
	return probes
}

// witness is a workload.Witness for a replica's traffic and admin listeners.
type witness struct {
	runner  *localRunner
	replica *localcluster.Replica
	client  *http.Client
	checked *atomic.Bool // checkRecord has been called; once is enough, because it queries all replicas
}

func (w witness) Request(ctx context.Context, p workload.Probe) (string, error) {
	resp, err := w.runner.visit(ctx, w.client, w.replica, p.Host, p.Path, p.Cookie)
	if resp == nil {
		return "", err
	}
	got := resp.Header.Get("X-Worker")
	if resp.StatusCode != http.StatusOK {
		got = strconv.Itoa(resp.StatusCode)
	}
	if id := resp.Header.Get("X-Request-Id"); id != "" && err == nil && !w.checked.Swap(true) {
		got += w.checkRecord(ctx, id, resp)
	}
	return got, err
}

// checkRecord describes how `quorate requests` differs from a response, or returns "". A difference
// becomes part of the probe's result, which then violates its expectation.
func (w witness) checkRecord(ctx context.Context, id string, resp *http.Response) string {
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond) // a partition must not delay the next fault
	defer cancel()
	res, _, err := api.SearchRequests.Call(ctx, w.replica, api.RequestSearch{ID: id})
	if err != nil || len(res.Requests) == 0 {
		return "" // the replica has not completed the request yet
	}
	if r, worker := res.Requests[0], resp.Header.Get("X-Worker"); res.Matched > 1 || r.Replica != w.replica.Name || (worker != "" && r.Worker != worker) || r.Status != resp.StatusCode {
		return " (but recorded by " + r.Replica + " as " + r.Outcome() + ")"
	}
	return ""
}

func (w witness) FullWorkers(ctx context.Context) (names []string) {
	q := api.RequestSearch{InFlight: true, Limit: requestlog.MaxLimit, Replica: w.replica.Name}
	res, _, _ := api.SearchRequests.Call(ctx, w.replica, q) // a failure excuses no worker
	for _, r := range res.Requests {
		if r.Waiting == "queued" {
			names = append(names, r.Worker)
		}
	}
	return names
}

func (w witness) Why(ctx context.Context, p workload.Probe) (string, error) {
	_, port, _ := strings.Cut(w.replica.Traffic, ":")
	q := api.WhyRequest{URL: "http://" + p.Host + ":" + port + p.Path}
	if p.Cookie != "" {
		q.Cookies = strings.Split(p.Cookie, "; ")
	}
	why, _, err := api.ExplainRouting.Call(ctx, w.replica, q)
	if err != nil {
		return "", err
	}
	if why.Status != nil {
		return strconv.Itoa(*why.Status), nil
	}
	return why.Worker, nil
}

func (w witness) ReportsUnavailable(ctx context.Context, app string) (bool, error) {
	s, err := w.replica.Status(ctx)
	return isReportedUnavailable(s.Problems, &s.Workers, app), err
}

// isReportedUnavailable reports whether a status has the problem no_usable_worker for an application.
func isReportedUnavailable(problems []api.Problem, sums *api.WorkerSums, app string) bool {
	return slices.ContainsFunc(problems, func(p api.Problem) bool {
		return p.Code == problem.NoUsableWorker && slices.ContainsFunc(sums.Unavailable, func(u api.Unavailable) bool { return u.Context == app })
	})
}
