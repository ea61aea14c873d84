package route

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestWorkerBecomesUnavailableAfterASilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up")
		for silence, want := range map[time.Duration]bool{minSilence - 1: true, minSilence: false} {
			w.table.Node("w1").SilentSince.Store(new(time.Now().Add(-silence)))
			if got := w.table.Standing("w1", w.now).Usable; got != want {
				t.Errorf("after %s: usable is %t", silence, got)
			}
		}
	})
}
