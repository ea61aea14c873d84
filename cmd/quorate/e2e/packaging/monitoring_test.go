//go:build check

package packaging

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/promtest"
)

// emptyWhenHealthy holds the dashboard panels that show no data while the cluster is healthy.
var emptyWhenHealthy = map[string]bool{"Active problems": true}

// optionalPanels holds the dashboard panels for features that the test's cluster does not use.
var optionalPanels = map[string]bool{"Failing health checks and outliers": true, "Floating IP holders": true, "Certificate expiry": true,
	"TLS handshake failures": true, "ACME failures": true}

// failureAlerts are the alerts that become pending when a replica and the only worker of an
// application are killed.
var failureAlerts = []string{"QuorateReplicaDown", "QuorateNoReserve", "QuorateWorkerOut", "QuorateContextWithoutWorker"}

// A real Prometheus scrapes three replicas with the configuration in deploy/monitoring. Every alert
// evaluates without error, and every dashboard query returns data.
func TestCheckMonitoringWorksWithPrometheus(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	w1 := c.StartWorker("w1", "/shop", "/news")
	c.StartWorker("w2", "/shop")
	traffic, _ := c.Addresses()
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 4, Rate: 40, MayFail: true, Visit: func(user *loadgen.Client) {
		path := [...]string{"/shop/", "/news/", "/news/", "/nobody/"}[user.Visits%4]
		// The errors are in /news, which has one worker. Round-robin could send all errors of /shop to
		// the same worker, which would rightly be an outlier. They are too rare to make /news failing.
		if user.Visits%80 == 2 {
			path = "/news/?do=status&code=500"
		}
		user.Send(loadgen.Request{Path: path})
	}})
	p := startPrometheus(t, c)
	e2ekit.WaitFor(t, e2ekit.Timeout, "Prometheus to try each alert", func() error { return p.CheckAlerts("inactive", failureAlerts...) })
	questions := p.DashboardQueries(promtest.ClusterLabels{})
	for title, query := range questions {
		e2ekit.WaitFor(t, e2ekit.Timeout, title, func() error { return p.CheckQuery(query, !emptyWhenHealthy[title] && !optionalPanels[title]) })
	}

	w1.Kill()
	c.KillReplica(c.FollowerIndex())
	e2ekit.WaitFor(t, e2ekit.Timeout, "the alerts for the dead", func() error { return p.CheckAlerts("pending", failureAlerts...) })
	for title := range emptyWhenHealthy {
		e2ekit.WaitFor(t, e2ekit.Timeout, title, func() error { return p.CheckQuery(questions[title], true) })
	}
}

// startPrometheus starts Prometheus with the configuration in deploy/monitoring, adapted to c's
// addresses and with one-second intervals.
func startPrometheus(t *testing.T, c *e2ekit.Cluster) *promtest.Server {
	t.Helper()
	text, err := os.ReadFile(promtest.Dir + "prometheus.yaml")
	c.Must(err)
	rules, err := filepath.Abs(promtest.Dir + "alerts.yaml")
	c.Must(err)
	changes := []string{"[alerts.yaml]", "[" + strconv.Quote(rules) + "]", "15s", "1s"}
	for _, r := range c.Replicas {
		changes = append(changes, strconv.Quote(r.Name+":7302"), strconv.Quote(r.Admin))
	}
	for i := 0; i < len(changes); i += 2 {
		if !strings.Contains(string(text), changes[i]) {
			t.Fatalf("prometheus.yaml has no %s", changes[i])
		}
	}
	dir := t.TempDir()
	c.WriteFile(dir+"/prometheus.yaml", strings.NewReplacer(changes...).Replace(string(text)))
	return promtest.Start(t, dir)
}
