package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

const (
	maxReportedUnhealthy = 2000 // per replica; bounds its report and its metrics
	maxHealthProblems    = 20   // per problem code
)

// unhealthyContexts lists the applications that this replica has found unhealthy.
func unhealthyContexts(p *proxy.Proxy) (list []raftnode.Unhealthy) {
	findings := p.HealthFindings()
	for _, f := range findings[:min(len(findings), maxReportedUnhealthy)] {
		list = append(list, raftnode.Unhealthy{Route: fsm.JVMRoute(f.Node.Route), VHost: f.VHost, Context: f.Context.Path, Alias: firstAlias(f.Aliases()),
			State: f.State, Reason: f.Reason, Age: time.Since(f.Since).Milliseconds(), AllFailing: f.AllFailing})
	}
	return list
}

func firstAlias(aliases []string) string {
	if len(aliases) == 0 || aliases[0] == "*" {
		return ""
	}
	return aliases[0]
}

// clusterHealth holds the unhealthy applications of each worker, merged from the reports of all
// reachable replicas.
type clusterHealth map[fsm.JVMRoute]map[vhostContext]*mergedHealth

// vhostContext identifies a context within a worker.
type vhostContext struct {
	vhost int
	path  fsm.Path
}

type mergedHealth struct {
	admin.ContextHealth
	alias      string
	allFailing bool
	ejected    bool // by any replica
}

// healthSeverity orders the states from least to most severe.
var healthSeverity = []string{route.HealthOutlier, route.HealthEjected, route.HealthFailing}

func mergeHealth(members []raftnode.Member, now time.Time) clusterHealth {
	merged := clusterHealth{}
	members = slices.DeleteFunc(slices.Clone(members), func(m raftnode.Member) bool { return !m.Reachable })
	for _, m := range members {
		for _, u := range m.Report.Unhealthy {
			if merged[u.Route] == nil {
				merged[u.Route] = map[vhostContext]*mergedHealth{}
			}
			key := vhostContext{u.VHost, u.Context}
			h := cmp.Or(merged[u.Route][key], &mergedHealth{alias: u.Alias})
			merged[u.Route][key] = h
			since := now.Add(-m.ReportAge - time.Duration(u.Age)*time.Millisecond).UTC()
			if slices.Index(healthSeverity, u.State) > slices.Index(healthSeverity, h.State) {
				h.ContextHealth = admin.ContextHealth{State: u.State, Reason: u.Reason, Since: since}
			}
			if u.State == h.State {
				h.Replicas = append(h.Replicas, m.Name)
			}
			h.ejected = h.ejected || u.State == route.HealthEjected
			// Every replica runs the health checks, but only a replica with traffic can eject a worker.
			h.Available = !h.ejected && (h.State != route.HealthFailing || len(h.Replicas) < len(members))
			h.allFailing = h.allFailing || u.AllFailing
		}
	}
	return merged
}

// annotate returns the contexts of n with their health. It does not modify the list, which is in the
// order of n.VHosts.
func (c clusterHealth) annotate(n *fsm.Node, contexts []admin.Context) []admin.Context {
	if c[n.Route] == nil {
		return contexts
	}
	contexts = slices.Clone(contexts)
	i := 0
	for _, v := range n.VHosts {
		for k := range v.Contexts {
			if h := c[n.Route][vhostContext{v.ID, v.Contexts[k].Path}]; h != nil {
				contexts[i].Health = &h.ContextHealth
			}
			i++
		}
	}
	return contexts
}

// problems returns a problem for each application that fails its health check on all workers, and one
// for each other unhealthy application on a worker. Unreachable workers are reported elsewhere.
func (c clusterHealth) problems(workers []workerStatus) (list []admin.Problem) {
	type application struct {
		path     fsm.Path
		balancer string
		alias    string
	}
	allFailing, count := map[application]bool{}, map[string]int{}
	for _, w := range workers {
		contexts := c[w.node.Route]
		if len(contexts) == 0 || w.status == statusUnreachable || w.status == route.StatusHeld {
			continue
		}
		for _, key := range slices.SortedFunc(maps.Keys(contexts), func(a, b vhostContext) int {
			return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.vhost, b.vhost))
		}) {
			h := contexts[key]
			p := admin.Problem{Code: problem.WorkerOutlier, Since: h.Since, Context: string(key.path), Alias: h.alias, Worker: string(w.node.Route),
				Detail: fmt.Sprintf("%s on worker %s %s", key.path, w.node.Route, &h.ContextHealth)}
			if h.State == route.HealthFailing {
				p.Code = problem.HealthCheckFailing
			}
			if a := (application{key.path, w.node.Config.Balancer, h.alias}); h.allFailing && !allFailing[a] {
				allFailing[a] = true
				all := p
				all.Worker = ""
				all.Code, all.Summary = problem.AllChecksFailing, fmt.Sprintf("%s fails its health check on all workers", key.path)
				all.Detail = all.Summary + " that accept new sessions in the balancer " + a.balancer + ", so the check is ignored and traffic continues"
				list = slices.Insert(list, 0, all)
			}
			list = append(list, p)
		}
	}
	return slices.DeleteFunc(list, func(p admin.Problem) bool {
		count[p.Code]++
		return count[p.Code] > maxHealthProblems
	})
}

// markUnhealthy applies past observations to a historical routing table, and returns a sentence that
// lists them, or "".
func markUnhealthy(t *route.Table, events []admin.Event) string {
	if len(events) == 0 {
		return ""
	}
	byPlace := map[[3]string]admin.Event{}
	for _, e := range events {
		byPlace[[3]string{e.Route, e.Context, e.Alias}] = e
	}
	var names []string
	for d := range t.Deployments() {
		if e, ok := byPlace[[3]string{d.Node.Route, string(d.Context.Path), firstAlias(d.Aliases())}]; ok && e.Time.UnixMilli() >= d.Node.Record().Since {
			d.Context.SetHealth(&route.Health{State: strings.ToLower(e.Op), Reason: e.Detail, Since: e.Time})
			names = append(names, e.Context+" on "+e.Route)
		}
	}
	if names == nil {
		return ""
	}
	slices.SortFunc(names, textfmt.Natural)
	return "unhealthy: " + textfmt.Some(names, 3)
}

// healthGauges exports the applications that this replica has found unhealthy.
type healthGauges struct{ proxy *proxy.Proxy }

var unhealthyDesc = prometheus.NewDesc("quorate_worker_context_unhealthy", "1 for each application that this replica has found unhealthy on a worker, by state: outlier, ejected or failing.",
	[]string{"worker", "context", "state"}, nil)

func (healthGauges) Describe(ch chan<- *prometheus.Desc) { ch <- unhealthyDesc }

func (g healthGauges) Collect(ch chan<- prometheus.Metric) {
	series := map[[3]string]bool{} // several virtual hosts of a worker can have the same path
	for _, u := range unhealthyContexts(g.proxy) {
		series[[3]string{strings.ToValidUTF8(string(u.Route), "?"), strings.ToValidUTF8(string(u.Context), "?"), u.State}] = true
	}
	for labels := range series {
		ch <- prometheus.MustNewConstMetric(unhealthyDesc, prometheus.GaugeValue, 1, labels[:]...)
	}
}
