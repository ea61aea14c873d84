package local

import (
	"testing"
	"time"
)

func TestWorkloadSlowsDownOnlyWhileTheHostIsOverloaded(t *testing.T) {
	var th throttle
	for _, step := range []struct {
		delay   time.Duration
		seconds int
		want    time.Duration
	}{
		{time.Millisecond, 10, 1},
		{maxTimerDelay, 2, 3},
		{maxTimerDelay * 3 / 4, 10, 3},
		{time.Second, 10, maxSlowdown},
		{time.Millisecond, 10, 1},
	} {
		for range step.seconds {
			th.adjust(step.delay)
		}
		if got := th.stretch(1); got != step.want {
			t.Errorf("after delays of %s, the slowdown is %d, want %d", step.delay, got, step.want)
		}
	}
}
