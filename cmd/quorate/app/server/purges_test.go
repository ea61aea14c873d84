package server

import "testing"

func TestPredecessorConfirmsAPurgeWithTheFirstStateThatHasIt(t *testing.T) {
	var from takeover
	for _, step := range []struct{ count, sent, confirmed, want uint64 }{
		{count: 1, sent: 10, confirmed: 9, want: 0},
		{count: 1, sent: 11, confirmed: 10, want: 1},
		{count: 2, sent: 12, confirmed: 11, want: 0},
		{count: 2, sent: 13, confirmed: 13, want: 2},
	} {
		from.notePurges(step.count, step.sent)
		from.routes.Store(step.confirmed)
		got := from.confirmedPurges()
		if got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
