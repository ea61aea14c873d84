package server

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// shortagesOf lists the applications that have fewer available workers than their min_workers.
// statusOf is called at most once per worker.
func shortagesOf(s *fsm.State, unhealthy clusterHealth, statusOf func(*fsm.Node) workerStatus) []admin.Shortage {
	var last workerStatus
	return history.ShortagesOf(s, func(n *fsm.Node, vhost int, c *fsm.Context) bool {
		if h := unhealthy[n.Route][vhostContext{vhost, c.Path}]; h != nil && !h.Available && !h.allFailing {
			return false
		}
		if last.node == nil || last.node.Route != n.Route {
			last = statusOf(n)
			last.node = n
		}
		return last.acceptsNewSessions(c)
	})
}

// applicationProblems reports the applications that have no available worker or too few, and stores
// the outages and shortages in sums.
func applicationProblems(s *fsm.State, workers []workerStatus, unhealthy clusterHealth, sums *admin.WorkerSums) []admin.Problem {
	byRoute := make(map[fsm.JVMRoute]workerStatus, len(workers))
	for _, w := range workers {
		byRoute[w.node.Route] = w
	}
	sums.Outages = history.OutagesOf(s)
	sums.Shortages = shortagesOf(s, unhealthy, func(n *fsm.Node) workerStatus { return byRoute[n.Route] })

	unavailable := applicationProblem{Problem: admin.Problem{Code: problem.NoUsableWorker}}
	few := applicationProblem{Problem: admin.Problem{Code: problem.FewWorkers}}
	for _, o := range sums.Outages {
		if !isHeldOnAllWorkers(s, o.Context, o.Aliases) {
			unavailable.add(o.Context, o.Aliases, o.Why)
			if o.Since.After(unavailable.Since) {
				unavailable.Since = o.Since
			}
		}
	}
	problems := availabilityProblems(workers, s.Settings().UseAlias != "false")
	for _, x := range sums.Shortages {
		switch {
		case isHeldOnAllWorkers(s, x.Context, x.Hosts):
		case x.Available > 0:
			few.add(x.Context, x.Hosts, x.Why())
		case len(s.OutagesAt(fsm.Path(x.Context))) == 0 && (len(problems) == 0 || problems[0].Context != x.Context): // otherwise it is already reported
			unavailable.add(x.Context, x.Hosts, x.Why())
		}
	}
	return slices.Concat(problems, unavailable.finish("no available worker for "), few.finish("too few workers for "))
}

// isHeldOnAllWorkers reports whether an operator has taken an application out of service on all of the
// given hosts, so that it is unavailable on purpose.
func isHeldOnAllWorkers(s *fsm.State, path string, hosts []string) bool {
	return slices.ContainsFunc(s.AppHolds(), func(h fsm.AppHold) bool {
		isOtherHost := func(host string) bool { return fsm.Lower(host) != h.Alias }
		return string(h.Path) == path && (h.Alias == "" || len(hosts) > 0 && !slices.ContainsFunc(hosts, isOtherHost))
	})
}

// applicationProblem combines several applications into one problem.
type applicationProblem struct {
	admin.Problem
	paths, reasons []string
}

func (p *applicationProblem) add(path string, hosts []string, why string) {
	if p.paths == nil {
		p.Context = path
		if len(hosts) > 0 && hosts[0][0] != '*' {
			p.Alias = hosts[0]
		}
	}
	p.paths, p.reasons = append(p.paths, path), append(p.reasons, why)
}

// finish returns the problem, or nil if no application was added.
func (p *applicationProblem) finish(prefix string) []admin.Problem {
	if p.paths == nil {
		return nil
	}
	details := make([]string, len(p.paths))
	for i, path := range p.paths {
		details[i] = path + " (" + p.reasons[i] + ")"
	}
	p.Summary = prefix + textfmt.Some(slices.Compact(p.paths), 3)
	p.Detail = prefix + textfmt.Some(details, 3)
	return []admin.Problem{p.Problem}
}

var outageDesc = prometheus.NewDesc("quorate_context_outage", "1 for an application that lost its last worker through a failure.", []string{"context"}, nil)

// maxOutageSeries bounds the number of series of quorate_context_outage.
const maxOutageSeries = 100

// collectOutages exports one series per context path. The outages must be sorted by path.
func collectOutages(ch chan<- prometheus.Metric, outages []admin.Outage) {
	outages = slices.CompactFunc(outages, func(a, b admin.Outage) bool { return a.Context == b.Context })
	for _, o := range outages[:min(len(outages), maxOutageSeries)] {
		// NewConstMetric fails for a path that is not valid UTF-8, which quorate_problems still counts.
		if m, err := prometheus.NewConstMetric(outageDesc, prometheus.GaugeValue, 1, o.Context); err == nil {
			ch <- m
		}
	}
}
