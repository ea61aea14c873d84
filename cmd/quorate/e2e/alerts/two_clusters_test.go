//go:build check

package alerts

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/promtest"
	"github.com/quorate/quorate/test/testenv"
)

var (
	production = promtest.ClusterLabels{Namespace: "production", Service: "quorate-peers"}
	staging    = promtest.ClusterLabels{Namespace: "staging", Service: "quorate-peers"}
)

const twoClustersConfig = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: quorate
    file_sd_configs: [{files: [targets.json], refresh_interval: 1s}]
`

// A real Prometheus scrapes two clusters under one job. An upgrade of the rules raises no alert. If one
// cluster loses its quorum, and then all of its targets, the critical alerts name only that cluster.
func TestCheckAlertsNameOneOfTwoClusters(t *testing.T) {
	t.Parallel()
	clusters := map[promtest.ClusterLabels]*e2ekit.Cluster{production: e2ekit.StartCluster(t), staging: e2ekit.StartCluster(t)}
	failing := clusters[production]
	dir := t.TempDir()
	releasedRules, err := exec.Command("git", "show", e2ekit.Schema8Release+":deploy/monitoring/alerts.yaml").Output()
	failing.Must(err)
	failing.WriteFile(dir+"/alerts.yaml", string(releasedRules))
	failing.WriteFile(dir+"/prometheus.yaml", twoClustersConfig)
	writeTargets(t, dir, clusters)
	p := promtest.Start(t, dir)
	awaitResult(t, p, `count(quorate_ready{job="quorate"} == 1) == 6`)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the released rules", func() error { return p.CheckAlerts("inactive", "QuorateNoLeader") })

	rules, err := os.ReadFile(promtest.Dir + "alerts.yaml")
	failing.Must(err)
	failing.WriteFile(dir+"/alerts.yaml", string(rules))
	failing.Must(p.Process.Signal(syscall.SIGHUP))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the new rules", func() error {
		return p.CheckAlerts("inactive", "QuorateNoLeader", "QuorateNoReplicaReady")
	})
	failing.Must(p.CheckQuery(`last_over_time(ALERTS{alertstate="firing"}[1h]) or ALERTS{severity="critical"}`, false))

	failing.KillReplica(0)
	failing.KillReplica(1)
	awaitCriticalAlert(t, p, "QuorateNoLeader", production)
	awaitResult(t, p, p.DashboardQueries(production)["Failure tolerance"]+" == 0")
	awaitResult(t, p, p.DashboardQueries(staging)["Failure tolerance"]+" == 1")
	awaitResult(t, p, "count("+p.DashboardQueries(staging)["Raft leadership"]+") == 3")

	delete(clusters, production)
	writeTargets(t, dir, clusters)
	awaitCriticalAlert(t, p, "QuorateNoReplicaReady", production)
	failing.Must(p.CheckQuery(`last_over_time(ALERTS{severity="critical", namespace!="production"}[1h])`, false))
}

// writeTargets writes the file from which Prometheus discovers the clusters' replicas.
func writeTargets(t *testing.T, dir string, clusters map[promtest.ClusterLabels]*e2ekit.Cluster) {
	t.Helper()
	var groups []map[string]any
	for labels, c := range clusters {
		var targets []string
		for _, r := range c.Replicas {
			targets = append(targets, r.Admin)
		}
		groups = append(groups, map[string]any{"labels": labels, "targets": targets})
	}
	text, err := json.Marshal(groups)
	if err == nil {
		err = os.WriteFile(dir+"/targets.json", text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func awaitResult(t *testing.T, p *promtest.Server, query string) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, query, func() error { return p.CheckQuery(query, true) })
}

// awaitCriticalAlert waits until an alert fires with the labels of a cluster, and its summary names them. The
// short form also accepts a pending alert.
func awaitCriticalAlert(t *testing.T, p *promtest.Server, name string, of promtest.ClusterLabels) {
	t.Helper()
	states := testenv.IfShort([]string{"pending", "firing"}, []string{"firing"})
	e2ekit.WaitFor(t, e2ekit.Timeout+time.Minute, name, func() error {
		var response struct {
			Data struct {
				Alerts []struct {
					State               string
					Labels, Annotations map[string]string
				}
			}
		}
		if err := p.GetJSON("/api/v1/alerts", &response); err != nil {
			return err
		}
		for _, a := range response.Data.Alerts {
			if a.Labels["alertname"] != name || a.Labels["severity"] != "critical" || !slices.Contains(states, a.State) {
				continue
			}
			hasLabels := promtest.ClusterLabels{Namespace: a.Labels["namespace"], Service: a.Labels["service"]} == of
			if hasLabels && strings.Contains(a.Annotations["summary"], of.Namespace+"/"+of.Service) {
				return nil
			}
		}
		return fmt.Errorf("the alerts are %v", response.Data.Alerts)
	})
}
