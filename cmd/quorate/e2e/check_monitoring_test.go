//go:build check

package e2e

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

	"github.com/quorate/quorate/internal/app/localcluster"
)

const monitoring = root + "/deploy/monitoring/"

// emptyWhenHealthy holds the dashboard panels that show no data while the cluster is healthy.
var emptyInPeace = map[string]bool{"Active problems": true}

// failureAlerts are the alerts that become pending when a replica and the only worker of an
// application are killed.
var forTheDead = []string{"QuorateReplicaDown", "QuorateNoReserve", "QuorateWorkerOut", "QuorateContextWithoutWorker"}

// The alerts fire exactly when they should.
func TestCheckAlerts(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"check", "config", "prometheus.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = monitoring
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// A real Prometheus scrapes three replicas with the configuration in deploy/monitoring. Every alert
// evaluates without error, and every dashboard query returns data.
func TestCheckMonitoring(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	w1 := c.worker("w1", "/shop", "/news")
	c.worker("w2", "/shop")
	traffic, _ := c.addresses()
	startUsers(t, usersConfig{Targets: traffic, Users: 4, Rate: 40, Paths: func(_, n int) string {
		return [...]string{"/shop/", "/news/", "/shop/?do=status&code=500", "/nobody/"}[n%4]
	}})
	p := startPrometheus(t, c)
	waitFor(t, patience, "Prometheus to try each alert", func() error { return p.alerts("inactive", forTheDead...) })
	questions := p.questions()
	for title, query := range questions {
		waitFor(t, patience, title, func() error { return p.answers(query, !emptyInPeace[title]) })
	}

	w1.Kill()
	c.kill(c.follower())
	waitFor(t, patience, "the alerts for the dead", func() error { return p.alerts("pending", forTheDead...) })
	for title := range emptyInPeace {
		waitFor(t, patience, title, func() error { return p.answers(questions[title], true) })
	}
}

// prometheus is a running Prometheus server.
type prometheus struct {
	t       *testing.T
	address string
}

// startPrometheus starts Prometheus with the configuration in deploy/monitoring, adapted to c's
// addresses and with one-second intervals.
func startPrometheus(t *testing.T, c *cluster) *prometheus {
	t.Helper()
	text, err := os.ReadFile(monitoring + "prometheus.yaml")
	c.must(err)
	rules, err := filepath.Abs(monitoring + "alerts.yaml")
	c.must(err)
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
	c.write(dir+"/prometheus.yaml", strings.NewReplacer(changes...).Replace(string(text)))
	p := &prometheus{t, reserve(t)}
	process, err := localcluster.Start(exec.Command("prometheus", "--config.file="+dir+"/prometheus.yaml",
		"--storage.tsdb.path="+dir+"/data", "--web.listen-address="+p.address), dir+"/log")
	c.must(err)
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("the end of Prometheus's log:\n%s", process.Said(15))
		}
	})
	return p
}

// getJSON sends a GET request and decodes the response.
func (p *prometheus) ask(path string, into any) error {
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

// checkAlerts returns nil if all alerts were evaluated without error and the named alerts are in
// the given state.
func (p *prometheus) alerts(state string, names ...string) error {
	var a struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Name, State, Health, LastError string }
			}
		}
	}
	if err := p.ask("/api/v1/rules?type=alert", &a); err != nil {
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

// dashboardQueries returns the dashboard's queries by panel title, with variables expanded as
// Grafana would.
func (p *prometheus) questions() map[string]string {
	p.t.Helper()
	text, err := os.ReadFile(monitoring + "dashboard.json")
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
	all := map[string]string{}
	for _, panel := range board.Panels {
		for _, q := range panel.Targets {
			all[panel.Title] = strings.NewReplacer("$job", "quorate", "$__rate_interval", "1m").Replace(q.Expr)
		}
	}
	return all
}

// checkQuery returns nil if the query has results exactly when wanted is true.
func (p *prometheus) answers(query string, wanted bool) error {
	var a struct {
		Data struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := p.ask("/api/v1/query?query="+url.QueryEscape(query), &a); err != nil {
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
