package history

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestEventsHaveKinds(t *testing.T) {
	for _, c := range []struct {
		event api.Event
		want  string
	}{
		{api.Event{Op: "LOST", Route: "w1"}, api.KindFailure},
		{api.Event{Op: "LEADER"}, api.KindFailure},
		{api.Event{Op: "LEADER", Peer: "lb1"}, ""},
		{api.Event{Op: "HOLD", Route: "w1"}, api.KindWithdrawal},
		{api.Event{Op: "CONFIG", Route: "w1"}, api.KindAvailability},
		{api.Event{Op: "CONFIG", Route: "w1", Refused: true}, ""},
	} {
		if got := Tell([]api.Event{c.event})[0].Kind; got != c.want {
			t.Errorf("%+v: got %q, want %q", c.event, got, c.want)
		}
	}
}
