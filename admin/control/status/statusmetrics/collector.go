// Package statusmetrics exports what the status says as Prometheus gauges.
package statusmetrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
)

// A Collector exports the status that it returns. The state is the current one.
type Collector func() (api.Status, *fsm.State)

var problemsDesc = prometheus.NewDesc("quorate_problems", "Problems reported by quorate status across all replicas, by code.", []string{"code"}, nil)

func (Collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- problemsDesc
	ch <- applicationProblemsDesc
	ch <- affectedDesc
	ch <- outageDesc
	ch <- siteOutageDesc
	ch <- rolloutDesc
}

func (c Collector) Collect(ch chan<- prometheus.Metric) {
	status, state := c()
	collectProblems(ch, status.Problems)
	collectApplicationProblems(ch, clusterstatus.AffectedApplications(state, &status))
	collectAffected(ch, status.Workers.Affected)
	collectSiteOutages(ch, status.Workers.Outages)
	collectOutages(ch, status.Workers.Outages)
	collectRollouts(ch, status.Rollouts)
}

// collectProblems exports the number of problems for every problem code, including those with none.
func collectProblems(ch chan<- prometheus.Metric, problems []api.Problem) {
	count := map[string]int{}
	for _, k := range problem.All() {
		count[k.Code] = 0
	}
	for _, p := range problems {
		count[p.Code]++
	}
	for code, n := range count {
		ch <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, float64(n), code)
	}
}

var affectedDesc = prometheus.NewDesc("quorate_application_affected", "1 for each application that quorate status reports as affected, which is neither fine nor failing.",
	[]string{"context", "host"}, nil)

func collectAffected(ch chan<- prometheus.Metric, list []api.FailingApplication) {
	for _, f := range list[:min(len(list), maxOutageSeries)] {
		// NewConstMetric fails for a name that is not valid UTF-8.
		if m, err := prometheus.NewConstMetric(affectedDesc, prometheus.GaugeValue, 1, f.Context, f.Host); err == nil {
			ch <- m
		}
	}
}

var outageDesc = prometheus.NewDesc("quorate_context_outage", "1 for an application that lost its last worker through a failure.", []string{"context"}, nil)

// A label on quorate_context_outage would change its sums, because it has one series for all sites at a path.
var siteOutageDesc = prometheus.NewDesc("quorate_application_outage", "1 for an application that lost its last worker through a failure, by host name.",
	[]string{"context", "host"}, nil)

// collectSiteOutages exports one series per application.
func collectSiteOutages(ch chan<- prometheus.Metric, outages []api.Outage) {
	seen := map[[2]string]bool{} // several balancers can have the application
	for _, o := range outages {
		labels := [2]string{strings.ToValidUTF8(o.Context, "?"), strings.ToValidUTF8(o.Host, "?")}
		if !seen[labels] && len(seen) < maxOutageSeries {
			seen[labels] = true
			ch <- prometheus.MustNewConstMetric(siteOutageDesc, prometheus.GaugeValue, 1, labels[:]...)
		}
	}
}

var applicationProblemsDesc = prometheus.NewDesc("quorate_application_problems", "1 for each application that has a problem in quorate status, by code.",
	[]string{"code", "context", "host"}, nil)

func collectApplicationProblems(ch chan<- prometheus.Metric, byCode map[string][]appid.ID) {
	for code, ids := range byCode {
		for _, id := range ids[:min(len(ids), maxOutageSeries)] {
			// NewConstMetric fails for a name that is not valid UTF-8, which quorate_problems still counts.
			if m, err := prometheus.NewConstMetric(applicationProblemsDesc, prometheus.GaugeValue, 1, code, string(id.Path), id.Host); err == nil {
				ch <- m
			}
		}
	}
}

// maxOutageSeries bounds the number of series of each outage metric, and of each problem code.
const maxOutageSeries = 100

// collectOutages exports one series per context path. The outages must be sorted by path.
func collectOutages(ch chan<- prometheus.Metric, outages []api.Outage) {
	outages = slices.CompactFunc(slices.Clone(outages), func(a, b api.Outage) bool { return a.Context == b.Context })
	for _, o := range outages[:min(len(outages), maxOutageSeries)] {
		// NewConstMetric fails for a path that is not valid UTF-8, which quorate_problems still counts.
		if m, err := prometheus.NewConstMetric(outageDesc, prometheus.GaugeValue, 1, o.Context); err == nil {
			ch <- m
		}
	}
}

var rolloutDesc = prometheus.NewDesc("quorate_rollout_percent", "The new version's share of new sessions in each rollout, by state: running, paused, complete or rolled_back.",
	[]string{"context", "host", "balancer", "state"}, nil)

func collectRollouts(ch chan<- prometheus.Metric, rollouts []api.Rollout) {
	for _, r := range rollouts {
		ch <- prometheus.MustNewConstMetric(rolloutDesc, prometheus.GaugeValue, float64(r.Share()), strings.ToValidUTF8(r.Context, "?"), strings.ToValidUTF8(r.Alias, "?"),
			strings.ToValidUTF8(r.Balancer, "?"), r.State)
	}
}
