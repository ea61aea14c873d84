package handover

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A countingProcess has a counter for each worker, a histogram and a gauge.
type countingProcess struct {
	t         *testing.T
	requests  *prometheus.CounterVec
	durations prometheus.Histogram
	inherited Counters
	metrics   prometheus.Gatherer
	sent      Totals
}

func newCountingProcess(t *testing.T, buckets ...float64) *countingProcess {
	p := &countingProcess{t: t,
		requests:  prometheus.NewCounterVec(prometheus.CounterOpts{Name: "requests"}, []string{"worker"}),
		durations: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "durations", Buckets: buckets}),
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(p.requests, p.durations, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "up"}, func() float64 { return 1 }))
	p.metrics = p.inherited.Include(registry)
	return p
}

func (p *countingProcess) serve(worker string, seconds float64) {
	p.requests.WithLabelValues(worker).Inc()
	p.durations.Observe(seconds)
}

func (p *countingProcess) sendTo(next *countingProcess) {
	families, _ := p.metrics.Gather()
	var sent, received Message
	sent.Counters, p.sent = p.sent.Increase(families)
	text, _ := json.Marshal(sent)
	if err := json.Unmarshal(text, &received); err != nil {
		p.t.Fatal(err)
	}
	next.inherited.Add(received.Counters)
}

func (p *countingProcess) want(want string) {
	p.t.Helper()
	families, err := p.metrics.Gather()
	var got []string
	for _, family := range families {
		for _, m := range family.Metric {
			name := family.GetName()
			for _, label := range m.Label {
				name = label.GetValue()
			}
			if m.Gauge != nil {
				got = append(got, fmt.Sprint(name, "=", m.Gauge.GetValue()))
			} else {
				got = append(got, fmt.Sprint(name, valuesOf(m)))
			}
		}
	}
	if text := strings.Join(got, " "); text != want || err != nil {
		p.t.Errorf("got %s and %v, want %s", text, err, want)
	}
}

func TestEachRequestIsCountedOnceAcrossRestarts(t *testing.T) {
	first, second, third := newCountingProcess(t, 1), newCountingProcess(t, 1), newCountingProcess(t, 1)
	first.serve("w1", 1)
	first.sendTo(second)
	first.sendTo(second)
	second.want("durations[1 1 1] w1[1] up=1")
	second.serve("w1", 2)
	second.sendTo(third)
	first.serve("w1", 4)
	first.sendTo(third) // it has been adopted
	third.want("durations[3 7 1] w1[3] up=1")
}

func TestSeriesThatStartsAgainInAnOldProcessOnlyIncreasesTheSum(t *testing.T) {
	old, next := newCountingProcess(t, 1), newCountingProcess(t, 1)
	for range 3 {
		old.serve("w1", 0)
	}
	old.sendTo(next)
	old.requests.DeleteLabelValues("w1") // the worker is removed, and registers again
	old.serve("w1", 0)
	old.sendTo(next)
	next.want("durations[4 0 4] w1[4] up=1")
}

func TestInheritedSeriesEndsWithItsSubject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := newCountingProcess(t, 1), newCountingProcess(t, 1)
		for _, worker := range []string{"stays", "removed", "returns", "unknown"} {
			old.serve(worker, 0)
		}
		old.sendTo(next)
		for _, worker := range []string{"stays", "removed", "returns", "returns"} {
			next.serve(worker, 0)
		}
		next.want("durations[8 0 8] removed[2] returns[3] stays[2] unknown[1] up=1")
		next.requests.DeleteLabelValues("removed")
		next.requests.DeleteLabelValues("returns")
		next.serve("returns", 0)
		time.Sleep(seriesRetention + time.Second)
		next.want("durations[9 0 9] returns[1] stays[2] up=1")
	})
}

func TestHistogramWithOtherBucketsIsNotInherited(t *testing.T) {
	old, next := newCountingProcess(t, 1, 2), newCountingProcess(t, 1)
	old.serve("w1", 1)
	old.sendTo(next)
	next.want("durations[0 0 0] w1[1] up=1")
}
