package cli

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

// replicatedObstacles holds the command that gives the worker b an obstacle.
var replicatedObstacles = map[string]fsm.Command{
	"down":     {Op: fsm.OpStatus, Route: "b", Load: -1},
	"stopped":  {Op: fsm.OpStop, Route: "b", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
	"disabled": {Op: fsm.OpDisable, Route: "b", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
	"held":     {Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Route: "b"},
	"drained":  {Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: "b", Context: "/shop"},
	"standby":  {Op: fsm.OpWeight, Origin: fsm.FromOperator, By: "ops", Route: "b"},
	"withheld": (&fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "b", Plan: fsm.DefaultRolloutPlan()}).Command(fsm.RolloutStart, fsm.Figures{}),
}

// stateWithObstacles returns a state in which the workers a and b have /shop, and b has those of the
// obstacles that are replicated.
func stateWithObstacles(t *testing.T, obstacles []string) *fsm.State {
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 2,
		HealthCheck: fsm.HealthCheck{Path: "/up", Interval: 1000, Timeout: 1000, Rise: 1, Fall: 1}}}
	commands := []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}}
	for _, r := range []fsm.JVMRoute{"a", "b"} {
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: r, Config: &fsm.NodeConfig{Balancer: "mycluster", Domain: string(r), Type: "ajp", Host: string(r), Port: 8009}},
			fsm.Command{Op: fsm.OpEnable, Route: r, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			fsm.Command{Op: fsm.OpStatus, Route: r, Load: 100})
	}
	for _, name := range slices.Backward(obstacles) { // the start of a rollout can end a hold
		if c, ok := replicatedObstacles[name]; ok {
			commands = append(commands, c)
		}
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1000, Commands: commands})
	if err != nil || slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Code != fsm.OK }) {
		t.Fatalf("%v: %v %+v", obstacles, err, results)
	}
	return state
}

// A modelReplica has a routing table with what it has observed about the worker b.
type modelReplica struct {
	table  *route.Table
	probe  clusterstatus.Probe
	report raftnode.Report
}

func newModelReplica(state *fsm.State, obstacles []string) *modelReplica {
	r := &modelReplica{table: proxy.TableOf(state), report: raftnode.Report{Ready: true, Addresses: raftnode.Addresses{Traffic: []string{":80"}}}}
	has := func(name string) bool { return slices.Contains(obstacles, name) }
	b := r.table.Node("b")
	if has("lagging") {
		r.delayResponsesOf(b)
	}
	if has("avoided") {
		r.failNewSessionsOf(b)
	}
	b.SetSlow(has("slow") || has("silent"))
	if has("silent") {
		r.probe.SilentSince = time.Now().Add(-time.Minute)
		b.SilentSince.Store(&r.probe.SilentSince)
	}
	if has("unreachable") {
		b.Doubt("timeout", false)
		r.probe.Unreachable, r.report.Unreachable = true, []fsm.JVMRoute{"b"}
	}
	for range 3 {
		b.Denies(has("denies_all"))
	}
	for d := range r.table.Deployments() {
		d.Context.SetChecked(d.Node != b || !has("unchecked"))
		switch {
		case has("check_ignored"), d.Node == b && has("fails_check"):
			r.markUnhealthy(d, route.HealthUnhealthy, has("check_ignored"))
		case d.Node == b && has("ejected"):
			r.markUnhealthy(d, route.HealthEjected, false)
		}
	}
	r.report.Obstacles = clusterstatus.ObstaclesToReport(r.table)
	return r
}

// delayResponsesOf sends new sessions, during which one worker becomes a hundred times slower.
func (r *modelReplica) delayResponsesOf(slow *route.Node) {
	for d := range r.table.Deployments() {
		d.Context.SetChecked(true)
	}
	for i := range 1200 {
		f, sent := newShopRequest(), time.Now().Add(time.Duration(i)*time.Second)
		f.Now = sent.UnixNano()
		d := route.Decide(r.table, f)
		d.Begin()
		d.Sent(sent)
		took := 10 * time.Millisecond
		if d.Node == slow && i >= 400 {
			took = time.Second
		}
		d.HeadersArrived(http.StatusOK, took)
		d.End()
	}
}

// failNewSessionsOf sends new sessions, all of which fail on one worker.
func (r *modelReplica) failNewSessionsOf(broken *route.Node) {
	for d := range r.table.Deployments() {
		d.Context.SetChecked(true)
	}
	for range 200 {
		f := newShopRequest()
		f.Now = time.Now().UnixNano()
		d := route.Decide(r.table, f)
		d.Begin()
		kind := outcome.Served
		if d.Node == broken {
			kind = outcome.WorkerError
		}
		d.RecordResult(f, route.Result{Kind: kind, IsPage: true, HasContent: kind == outcome.Served})
		d.End()
	}
}

