package server

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

// panicReportTime is how long a component's last panic is reported as a problem.
const panicReportTime = time.Hour

// recentPanics lists this replica's components that have recently recovered from a panic. The detail
// omits the panic's value, which can contain a client's data.
func recentPanics() (list []raftnode.LocalFailure) {
	for _, t := range panics.Totals() {
		if age := time.Since(t.Last); t.Count > 0 && age < panicReportTime {
			detail := fmt.Sprintf("had a panic in a request (component %s, %d since the replica started)", t.Component, t.Count)
			list = append(list, raftnode.LocalFailure{Code: problem.RequestPanicked, Detail: detail, Age: age.Milliseconds()})
		}
	}
	return list
}

// panicCounters exports the number of recovered panics for every component, including those with none.
type panicCounters struct{}

var panicsDesc = prometheus.NewDesc("quorate_panics_total", "Requests and MCMP messages that failed because of a panic.", []string{"component"}, nil)

func (panicCounters) Describe(ch chan<- *prometheus.Desc) { ch <- panicsDesc }

func (panicCounters) Collect(ch chan<- prometheus.Metric) {
	for _, t := range panics.Totals() {
		ch <- prometheus.MustNewConstMetric(panicsDesc, prometheus.CounterValue, float64(t.Count), string(t.Component))
	}
}
