//go:build check

package proxy_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/statusmetrics"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/failuresource"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// The times of a pattern, since the start.
const (
	faultAt        = 2 * time.Minute
	repairAt       = faultAt + 15*time.Minute
	endAt          = repairAt + 15*time.Minute
	scrapeInterval = 15 * time.Second
)

var shopID = appid.ID{Host: "shop.example", Path: "/"}

// A site is shop.example on three workers behind one replica, in virtual time.
type site struct {
	*ageingReplica
	pattern
	began   time.Time
	running sync.WaitGroup
	memory  clusterstatus.Memory
	view    clusterstatus.View
	current api.Status
	console http.Handler        // the overview page
	series  map[string][]string // the scraped values, in promtool's notation
}

func startSite(t *testing.T, p pattern) *site {
	s := &site{ageingReplica: newAgeingReplica(t), pattern: p, began: time.Now(), series: map[string][]string{}}
	for i, name := range []fsm.JVMRoute{"w1", "w2", "w3"} {
		node := fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8080 + i, Balancer: "shop", Sticky: true, Cookie: "JSESSIONID"}
		s.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: &node},
			fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: name, Load: 100})
		s.tell(fsm.OpEnable, name)
	}
	s.configure(p.rule)
	s.console = s.newOverview()
	go s.RunApplicationMonitor(t.Context(), func() error {
		if p.failsCheck && s.isFaulty() {
			return errors.New("no response")
		}
		return nil
	})
	return s
}

// newOverview returns the console's start page.
func (s *site) newOverview() http.Handler {
	return console.New(console.Config{
		Log:           slog.New(slog.DiscardHandler),
		HeadlineParts: func(*api.Status) (state, rest string) { return "", "" },
		MayStop:       func(*api.Status, *api.Replica) (bool, string) { return false, "" },
		Status:        func() api.Status { return s.current },
		Traffic:       func(context.Context) api.TrafficHistory { return api.TrafficHistory{} },
		History:       func(api.HistoryQuery) (api.History, error) { return api.History{}, nil },
		Workers: func() api.Workers {
			workers, _ := s.view.Workers(raftnode.Applied{State: s.state}, nil)
			return workers
		},
	}).Pages()["GET /{$}"]
}

// consoleSaysHealthy reports whether the console calls the site healthy.
func (s *site) consoleSaysHealthy() bool {
	page := httptest.NewRecorder()
	s.console.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
	if page.Code != http.StatusOK {
		s.t.Fatalf("the console responded with %d:\n%s", page.Code, page.Body)
	}
	return strings.Contains(page.Body.String(), "All applications are healthy")
}

func (s *site) tell(op fsm.Op, worker fsm.JVMRoute) {
	s.apply(fsm.Command{Op: op, Origin: fsm.FromWorker, Route: worker, Aliases: []string{shopID.Host}, Contexts: []fsm.Path{shopID.Path}})
}

// configure applies the shared settings with a rule, which can be empty.
func (s *site) configure(rule string) {
	text := "shared:\n  rules: [" + rule + "]\n"
	if s.hasCheck {
		text += "  applications: [{context: /, hosts: [shop.example], health_check: {path: '" + s.monitoredPath() + "'}}]\n"
	}
	cfg, err := config.LoadShared("shared.yaml", []byte(text))
	if err != nil {
		s.t.Fatal(text, err)
	}
	s.apply(fsm.Command{Op: fsm.OpSettings, Settings: sharedsettings.FromConfig(cfg.Shared, 1)})
}

func (s *site) isFaulty() bool {
	since := time.Since(s.began) - faultAt
	if since < 0 || since >= repairAt-faultAt {
		return false
	}
	return s.lasts == 0 || since%cmp.Or(s.every, time.Hour) < s.lasts
}

// send sends the requests of a flow until the end.
func (s *site) send(f flow) {
	random := rand.New(rand.NewPCG(1, 2))
	for n := 1; time.Since(s.began) < endAt; n++ {
		call := proxy.Call{Client: netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}), Patience: cmp.Or(f.patience, time.Hour), Pause: f.pause}
		if f.isOneClient || s.hasOneAddress {
			call.Client = netip.MustParseAddr("198.51.100.7")
		}
		call.Headers = strings.ReplaceAll(f.line, "*", strconv.Itoa(n)) + " HTTP/1.1\r\nHost: shop.example\r\n" + f.headers + "\r\n"
		isChosen := f.oneIn == 0 || n%f.oneIn == 0
		isFaulty := f.fault != nil && isChosen && (f.isAlwaysFaulty || s.isFaulty())
		s.running.Go(func() {
			s.Play(call, func(worker string) proxy.Reply {
				if isFaulty && (f.onlyOn == "" || f.onlyOn == worker) {
					return *f.fault
				}
				return cmp.Or(f.usual, proxy.Reply{Status: 200})
			})
		})
		time.Sleep(time.Duration((0.8 + 0.4*random.Float64()) * float64(time.Second) / f.rate))
	}
}

