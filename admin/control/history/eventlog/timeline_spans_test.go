package eventlog

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
)

func TestSpansEndWhereTheReplicaStopsObserving(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 11, 24, 21, minute, 0, 0, time.UTC) }
	for _, stop := range []string{observation.Shutdown, observation.Unobserved} {
		seen := []api.Event{
			{Op: "LEADER", Peer: "lb1", Time: at(0)},
			{Op: "BACK", Route: "w1", Time: at(0)},
			{Op: "LOST", Route: "w1", Time: at(1)},
			{Op: "LOST", Route: "w2", Time: at(1)},
			{Op: "LOST", Route: "w3", Time: at(1)},
			{Op: "LOST", Route: "w1", Time: at(2), Flapping: true},
			{Op: "SLOW", Route: "w1", Time: at(2)},
			{Op: "BACK", Route: "w1", Time: at(4)},
			{Op: stop, Time: at(5)},
			{Op: "LEADER", Peer: "lb2", Time: at(7)},
			{Op: "LOST", Route: "w2", Time: at(8)},
		}
		news := []api.Event{{Op: "CONFIG", Route: "w1", Time: at(3)}, {Op: "EXPIRE", Route: "w2", Time: at(3)}, {Op: "EXPIRE", Route: "w3", Time: at(6)}}
		wantEqual(t, stop, leaderSpans(seen, at(0), at(9)), []api.Span{{Name: "lb1", From: at(0), To: new(at(5))}, {Name: "lb2", From: at(7)}})
		wantEqual(t, stop, unreachableSpans(seen, news, at(0), at(9)), []api.Span{
			{Name: "w1", From: at(1), To: new(at(4))},
			{Name: "w2", From: at(1), To: new(at(3))},
			{Name: "w3", From: at(1), To: new(at(5))},
			{Name: "w2", From: at(8)},
		})
	}
}
