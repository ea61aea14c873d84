//go:build check

package packaging

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

var monitoringDir = e2ekit.Root + "/deploy/monitoring/"

// emptyWhenHealthy holds the dashboard panels that show no data while the cluster is healthy.
var emptyWhenHealthy = map[string]bool{"Active problems": true}

// optionalPanels holds the dashboard panels for features that the test's cluster does not use.
var optionalPanels = map[string]bool{"Failing health checks and outliers": true, "Floating IP holders": true, "Certificate expiry": true,
	"TLS handshake failures": true, "ACME failures": true}

// failureAlerts are the alerts that become pending when a replica and the only worker of an
// application are killed.
var failureAlerts = []string{"QuorateReplicaDown", "QuorateNoReserve", "QuorateWorkerOut", "QuorateContextWithoutWorker"}

// promtool accepts the Prometheus configuration, and the alerts fire as alerts_test.yaml specifies.
func TestCheckAlertsFireAsSpecified(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"check", "config", "prometheus.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = monitoringDir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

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
	questions := p.DashboardQueries(clusterLabels{})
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

// prometheus is a running Prometheus server.
type prometheus struct {
	t       *testing.T
	address string
	Process *localcluster.Process
}

// startPrometheus starts Prometheus with the configuration in deploy/monitoring, adapted to c's
// addresses and with one-second intervals.
func startPrometheus(t *testing.T, c *e2ekit.Cluster) *prometheus {
	t.Helper()
	text, err := os.ReadFile(monitoringDir + "prometheus.yaml")
	c.Must(err)
	rules, err := filepath.Abs(monitoringDir + "alerts.yaml")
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
	return runPrometheus(t, dir)
}

// runPrometheus starts Prometheus with the file prometheus.yaml in dir.
func runPrometheus(t *testing.T, dir string) *prometheus {
	t.Helper()
	address := e2ekit.FreeAddress(t)
	process, err := localcluster.Start(exec.Command("prometheus", "--config.file="+dir+"/prometheus.yaml",
		"--storage.tsdb.path="+dir+"/data", "--web.listen-address="+address), dir+"/log")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("the end of Prometheus's log:\n%s", process.Said(15))
		}
	})
	return &prometheus{t, address, process}
}

// GetJSON sends a GET request and decodes the response.
func (p *prometheus) GetJSON(path string, into any) error {
	resp, err := http.Get("http://" + p.address + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// CheckAlerts returns nil if all alerts were evaluated without error and the named alerts are in
// the given state.
func (p *prometheus) CheckAlerts(state string, names ...string) error {
	var a struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Name, State, Health, LastError string }
			}
		}
	}
	if err := p.GetJSON("/api/v1/rules?type=alert", &a); err != nil {
		return err
	}
	states := map[string]string{}
	for _, g := range a.Data.Groups {
		for _, r := range g.Rules {
			if r.Health != "ok" {
				return fmt.Errorf("%s: %s %s", r.Name, r.Health, r.LastError)
			}
			states[r.Name] = r.State
		}
	}
	for _, name := range names {
		if states[name] != state {
			return fmt.Errorf("%s is %q, want %s", name, states[name], state)
		}
	}
	return nil
}

// DashboardQueries returns the dashboard's queries by panel title, with variables expanded as
// Grafana would for the selected cluster.
func (p *prometheus) DashboardQueries(selected clusterLabels) map[string]string {
	p.t.Helper()
	text, err := os.ReadFile(monitoringDir + "dashboard.json")
	if err != nil {
		p.t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		p.t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "quorate", "$namespace", selected.Namespace, "$service", selected.Service, "$__rate_interval", "1m")
	all := map[string]string{}
	for _, panel := range board.Panels {
		for _, q := range panel.Targets {
			all[panel.Title] = variables.Replace(q.Expr)
		}
	}
	return all
}

// CheckQuery runs a query and returns an error if it has no results although some are wanted, or
// has results although none are wanted.
func (p *prometheus) CheckQuery(query string, wanted bool) error {
	var a struct {
		Data struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := p.GetJSON("/api/v1/query?query="+url.QueryEscape(query), &a); err != nil {
		return err
	}
	some := false
	for _, r := range a.Data.Result {
		some = some || r.Value[1] != "NaN"
	}
	if some != wanted {
		return fmt.Errorf("%d results of %s", len(a.Data.Result), query)
	}
	return nil
}