// run plays the pattern, and scrapes the metrics.
func (s *site) run() {
	for _, f := range slices.Concat(s.background(), s.flows) {
		s.running.Go(func() { s.send(f) })
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(s.Proxy, statusmetrics.Collector(func() (api.Status, *fsm.State) { return s.current, s.state }))
	const step = 5 * time.Second
	wasFaulty := false
	for now := time.Duration(0); now <= endAt; now += step {
		if s.isFaulty() != wasFaulty {
			wasFaulty = !wasFaulty
			s.changeWorkers(wasFaulty)
		}
		s.updateStatus()
		if now == s.acceptsRuleAt && now > 0 {
			s.configure(s.shownRule())
		}
		if now%scrapeInterval == 0 {
			s.scrape(registry)
		}
		time.Sleep(step)
	}
	s.running.Wait()
}

func (s *site) changeWorkers(isFaulty bool) {
	op := fsm.OpEnable
	if isFaulty {
		op = cmp.Or(s.message, fsm.OpStop)
	}
	for _, name := range s.stops {
		s.tell(op, name)
	}
}

func (s *site) updateStatus() {
	report := raftnode.Report{Ready: true, Applications: s.ApplicationErrors()}
	for _, f := range s.HealthFindings() {
		report.Unhealthy = append(report.Unhealthy, raftnode.Unhealthy{Route: fsm.JVMRoute(f.Node.Route), VHost: f.VHost,
			Context: f.Context.Path, Alias: shopID.Host, State: f.State, AllFailing: f.AllFailing})
	}
	s.view = clusterstatus.View{Now: time.Now(), Table: s.Table(), Members: []raftnode.Member{{Name: "lb1", Self: true, Reachable: true, Report: report}}}
	s.current, s.memory = clusterstatus.BuildAndRemember(&clusterstatus.Input{
		View: s.view, State: s.state, Previous: s.memory, Config: new(config.Config), LatestConfig: new(config.Config), Undeployed: s.Undeployed(),
		Raft: raftnode.Status{ClusterID: "ours", Leader: "lb1"}, Deployed: clusterstatus.CountDeployed(s.Table().Nodes(), nil),
	})
}

// shownRule returns the rule that `quorate status` prints.
func (s *site) shownRule() string {
	for _, f := range slices.Concat(s.current.Workers.Failing, s.current.Workers.Affected) {
		query, err := requestlog.ParseQuery(failuresource.Query(shopID, f.Cause, f.Errors), "lb1", time.Now())
		if err != nil {
			s.t.Fatal(err)
		}
		if source := failuresource.Find(shopID, s.Requests(query).Requests); source != nil {
			return source.Rule
		}
	}
	s.t.Error("the status shows no rule")
	return ""
}

// scrape records the counters and gauges.
func (s *site) scrape(registry *prometheus.Registry) {
	families, err := registry.Gather()
	if err != nil {
		s.t.Fatal(err)
	}
	values := map[string]string{}
	if s.current.Clients == problem.ClientsServed {
		values["status_says_served"] = "1"
		if !slices.ContainsFunc(s.current.Problems, func(p api.Problem) bool { return p.Context != "" }) {
			values["status_says_healthy"] = "1"
		}
	}
	if s.consoleSaysHealthy() {
		values["console_says_healthy"] = "1"
	}
	for _, family := range families {
		for _, m := range family.Metric {
			name := family.GetName() + `{job="quorate",instance="lb1"`
			for _, label := range m.Label {
				if label.GetValue() != "" {
					name += fmt.Sprintf(",%s=%q", label.GetName(), label.GetValue())
				}
			}
			if m.Counter != nil || m.Gauge != nil {
				values[name+"}"] = fmt.Sprintf("%.0f", m.GetCounter().GetValue()+m.GetGauge().GetValue())
			}
		}
	}
	for name := range values {
		if s.series[name] == nil {
			s.series[name] = slices.Repeat([]string{"_"}, int(time.Since(s.began)/scrapeInterval))
		}
	}
	for name, earlier := range s.series {
		s.series[name] = append(earlier, cmp.Or(values[name], "stale"))
	}
}

// A claim says whether a PromQL expression has a result at some time.
type claim struct {
	expression string
	at         time.Duration
	holds      bool
}

// checkClaims evaluates the shipped rules on the series with promtool.
func checkClaims(t *testing.T, series map[string][]string, claims []claim) {
	type object = map[string]any
	var input, tests []object
	for name, values := range series {
		input = append(input, object{"series": name, "values": strings.Join(values, " ")})
	}
	for _, c := range claims {
		want := []object{}
		if c.holds {
			want = append(want, object{"labels": "{}", "value": 1})
		}
		tests = append(tests, object{"expr": "group(" + c.expression + ")", "eval_time": c.at.String(), "exp_samples": want})
	}
	rules, pathErr := filepath.Abs("../deploy/monitoring/alerts.yaml")
	text, jsonErr := json.Marshal(object{"rule_files": []string{rules}, "evaluation_interval": scrapeInterval.String(),
		"tests": []object{{"interval": scrapeInterval.String(), "input_series": input, "promql_expr_test": tests}}})
	file := filepath.Join(t.TempDir(), "test.yaml")
	if err := errors.Join(pathErr, jsonErr, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if output, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, output)
	}
}
