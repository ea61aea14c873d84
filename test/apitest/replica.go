// Package apitest runs the admin API on a state in memory, without Raft and without workers.
package apitest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// Index is the index of every entry of a Replica.
const Index = 7

// A Replica provides everything that package control needs. Only Look and Apply are required.
type Replica struct {
	Look  func() clusterstatus.View
	Apply func(...fsm.Command) ([]fsm.Result, error) // commits one entry

	ReadError   error    // why no quorum confirms the state
	MemberError error    // why the members and the leader cannot change
	Lagging     []string // the replicas that do not confirm a change
	ProbeFails  bool

	PurgesOf map[string]uint64 // the number of purges that a replica confirms; all, if it is not listed

	CurrentStatus api.Status
	DrainProgress func(fsm.JVMRoute, appid.ID) api.Drain
	Unready       func(raftnode.ReadinessQuery) map[string]string
	OnMembers     func() // is called when the members or the leader change
}

// Control returns the control of the replica lb1.
func (r *Replica) Control() *control.Control {
	return &control.Control{Replica: "lb1", Log: slog.New(slog.DiscardHandler), Raft: r, Observer: r, Prober: r,
		LocalConfig: func() *config.Config { return new(config.Config) },
		Keyring:     func() control.Keyring { return autotls.NewKeyring([32]byte{1}) }}
}

// ViewOf returns the view of a single replica that reaches all workers except the given workers.
func ViewOf(t *route.Table, unreachable ...fsm.JVMRoute) clusterstatus.View {
	report := raftnode.Report{Ready: true, Schema: fsm.SchemaVersion, Unreachable: unreachable, Addresses: raftnode.Addresses{Traffic: []string{":80"}}}
	v := clusterstatus.View{Now: time.UnixMilli(t.State().Time()), Table: t, Probes: map[fsm.JVMRoute]clusterstatus.Probe{},
		Members: []raftnode.Member{{ID: "lb1", Name: "lb1", Self: true, Voter: true, Reachable: true, Report: report}}}
	for _, worker := range unreachable {
		v.Probes[worker] = clusterstatus.Probe{Unreachable: true}
	}
	return v
}

// The following methods implement control.Raft.

func (r *Replica) state() *fsm.State { return r.Look().Table.State() }

func (r *Replica) State() raftnode.Applied { return raftnode.Applied{State: r.state()} }

func (r *Replica) Read(ctx context.Context) (*fsm.State, error) {
	return r.state(), cmp.Or(r.ReadError, ctx.Err())
}

func (r *Replica) ReadLatest(context.Context) (*fsm.State, time.Duration) {
	if r.ReadError != nil {
		return r.state(), 42 * time.Second
	}
	return r.state(), 0
}

func (r *Replica) Propose(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
	if why := r.state().NotYet(&c); why != "" {
		return fsm.Result{Code: fsm.Mem, Mess: why}, Index, nil
	}
	result, err := r.propose(ctx, []fsm.Command{c})
	return result, Index, err
}

func (r *Replica) ProposeAll(ctx context.Context, commands []fsm.Command) (uint64, error) {
	result, err := r.propose(ctx, slices.Clone(commands))
	if result.Mess == fsm.GuardFailed {
		return 0, raftnode.ErrGuardFailed
	}
	return Index, err
}

// propose checks the guard like a leader, and returns the result of the first command.
func (r *Replica) propose(ctx context.Context, commands []fsm.Command) (fsm.Result, error) {
	if commands[0].IsGuarded() && !r.state().Satisfies(&commands[0]) {
		return fsm.Result{Code: fsm.Mem, Mess: fsm.GuardFailed}, nil
	}
	commands[0].Unguard()
	results, err := r.Apply(commands...)
	if err != nil {
		return fsm.Result{}, err
	}
	return results[0], ctx.Err()
}

func (r *Replica) ClusterID() string { return "one" }

func (r *Replica) Members() []raftnode.Member { return r.Look().Members }

func (r *Replica) AskPresent(context.Context) {}

func (r *Replica) AskReady(_ context.Context, q raftnode.ReadinessQuery) (unready map[string]string, silent []string) {
	if r.Unready == nil {
		return nil, nil
	}
	return r.Unready(q), nil
}

func (r *Replica) changeMembers() error {
	if r.OnMembers != nil {
		r.OnMembers()
	}
	return r.MemberError
}

func (r *Replica) Init(context.Context) (string, error) { return r.ClusterID(), r.changeMembers() }

func (r *Replica) Remove(_ context.Context, name string) (raftnode.Removed, error) {
	return raftnode.Removed{Name: name}, r.changeMembers()
}

func (r *Replica) Transfer(_ context.Context, name string) (raftnode.NewLeader, error) {
	return raftnode.NewLeader{Name: name, Took: time.Second}, r.changeMembers()
}

// The following methods implement control.Observer.

func (r *Replica) View() clusterstatus.View { return r.Look() }

func (r *Replica) Status() api.Status { return r.CurrentStatus }

func (r *Replica) Drained(_ context.Context, worker fsm.JVMRoute, id appid.ID) api.Drain {
	if r.DrainProgress != nil {
		return r.DrainProgress(worker, id)
	}
	return api.Drain{Route: string(worker), Context: string(id.Path), Alias: id.Host}
}

func (r *Replica) Unconfirmed(context.Context, uint64) []string {
	return append([]string{}, r.Lagging...)
}

func (r *Replica) UnconfirmedPurges(_ context.Context, count uint64) (names []string) {
	for name, confirmed := range r.PurgesOf {
		if confirmed < count {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (r *Replica) Rollout(s *fsm.State, x *fsm.Rollout) api.Rollout {
	return stateview.RolloutOf(s, x, rollout.Progress{})
}

func (r *Replica) Roll(x *fsm.Roll) api.Roll { return stateview.RollOf(r.state(), x, nil) }

// SettingsBase accepts only Index as the index of a dry run.
func (r *Replica) SettingsBase(ifIndex string, _ fsm.Disclosure) (*fsm.State, uint64, error) {
	if ifIndex != "" && ifIndex != fmt.Sprint(Index) {
		return nil, 0, &api.Refused{Detail: "the shared settings have changed since index " + ifIndex}
	}
	return r.state(), Index, nil
}

func (r *Replica) SettingsTextAt(string) ([]byte, []string, error) {
	return nil, nil, errors.New("there is no history")
}

// The following methods implement control.Prober.

func (r *Replica) Responds(context.Context, fsm.JVMRoute) bool             { return !r.ProbeFails }
func (r *Replica) Check(context.Context, fsm.JVMRoute) error               { return nil }
func (r *Replica) Reachable(fsm.JVMRoute) (bool, error)                    { return true, nil }
func (r *Replica) Verify(context.Context, fsm.JVMRoute)                    {}
func (r *Replica) VerifySubstitutes(fsm.JVMRoute)                          {}
func (r *Replica) CheckAddress(context.Context, string, string, int) error { return nil }
func (r *Replica) NeedsTLS(context.Context, string, int) bool              { return false }
func (r *Replica) CheckRuleFiles([]fsm.Rule) []proxy.UnusableFile          { return nil }
