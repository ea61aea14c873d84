package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestStandingMentionsAWeightOverride(t *testing.T) {
	for weight, want := range map[int]string{
		0:   "standby: weight 0%: new sessions only if no other worker is available",
		50:  "up: accepts new sessions with a weight of 50%",
		100: "up: accepts new sessions",
	} {
		w := workersInStates(t, fsm.Application{}, "up")
		w.apply(t, fsm.SetWeight("w1", weight))
		if status, why := w.table.Why("w1", w.now); status+": "+why != want {
			t.Errorf("got %s: %s, want %s", status, why, want)
		}
	}
}

func TestWorkerWithoutAnEnabledApplicationIsNotUsable(t *testing.T) {
	for state, want := range map[string]string{"stopped": StatusUp, "stopped+standby": StatusStandby} {
		w := workersInStates(t, fsm.Application{}, state)
		if got := w.table.Standing("w1", w.now); got.Status != want || got.Why != "no enabled application" || got.Usable {
			t.Errorf("%s: got %+v", state, got)
		}
	}
}
