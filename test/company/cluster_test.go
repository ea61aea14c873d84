package company

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/cli"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

// A cluster is the product: one replica without Raft, whose admin API listens on loopback. It handles one
// command at a time.
type cluster struct {
	t         *testing.T
	address   string
	transport http.Transport

	now     time.Time
	table   *route.Table
	updater route.Updater
}

func startCluster(t *testing.T) *cluster {
	t.Setenv("QUORATE_TOKEN_FILE", "")
	c := &cluster{t: t}
	replica := apitest.Replica{Look: c.view, Apply: c.apply, DrainProgress: c.drained, Unready: c.unready}
	server, err := admin.Open(admin.Config{Address: "127.0.0.1:0", Allowed: apitest.Loopback, Control: replica.Control()})
	c.must(err)
	t.Cleanup(func() { server.Close() })
	c.address = apitest.Serve(t, server, c.queries())
	t.Cleanup(c.transport.CloseIdleConnections)
	return c
}

func (c *cluster) must(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

// reset replaces the state with that of a new cluster.
func (c *cluster) reset(l layout) {
	c.now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c.table, c.updater = route.Compile(fsm.New(), route.Options{}), route.Updater{}
	schema := fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}
	if l.isUpgrading {
		schema.Version--
	}
	c.mustApply(fsm.Command{Op: fsm.OpForm, ClusterID: "company"}, schema)
	c.must(c.applySettings(l.settings()))
}

func (c *cluster) state() *fsm.State { return c.table.State() }

// apply commits one entry, and updates the table incrementally.
func (c *cluster) apply(commands ...fsm.Command) ([]fsm.Result, error) {
	c.now = c.now.Add(100 * time.Millisecond)
	state, results, err := fsm.Apply(c.state(), fsm.Entry{Schema: c.state().Schema(), Time: c.now.UnixMilli(), Commands: commands})
	if err == nil {
		c.table, _ = c.updater.Apply(c.table, state, results)
	}
	return results, err
}

func (c *cluster) mustApply(commands ...fsm.Command) {
	results, err := c.apply(commands...)
	c.must(err)
	for i, r := range results {
		if r.Code != fsm.OK {
			c.t.Fatalf("%s of %q: %s", commands[i].Op, commands[i].Route, r.Mess)
		}
	}
}

// applySettings returns an error if the state machine refuses the settings.
func (c *cluster) applySettings(s *fsm.Settings) error {
	results, err := c.apply(fsm.Command{Op: fsm.OpSettings, Settings: s})
	c.must(err)
	if results[0].Code != fsm.OK {
		return errors.New(results[0].Mess)
	}
	return nil
}

// applyLocally applies a worker's message that no quorum has confirmed.
func (c *cluster) applyLocally(message fsm.Command) {
	changed, _ := c.updater.Override(c.table, message)
	c.table = cmp.Or(changed, c.table)
}

// send applies the messages of a worker.
func (c *cluster) send(worker string, messages ...fsm.Command) {
	for i := range messages {
		messages[i].Origin, messages[i].Route = fsm.FromWorker, fsm.JVMRoute(worker)
	}
	c.mustApply(messages...)
}

// snapshot returns the state as it is read from a snapshot or a backup.
func (c *cluster) snapshot() *fsm.State {
	var file bytes.Buffer
	c.must(c.state().WriteSnapshot(&file))
	state, err := fsm.ReadSnapshot(&file)
	c.must(err)
	return state
}

// run runs a command line. The word SCRIPT stands for a program that exists.
func (c *cluster) run(line string) (string, error) {
	line, hasScript := strings.CutSuffix(line, " -- SCRIPT")
	args := append(strings.Fields(line), "--addr", c.address)
	if hasScript {
		args = append(args, "--", os.Args[0])
	}
	var output strings.Builder
	err := cli.RunTrafficCommand(c.t.Context(), &c.transport, args, &output)
	return output.String(), err
}

func (c *cluster) view() clusterstatus.View {
	report := raftnode.Report{Ready: true, Addresses: raftnode.Addresses{Traffic: []string{":80"}}}
	self := raftnode.Member{ID: "lb1", Name: "lb1", Self: true, Voter: true, Reachable: true, Report: report}
	return clusterstatus.View{Now: c.now, Table: c.table, Members: []raftnode.Member{self}}
}

// queries returns the responses that the commands need from package query.
func (c *cluster) queries() map[string]func() any {
	return map[string]func() any{
		"GET /api/v1/status":  func() any { return c.status() },
		"GET /api/v1/traffic": func() any { return api.TrafficHistory{} },
		"GET /api/v1/hosts":   func() any { return stateview.HostsOf(c.table) },
		"GET /api/v1/workers": func() any {
			list, _ := c.view().Workers(raftnode.Applied{State: c.state()}, nil)
			return list
		},
		"GET /api/v1/settings": func() any {
			return api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: "[{name: dc1}, {name: dc2}]"}}}
		},
	}
}

func (c *cluster) drained(r fsm.JVMRoute, id appid.ID) api.Drain {
	return api.Drain{Route: string(r), Context: string(id.Path), Alias: id.Host, Hold: stateview.HoldOf(c.state().EffectiveIntent(r).Hold)}
}

// status returns the parts of the status on which the commands act.
func (c *cluster) status() (s api.Status) {
	s.Cluster.Schema = c.state().Schema()
	for _, i := range c.state().EffectiveIntents() {
		for _, h := range append(i.Contexts, fsm.ContextHold{Hold: i.Hold}) {
			if hold := stateview.HoldOf(h.Hold); hold != nil {
				s.Workers.Holds = append(s.Workers.Holds, api.Intent{Route: string(i.Route), Context: string(h.Path), Alias: h.Alias, Hold: *hold})
			}
		}
	}
	return s
}

func (c *cluster) unready(q raftnode.ReadinessQuery) map[string]string {
	id := appid.ID{Host: q.Host, Path: q.Context}
	_, why := c.table.UnreadyOf(q.Route, id, q.IfReleased)
	if !q.IfReleased {
		why = cmp.Or(stateview.WhyDisplaced(c.state(), q.Route, id), why)
	}
	if why == "" {
		return nil
	}
	return map[string]string{"lb1": why}
}
