package proxy

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/tally"
)

// collectWorkerMetrics sends the metric families one at a time, each sorted by its labels. The
// registry then has nothing to sort, and reads memory sequentially when it encodes the families.
func (p *Proxy) collectWorkerMetrics(ch chan<- prometheus.Metric) {
	nodes := p.table.Load().Nodes()
	slices.SortFunc(nodes, func(a, b *route.Node) int { return strings.Compare(a.Route, b.Route) })
	samples := make([]workerSample, len(nodes))
	for i, n := range nodes {
		samples[i] = p.sampleWorker(n)
	}
	for k, d := range workerGauges {
		for i := range samples {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, samples[i].gauges[k], samples[i].label)
		}
	}
	for k, d := range workerCounters {
		for i := range samples {
			ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(samples[i].counters[k]), samples[i].label)
		}
	}
	for class := 1; class < len(codes); class++ { // the label "code" sorts before "worker"
		for i := range samples {
			if s := &samples[i]; s.byClass[class] > 0 || class >= 2 {
				ch <- prometheus.MustNewConstMetric(descWorker, prometheus.CounterValue, s.byClass[class], s.label, codes[class])
			}
		}
	}
	for i := range samples {
		s := &samples[i]
		ch <- prometheus.MustNewConstSummary(descWorkerTimes, s.responses, s.seconds, nil, s.label)
	}
}

var (
	workerGauges   = [...]*prometheus.Desc{descUp, descLoad, descWeight, descWorkerNow, descLagging, descSaturated, descPoolQueue}
	workerCounters = [...]*prometheus.Desc{descNoConnect, descPoolTimeouts, descSelected}
)

// A workerSample holds the values of one worker's metrics.
type workerSample struct {
	label     string
	gauges    [len(workerGauges)]float64
	counters  [len(workerCounters)]uint64
	byClass   [len(codes)]float64 // responses by status class
	responses uint64
	seconds   float64
}

func (p *Proxy) sampleWorker(n *route.Node) workerSample {
	t := p.workers.target(n)
	var up, lagging, saturated float64
	table, record := p.table.Load(), n.Record()
	if table.ObstaclesOn(table.State(), record).AnyAvailable(record) {
		up = 1
	}
	if table.Lags(n) {
		lagging = 1
	}
	if !p.workers.checkSaturation(t, time.Now()).IsZero() {
		saturated = 1
	}
	s := workerSample{
		label:     tally.Label(n.Route),
		gauges:    [...]float64{up, float64(n.Load()), float64(n.Weight()) / 100, float64(n.InFlight()), lagging, saturated, float64(t.slots.Len())},
		counters:  [...]uint64{t.health.ConnectFailures(), t.saturation.timeouts.Load(), n.Elected()},
		responses: t.responses.Load(),
		seconds:   t.durationSum.Seconds(t.duration.Load),
	}
	for class := 1; class < len(codes); class++ {
		s.byClass[class] = float64(t.hour.Answers(class))
	}
	return s
}
