package server

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/admin"
)

func TestOutagesAreExportedByPathAndBySite(t *testing.T) {
	outages := []admin.Outage{
		{Context: "/", Host: "git.example", Balancer: "blue"},
		{Context: "/", Host: "git.example", Balancer: "green"},
		{Context: "/", Host: "sso.example"},
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		collectSiteOutages(ch, outages)
		collectOutages(ch, outages)
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		for _, m := range family.Metric {
			series := family.GetName()
			for _, label := range m.Label {
				series += " " + label.GetValue()
			}
			got = append(got, series)
		}
	}
	want := []string{"quorate_application_outage / git.example", "quorate_application_outage / sso.example", "quorate_context_outage /"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
