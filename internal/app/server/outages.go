package server

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin"
)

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
