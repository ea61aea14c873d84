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

// Panels of the dashboard that are empty until something is wrong.
var emptyInPeace = map[string]bool{"Active problems": true}

// Alerts that begin when a replica is killed, and the only worker of an application.
var forTheDead = []string{"QuorateReplicaDown", "QuorateNoReserve", "QuorateWorkerOut", "QuorateContextWithoutWorker"}

// The alerts fire when they should, and not otherwise.
func TestCheckAlerts(t *testing.T) {
	t.Parallel() // it measures nothing
	for _, args := range [][]string{{"check", "config", "prometheus.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = monitoring
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// A real Prometheus watches three replicas as deploy/monitoring says. It understands each alert, and has an
// answer to each question of the dashboard.
func TestCheckMonitoring(t *testing.T) {
	t.Parallel() // it measures nothing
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

// prometheus is a process, and where it answers.
type prometheus struct {
	t       *testing.T
	address string
}

// startPrometheus gives it the configuration of deploy/monitoring, with c's addresses, and with seconds for
// minutes.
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

// ask decodes the answer to a GET.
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

// alerts returns nil when all alerts were tried without an error, and those that are named are in this state.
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

// questions are the queries of the dashboard by the titles of their panels, as Grafana sends them.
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

// answers returns nil if a query has values, or none, as is wanted.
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
