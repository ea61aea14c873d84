package server

import (
	"runtime"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/admin/control/status/statusmetrics"
	"github.com/quorate/quorate/fsm"
)

// registerMetrics registers the metrics of all components. docs/metrics.md lists them.
func (s *Server) registerMetrics() {
	build := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "quorate_build_info",
		Help:        "Always 1. The labels contain the version of the binary.",
		ConstLabels: prometheus.Labels{"version": s.options.Version, "revision": s.options.Revision, "goversion": runtime.Version()},
	}, func() float64 { return 1 })
	ready := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "quorate_ready", Help: "1 if this replica is ready to receive traffic."},
		func() float64 { return oneIf(len(s.notReady()) == 0) })
	differs := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "quorate_config_differs", Help: "Shared settings whose value in a configuration file differs from the cluster's value, across all replicas."},
		func() float64 { return float64(s.countDrift()) })
	s.registry.MustRegister(build, ready, differs, s.certificates, workerGauges{s.queries}, statusmetrics.Collector(s.statusAndState), s.replica, s.proxy, s.concurrency,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	s.trafficMetrics.MustRegister(s.proxy, s.concurrency)
	if s.cfg.Metrics.PerWorker {
		s.registry.MustRegister(healthGauges{s.proxy})
	}
	s.registry.MustRegister(&s.floating, acmeMetrics{s}, panicCounters{})
	s.registry.MustRegister(s.mcmp.Collectors()...)
	s.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_log_dropped_total",
		Help: "Process log lines that were dropped."}, func() float64 { return float64(s.options.Logs.Dropped()) }))
	s.registerTraceMetrics()
	if s.access != nil {
		s.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_access_log_dropped_total",
			Help: "Access log lines that were dropped."}, func() float64 { return float64(s.access.Dropped()) }))
	}
}

// gatherer returns the metrics of the replica, which include what its old processes have counted.
func (s *Server) gatherer() prometheus.Gatherer { return s.old.counters.Include(s.registry) }

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// workerGauges exports the numbers of workers, contexts and holds.
type workerGauges struct{ queries *query.Service }

var (
	workersDesc  = prometheus.NewDesc("quorate_workers", "Registered workers by status.", []string{"status"}, nil)
	contextsDesc = prometheus.NewDesc("quorate_contexts", "Contexts by effective status.", []string{"status"}, nil)
	holdsDesc    = prometheus.NewDesc("quorate_holds", "Active drains and holds on workers and applications.", nil, nil)
)

func (workerGauges) Describe(ch chan<- *prometheus.Desc) {
	ch <- workersDesc
	ch <- contextsDesc
	ch <- holdsDesc
}

func (g workerGauges) Collect(ch chan<- prometheus.Metric) {
	workers := map[string]int{}
	contexts := map[string]int{}
	holds := 0
	list := g.queries.Workers()
	for _, w := range list.Workers {
		workers[w.Status]++
		if w.Hold != nil {
			holds++
		}
		for _, c := range w.Contexts {
			contexts[strings.ToLower(c.Effective)]++
			if c.Hold != nil && !c.Hold.AllWorkers {
				holds++
			}
		}
	}
	for status, n := range workers {
		ch <- prometheus.MustNewConstMetric(workersDesc, prometheus.GaugeValue, float64(n), status)
	}
	for status, n := range contexts {
		ch <- prometheus.MustNewConstMetric(contextsDesc, prometheus.GaugeValue, float64(n), status)
	}
	ch <- prometheus.MustNewConstMetric(holdsDesc, prometheus.GaugeValue, float64(holds+len(list.Applications)))
}

// statusAndState implements statusmetrics.Collector.
func (s *Server) statusAndState() (api.Status, *fsm.State) {
	return s.currentStatus(), s.replica.State().State
}
