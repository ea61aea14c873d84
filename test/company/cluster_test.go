package company

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/cli"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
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

	requested atomic.Pointer[fsm.Settings] // see requestSettings
}

func startCluster(t *testing.T) *cluster {
	t.Setenv("QUORATE_TOKEN_FILE", "")
	c := &cluster{t: t}
	server, err := admin.Open(c.adminConfig())
	c.must(err)
	c.address = server.Addr().String()
	var running sync.WaitGroup
	running.Go(func() { server.Run(t.Context()) })
	t.Cleanup(running.Wait)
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

func (c *cluster) adminConfig() admin.Config {
	return admin.Config{
		Address: "127.0.0.1:0",
		Allowed: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		Status:  c.status,
		Workers: func() api.Workers {
			list, _ := c.view().Workers(raftnode.Applied{State: c.state()}, nil)
			return list
		},
		Settings: func(string, fsm.Disclosure) (api.SharedKeys, error) {
			return api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: "[{name: dc1}, {name: dc2}]"}}}, nil
		},
		Impact:    func(before, after *fsm.State) []string { return appid.Strings(c.view().Impact(before, after)) },
		Rollout:   func(s *fsm.State, r *fsm.Rollout) api.Rollout { return stateview.RolloutOf(s, r, rollout.Progress{}) },
		Roll:      func(r *fsm.Roll) api.Roll { return stateview.RollOf(c.state(), r, nil) },
		Readiness: c.readiness,
		UnservedWithout: func(worker, path, alias string, others ...string) []string {
			return c.view().UnservedWithout(fsm.JVMRoute(worker), fsm.Path(path), alias, others...)
		},
		CheckKeep: func(*fsm.Command, int, []string) string { return "" },
		CheckMove: func(*fsm.State, *fsm.Roll) string { return "" },
		Responds:  func(context.Context, fsm.JVMRoute) bool { return true },
		Failed:    func(*fsm.Command) []fsm.JVMRoute { return nil },
		Traffic:   func(context.Context) api.TrafficHistory { return api.TrafficHistory{} },
		Hosts:     func() api.Hosts { return stateview.HostsOf(c.table) },
		Versions: &admin.SettingsVersions{
			Base:     func(string, fsm.Disclosure) (*fsm.State, uint64, error) { return c.state(), 0, nil },
			Diff:     func(_, _ *fsm.State, _ fsm.Disclosure) string { return "" },
			Check:    func([]byte, bool) error { return nil },
			Warnings: func([]byte) []string { return nil },
		},
		Operate: c.withSettingsChanges(admin.Operations{
			Read:          func(context.Context) (*fsm.State, time.Duration, error) { return c.state(), 0, nil },
			Propose:       c.propose,
			Drained:       c.drained,
			ReadConfirmed: func(context.Context) (*fsm.State, error) { return c.state(), nil },
			Unconfirmed:   func(context.Context, uint64) []string { return []string{} },
		}),
	}
}

func (c *cluster) drained(_ context.Context, r fsm.JVMRoute, id appid.ID) api.Drain {
	return api.Drain{Route: string(r), Context: string(id.Path), Alias: id.Host, Hold: stateview.HoldOf(c.state().EffectiveIntent(r).Hold)}
}

func (c *cluster) propose(_ context.Context, command fsm.Command) (fsm.Result, uint64, error) {
	if why := c.state().NotYet(&command); why != "" {
		return fsm.Result{}, 0, &api.Refused{Detail: why}
	}
	results, err := c.apply(command)
	if err != nil {
		return fsm.Result{}, 0, err
	}
	return results[0], 1, nil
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

func (c *cluster) readiness(_ context.Context, r fsm.JVMRoute, id appid.ID, ifReleased bool) api.Readiness {
	_, why := c.table.UnreadyOf(r, id, ifReleased)
	if !ifReleased {
		why = cmp.Or(stateview.WhyDisplaced(c.state(), r, id), why)
	}
	if why != "" {
		return api.Readiness{Waiting: map[string]string{"lb1": why}}
	}
	return api.Readiness{Ready: true}
}
