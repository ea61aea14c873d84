package server

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode"
)

// Replicas that have not applied a change are reported as unconfirmed, but the response waits only
// for those that are reachable.
func TestLaggingMembersAreUnconfirmed(t *testing.T) {
	at := func(name string, index uint64) raftnode.Member {
		return raftnode.Member{Name: name, Reachable: index > 0, Report: raftnode.Report{AppliedIndex: index}}
	}
	for _, c := range []struct {
		members []raftnode.Member
		names   string
		silent  bool
	}{
		{[]raftnode.Member{at("lb1", 9), at("lb2", 10)}, "", true},
		{[]raftnode.Member{at("lb1", 9), at("lb2", 0)}, "lb2", true},
		{[]raftnode.Member{at("lb1", 9), at("lb2", 8), at("lb3", 0)}, "lb2 lb3", false},
	} {
		if names, silent := laggingMembers(c.members, 9); strings.Join(names, " ") != c.names || silent != c.silent {
			t.Errorf("%+v: %q, %t", c.members, names, silent)
		}
	}
}

// The error for a change that failed because of a full disk includes the next step.
func TestFullDiskErrorHasAdvice(t *testing.T) {
	err := explainProposeError(fmt.Errorf("propose HOLD w1: %w: %w", raftnode.ErrUnwritable, syscall.ENOSPC))
	if !strings.Contains(err.Error(), "cannot write to its disk: no space left on device. Run `quorate status`") {
		t.Error(err)
	}
}

func TestDrainStatusNamesTheHoldOfItsApplication(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a", "b")
		for _, c := range []struct {
			hold      fsm.Command
			worker    fsm.JVMRoute
			heldHosts []string // "" selects all hosts
		}{
			{fsm.Command{Route: "w1", Alias: "a"}, "w1", []string{"", "a"}},
			{fsm.Command{Route: "w1", Alias: "b"}, "w1", []string{"", "b"}},
			{fsm.Command{Route: "w1"}, "w1", []string{"", "a", "b"}},
			{fsm.Command{Alias: "a"}, "", []string{"", "a"}},
			{fsm.Command{}, "", []string{"", "a", "b"}},
			{fsm.Command{}, "unknown", nil},
		} {
			c.hold.Op, c.hold.Context, c.hold.By = fsm.OpHold, "/shop", "ops"
			f.commit(fsm.FromOperator, c.hold)
			var held []string
			for _, host := range []string{"", "a", "b"} {
				if d := f.operator().drainStatus(t.Context(), c.worker, appid.ID{Host: host, Path: "/shop"}); d.Hold != nil && d.Hold.By == "ops" {
					held = append(held, host)
				}
			}
			wantEqual(t, fmt.Sprintf("hold of worker %q for host %q", c.hold.Route, c.hold.Alias), held, c.heldHosts)
			wantEqual(t, "hold of another path", f.operator().drainStatus(t.Context(), c.worker, appid.ID{Path: "/other"}).Hold, nil)
			c.hold.Op = fsm.OpRelease
			f.commit(fsm.FromOperator, c.hold)
		}
	})
}

func TestRemovalOfAnUnreachableWorkerLeavesAnOutage(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		for outages, reachable := range []bool{true, false} {
			name := fsm.JVMRoute(fmt.Sprint("w", outages))
			f.addWorker(name, "a")
			f.setReachable(string(name), reachable)
			_, _, err := f.operator().operations().Propose(t.Context(), fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: name})
			must(t, err)
			synctest.Wait()
			wantEqual(t, "outages", len(f.state().Outages()), outages)
		}
	})
}

func TestAtomicProposalIsCheckedBeforeAndAfterItsCommit(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		propose := func(base *fsm.State, commands ...fsm.Command) error {
			_, err := f.operator().proposeAtomically(t.Context(), base, commands, "ops", "cli:ops", false)
			return err
		}
		static := func(name fsm.JVMRoute) fsm.Command {
			c := f.registration(name)
			c.Config.Fixed = true
			return c
		}
		empty := f.state()
		wantError(t, propose(empty, static("s1"), fsm.Command{Op: fsm.OpStatus, Route: "unknown"}), "unknown: ")
		wantError(t, propose(empty, fsm.Command{Op: fsm.OpHold, Reason: strings.Repeat("x", fsm.MaxEntryBytes)}), "exceed the size limit")
		wantEqual(t, "workers after the refusals", f.state().WorkerCount(), 0)

		must(t, propose(empty, static("s1")))

		f.addWorker("w1")
		same := static("w1")
		same.Config.Port = f.state().Node("w1").Config.Port
		wantError(t, propose(empty, same), "w1 was modified concurrently")
		wantError(t, propose(empty, static("s2"), fsm.Command{Op: fsm.OpDrop, Route: "s2"}, static("s2")), "s2 was modified concurrently")
	})
}

func TestWitnessHasNoUnmetNeeds(t *testing.T) {
	o := operator{latestCfg: func() *config.Config { return new(config.Config) }}
	wantEqual(t, "needs", o.unmetNeeds(&fsm.Settings{Rules: []fsm.Rule{{Action: "files", Root: t.TempDir()}}}), nil)
}

func TestAtomicProposalRecordsItsAuthorUnlessItIsADryRun(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		propose := func(dry bool) uint64 {
			index, err := f.operator().proposeAtomically(t.Context(), f.state(), []fsm.Command{{Op: fsm.OpHold, Route: "w1"}}, "ops", "cli:ops", dry)
			must(t, err)
			synctest.Wait()
			return index
		}
		wantEqual(t, "index of a dry run", propose(true), 0)
		wantEqual(t, "intent after a dry run", f.state().Intent("w1"), nil)
		wantEqual(t, "index", propose(false), f.replica.State().Index)
		wantEqual(t, "author", f.state().Intent("w1").Hold.By, "ops")
	})
}

func TestDrainStatusAddsTheRequestsOfPeers(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.changeSettings(func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", SessionTimeout: 60_000}} })
		f.addWorker("w1", "a")
		f.commit(fsm.FromOperator, fsm.Command{Op: fsm.OpDrain, Route: "w1"})
		f.addPeer(raftnode.Report{Draining: []raftnode.Draining{{Route: "w1", Requests: 3}}})
		got := f.operator().drainStatus(t.Context(), "w1", appid.ID{})
		wantEqual(t, "drain", got, api.Drain{Route: "w1", Hold: got.Hold, InFlight: 3, Silent: []string{}, Unconfirmed: []string{},
			Sessions: &api.DrainSessions{Partial: true, Timeout: 60}, DrainedAfter: 60})
	})
}