func (r *modelReplica) markUnhealthy(d route.Deployment, state string, allFailing bool) {
	d.Context.SetHealth(&route.Health{State: state, Reason: "errors"})
	d.Context.AllFailing.Store(allFailing)
	r.report.Unhealthy = append(r.report.Unhealthy,
		raftnode.Unhealthy{Route: fsm.JVMRoute(d.Node.Route), VHost: d.VHost, Context: "/shop", State: state, AllFailing: allFailing})
}

func newShopRequest() *route.Request {
	path, _ := route.ParsePath("/shop/", route.PathOptions{})
	return new(route.NewFacts("localhost", path, nil))
}

// selectsB reports whether b receives any of several new sessions.
func (r *modelReplica) selectsB() bool {
	for range 10 {
		d := route.Decide(r.table, newShopRequest())
		if d.Node.Route == "b" {
			return true
		}
		d.Begin()
		d.End()
	}
	return false
}

// isReady reports whether `release --wait` accepts b, which also probes the worker.
func (r *modelReplica) isReady() bool {
	_, why := r.table.UnreadyOf("b", appid.ID{Path: "/shop"}, false)
	return why == "" && !r.probe.Unreachable
}

// An availabilityModel serves the admin API and the console from the view of one of two replicas.
type availabilityModel struct {
	t    *testing.T
	url  string
	view atomic.Pointer[clusterstatus.View]
}

func startAvailabilityModel(t *testing.T) *availabilityModel {
	m := &availabilityModel{t: t}
	pages := console.New(console.Config{
		Log: slog.New(slog.DiscardHandler), Workers: m.workers,
		HeadlineParts: func(*api.Status) (string, string) { return "", "" },
		Status:        func() api.Status { return api.Status{} },
		History:       func(api.HistoryQuery) (api.History, error) { return api.History{}, nil },
		Traffic:       func(context.Context) api.TrafficHistory { return api.TrafficHistory{} },
		Counters:      func(context.Context, counters.Query) []counters.Replica { return nil },
		Drained:       func(context.Context, fsm.JVMRoute, appid.ID) api.Drain { return api.Drain{} },
	})
	replica := apitest.Replica{Look: func() clusterstatus.View { return *m.view.Load() }}
	replica.Apply = func(commands ...fsm.Command) ([]fsm.Result, error) {
		_, result := fsm.Preview(m.view.Load().Table.State(), commands[0])
		return []fsm.Result{result}, nil
	}
	server, err := admin.Open(admin.Config{Address: "127.0.0.1:0", Allowed: apitest.Loopback, Control: replica.Control(), Console: pages.Pages()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	m.url = "http://" + apitest.Serve(t, server, map[string]func() any{"GET /api/v1/workers": func() any { return m.workers() }})
	return m
}

func (m *availabilityModel) workers() api.Workers {
	v := m.view.Load()
	list, _ := v.Workers(raftnode.Applied{State: v.Table.State()}, nil)
	return list
}

func (m *availabilityModel) call(method, path, body string) (status int, text string) {
	request, err := http.NewRequest(method, m.url+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	request.Header.Set("X-Quorate-Request", "1")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	raw, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusConflict {
		m.t.Fatalf("%s: %d %s", path, response.StatusCode, raw)
	}
	return response.StatusCode, string(raw)
}

// ask reports for each command, page and metric whether it counts on b. The arguments are the obstacles
// on the replica that is asked, and on its peer.
func (m *availabilityModel) ask(state *fsm.State, here, there []string) map[string]bool {
	self, peer := newModelReplica(state, here), newModelReplica(state, there)
	v := &clusterstatus.View{Now: time.Now(), Table: self.table, Probes: map[fsm.JVMRoute]clusterstatus.Probe{"b": self.probe},
		Members: []raftnode.Member{{Name: "lb1", Self: true, Reachable: true, Report: self.report}, {Name: "lb2", Reachable: true, Report: peer.report}}}
	m.view.Store(v)
	list := m.workers()
	explanation := route.Explain(self.table, newShopRequest())
	withoutA, _ := fsm.Preview(state, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "a"})
	drainOfA, _ := m.call("POST", "/api/v1/workers/a/drain", `{"keep": 1}`)
	_, page := m.call("GET", "/workers/b", "")
	return map[string]bool{
		"routing":     self.selectsB(),
		"why":         explanation.Candidates(0)[1].Reason == "accepts new sessions",
		"metric":      self.table.ObstaclesOn(state, state.Node("b")).AnyAvailable(state.Node("b")),
		"workers":     list.Workers[1].Usable,
		"contexts":    view.ApplicationsOf(list.Workers)[0].Workers[1].Usable,
		"console":     strings.Contains(page, `<td class="whole">accepts new sessions`),
		"min_workers": len(list.Shortages) == 0,
		"keep":        drainOfA == http.StatusOK,
		"preview":     len(v.UnservedWithout("a", "", "")) == 0,
		"impact":      len(v.Impact(state, withoutA)) == 0,
		"release":     self.isReady() && peer.isReady(),
	}
}
