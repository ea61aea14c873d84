// Package metrictest lists the series of a Prometheus collector.
package metrictest

import (
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// Series returns the name, the label values and the value of each series, in sorted order.
func Series(t *testing.T, collect prometheus.CollectorFunc) (all []string) {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(collect)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.Metric {
			series := family.GetName()
			for _, label := range m.Label {
				series += " " + label.GetValue()
			}
			all = append(all, fmt.Sprintf("%s %.0f", series, m.GetGauge().GetValue()+m.GetCounter().GetValue()))
		}
	}
	return all
}
