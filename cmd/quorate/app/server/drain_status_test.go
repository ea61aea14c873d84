package server

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode"
)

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
				if d := f.queries.Drained(t.Context(), c.worker, appid.ID{Host: host, Path: "/shop"}); d.Hold != nil && d.Hold.By == "ops" {
					held = append(held, host)
				}
			}
			wantEqual(t, fmt.Sprintf("hold of worker %q for host %q", c.hold.Route, c.hold.Alias), held, c.heldHosts)
			wantEqual(t, "hold of another path", f.queries.Drained(t.Context(), c.worker, appid.ID{Path: "/other"}).Hold, nil)
			c.hold.Op = fsm.OpRelease
			f.commit(fsm.FromOperator, c.hold)
		}
	})
}

func TestDrainStatusAddsTheRequestsOfPeers(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.changeSettings(func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", SessionTimeout: 60_000}} })
		f.addWorker("w1", "a")
		f.commit(fsm.FromOperator, fsm.Command{Op: fsm.OpDrain, Route: "w1"})
		f.addPeer(raftnode.Report{Draining: []raftnode.Draining{{Route: "w1", Requests: 3}}})
		got := f.queries.Drained(t.Context(), "w1", appid.ID{})
		wantEqual(t, "drain", got, api.Drain{Route: "w1", Hold: got.Hold, InFlight: 3, Silent: []string{}, Unconfirmed: []string{},
			Sessions: &api.DrainSessions{Partial: true, Timeout: 60}, DrainedAfter: 60})
	})
}
