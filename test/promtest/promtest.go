//go:build check

// Package promtest runs a real Prometheus, and queries it with the alerts and the dashboard in
// deploy/monitoring.
package promtest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// Dir has the shipped configuration, alerts and dashboard. It ends with a slash.
var Dir = e2ekit.Root + "/deploy/monitoring/"

// ClusterLabels are the labels that the Prometheus operator gives the targets of a Helm release, beside the job.
type ClusterLabels struct {
	Namespace string `json:"namespace"`
	Service   string `json:"service"`
}

// A Server is a running Prometheus server.
type Server struct {
	t       *testing.T
	address string
	Process *localcluster.Process
}

// Start starts Prometheus with the file prometheus.yaml in dir.
func Start(t *testing.T, dir string) *Server {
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
	return &Server{t, address, process}
}

// GetJSON sends a GET request and decodes the response.
func (p *Server) GetJSON(path string, into any) error {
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
func (p *Server) CheckAlerts(state string, names ...string) error {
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
func (p *Server) DashboardQueries(selected ClusterLabels) map[string]string {
	p.t.Helper()
	text, err := os.ReadFile(Dir + "dashboard.json")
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
func (p *Server) CheckQuery(query string, wanted bool) error {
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
