package statusmetrics

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/metrictest"
)

func TestOutagesAreExportedByPathAndBySite(t *testing.T) {
	outages := []api.Outage{
		{Context: "/", Host: "git.example", Balancer: "blue"},
		{Context: "/", Host: "git.example", Balancer: "green"},
		{Context: "/", Host: "sso.example"},
	}
	got := metrictest.Series(t, func(ch chan<- prometheus.Metric) {
		collectSiteOutages(ch, outages)
		collectOutages(ch, outages)
	})
	wantEqual(t, got, []string{"quorate_application_outage / git.example 1", "quorate_application_outage / sso.example 1", "quorate_context_outage / 1"})
}

func TestOutageSeriesAreBounded(t *testing.T) {
	var outages []api.Outage
	for i := range maxOutageSeries + 1 {
		outages = append(outages, api.Outage{Context: fmt.Sprint("/", i)})
	}
	got := metrictest.Series(t, func(ch chan<- prometheus.Metric) { collectSiteOutages(ch, outages) })
	wantEqual(t, len(got), maxOutageSeries)
}

func TestProblemsAndRolloutsAreExportedByApplication(t *testing.T) {
	got := metrictest.Series(t, func(ch chan<- prometheus.Metric) {
		collectApplicationProblems(ch, map[string][]appid.ID{"failing": {{Host: "a", Path: "/shop"}, {Path: "/\xff"}}})
		collectRollouts(ch, []api.Rollout{{Context: "/shop", Alias: "a", Balancer: "staging", State: "paused", Percent: 25}})
	})
	wantEqual(t, got, []string{"quorate_application_problems failing /shop a 1", "quorate_rollout_percent staging /shop a paused 25"})
}

func TestAffectedApplicationIsExportedWithoutAProblem(t *testing.T) {
	var status api.Status
	status.Workers.Affected = []api.FailingApplication{{Context: "/shop", Host: "a"}, {Context: "/\xff"}}
	got := metrictest.Series(t, Collector(func() (api.Status, *fsm.State) { return status, fsm.New() }).Collect)
	got = slices.DeleteFunc(got, func(series string) bool { return strings.HasSuffix(series, " 0") })
	wantEqual(t, got, []string{"quorate_application_affected /shop a 1"})
}

// A pedantic registry refuses a metric that the collector has not described.
func TestEveryMetricIsDescribed(t *testing.T) {
	var status api.Status
	status.Problems = []api.Problem{{Code: "example"}, {Code: "example"}}
	status.Rollouts = []api.Rollout{{Context: "/shop"}}
	status.Workers.Affected = []api.FailingApplication{{Context: "/shop"}}
	status.Workers.Outages = []api.Outage{{Context: "/api"}}
	collector := Collector(func() (api.Status, *fsm.State) { return status, fsm.New() })
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collector)
	if _, err := registry.Gather(); err != nil {
		t.Error(err)
	}
	wantEqual(t, slices.Contains(metrictest.Series(t, collector.Collect), "quorate_problems example 2"), true)
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
