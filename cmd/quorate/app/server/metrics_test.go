package server

import (
	"io"
	"os"
	"regexp"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/config"
)

// metricNames returns all metrics that a replica can export, except go_* and process_*.
func metricNames(t *testing.T) map[string]bool {
	t.Helper()
	conf, err := config.Load(config.Source{Set: []string{"replica.name=lb1", "replica.data_dir=" + t.TempDir(),
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "mcmp.advertise.enabled=true", "admin.address=127.0.0.1:0",
		"access_log.output=" + t.TempDir() + "/access.log"}})
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{Config: conf, Logs: testLogs(t, conf, io.Discard)})
	if err := s.open(); err != nil {
		t.Fatal(err)
	}
	defer s.close()
	descriptions := make(chan *prometheus.Desc)
	go func() {
		s.registry.Describe(descriptions)
		close(descriptions)
	}()
	names := map[string]bool{}
	for d := range descriptions {
		if name := regexp.MustCompile(`fqName: "(quorate_[a-z_]+)"`).FindStringSubmatch(d.String()); name != nil {
			names[name[1]] = true
		}
	}
	if len(names) == 0 {
		t.Fatal("the registry has no metric of ours")
	}
	return names
}

// metricsInFile returns the metric names that the pattern's capture group matches in a file.
func metricsInFile(t *testing.T, file, pattern string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, name := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		names[string(name[1])] = true
	}
	return names
}

// docs/metrics.md must list exactly the metrics that a replica exports.
func TestMetricsAreDocumented(t *testing.T) {
	registered, told := metricNames(t), metricsInFile(t, "../../../../docs/metrics.md", "`(quorate_[a-z_]+)`")
	for name := range registered {
		if !told[name] {
			t.Errorf("%s is not in docs/metrics.md", name)
		}
	}
	for name := range told {
		if !registered[name] {
			t.Errorf("docs/metrics.md has %s, which no replica has", name)
		}
	}
}

// Alerts and the dashboard must use existing metrics, or they would silently show nothing.
func TestMonitoringUsesExistingMetrics(t *testing.T) {
	registered := metricNames(t)
	for _, file := range []string{"alerts.yaml", "alerts_test.yaml", "dashboard.json"} {
		names := metricsInFile(t, "../../../../deploy/monitoring/"+file, `[^:](quorate_[a-z_]+?)(?:_bucket|_sum|_count)?\b`)
		if len(names) == 0 {
			t.Errorf("%s names no metric", file)
		}
		for name := range names {
			if !registered[name] {
				t.Errorf("%s asks for %s, which no replica has", file, name)
			}
		}
	}
}
