package trialstats

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
)

func TestAttemptsAreCountedByOutcomeAndPace(t *testing.T) {
	const limit = 384 * time.Millisecond // for a median of 100 ms
	for name, c := range map[string]struct {
		kind         outcome.Kind
		took         time.Duration
		crossesZones bool
		want         errorrate.Tally
	}{
		"usual":        {outcome.Served, limit, false, errorrate.Tally{Requests: 1}},
		"slow":         {outcome.Served, limit + 1, false, errorrate.Tally{Requests: 1, Slow: 1}},
		"distant":      {outcome.Served, limit + zoneAllowance, true, errorrate.Tally{Requests: 1}},
		"client error": {outcome.ClientError, 0, false, errorrate.Tally{Requests: 1, ClientErrors: 1}},
		"hung":         {outcome.NoResponse, MinHang, false, errorrate.Tally{Requests: 1, Failures: 1, Slow: 1, Hung: 1}},
		"no evidence":  {outcome.Unknown, time.Second, false, errorrate.Tally{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			counters := New()
			for range minUsual {
				a := Attempt{Key: Key{Version: fsm.OldVersion}}
				counters.StartTiming(&a, false)
				time.Sleep(100 * time.Millisecond)
				counters.Record(&a, outcome.Served)
			}
			counters = counters.NextStep()
			a := Attempt{Key: Key{Version: fsm.NewVersion, Address: 1, Session: 2}}
			counters.StartTiming(&a, c.crossesZones)
			time.Sleep(c.took)
			counters.Collect()
			counters.StopTiming(&a, true)
			time.Sleep(time.Hour) // the body is not timed
			counters.Record(&a, c.kind)
			var want errorrate.Version
			want.ByAddress[1], want.BySession[2] = c.want, c.want
			if old, got := counters.Collect(); got != want || old.All().Requests != 0 {
				t.Errorf("%s: got %+v and %+v, want only %+v", name, old.All(), got.All(), c.want)
			}
		})
	}
}

func TestDrawnRequestHasNoBucket(t *testing.T) {
	counters := New()
	counters.CountDiverted(Key{Version: fsm.NewVersion, Drawn: true, Address: 1})
	if _, got := counters.Collect(); got != (errorrate.Version{Drawn: errorrate.Tally{Diverted: 1}}) {
		t.Errorf("got %+v", got)
	}
}
