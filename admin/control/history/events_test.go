package history

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestEventsTakeTheirAuthorAndReasonFromTheCommand(t *testing.T) {
	for _, want := range []api.Event{
		{Op: fsm.EventPurge, Source: "system", Detail: "detail"},
		{Op: fsm.EventClock, Source: "system", Detail: "detail"},
		{Op: fsm.EventBar, Replica: "lb1", Source: "cli:ops", Reason: "lb2", Peer: "lb2", Detail: "detail"},
		{Op: fsm.EventSettings, Replica: "lb1", Source: "cli:ops", Detail: "detail"},
		{Op: fsm.EventSettings, Replica: "lb1", Source: "cli:ops", Reason: "update", Detail: `detail ("update")`},
		{Op: fsm.EventAssign, Replica: "lb1", Source: "cli:ops", Reason: "update", Detail: `detail ("update")`},
		{Op: fsm.EventDrain, Replica: "lb1", Source: "cli:ops", Reason: "update", Detail: "detail"},
	} {
		r := archive.Record{
			Entry:   fsm.Entry{Time: 1000, Commands: []fsm.Command{{Replica: "lb1", Source: "cli:ops", Reason: want.Reason}}},
			Results: []fsm.Result{{Events: []fsm.Event{{Op: want.Op, Detail: "detail"}}}},
		}
		want.Time, want.Hash = time.Unix(1, 0).UTC(), r.Hash.String()
		wantEqual(t, want.Op, Events(&r, 0), []api.Event{want})
	}
}

func TestRecordedOpsAreSortedAndLackObservations(t *testing.T) {
	ops := RecordedOps()
	wantEqual(t, "sorted", slices.IsSorted(ops), true)
	for op, want := range map[string]bool{fsm.EventDrain: true, Gap: true, observation.Lost: false} {
		wantEqual(t, op, slices.Contains(ops, op), want)
	}
}
