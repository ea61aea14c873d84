package history

import (
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestEventsHaveKinds(t *testing.T) {
	for _, c := range []struct {
		event admin.Event
		want  string
	}{
		{admin.Event{Op: "LOST", Route: "w1"}, admin.KindFailure},
		{admin.Event{Op: "LEADER"}, admin.KindFailure},
		{admin.Event{Op: "LEADER", Peer: "lb1"}, ""},
		{admin.Event{Op: "HOLD", Route: "w1"}, admin.KindWithdrawal},
		{admin.Event{Op: "CONFIG", Route: "w1"}, admin.KindAvailability},
		{admin.Event{Op: "CONFIG", Route: "w1", Refused: true}, ""},
	} {
		if got := Tell([]admin.Event{c.event})[0].Kind; got != c.want {
			t.Errorf("%+v: got %q, want %q", c.event, got, c.want)
		}
	}
}
