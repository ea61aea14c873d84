package trialstats

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestAttemptsAreCountedByOutcomeAndPace(t *testing.T) {
	const limit = 384 * time.Millisecond // for a median of 100 ms
	for name, c := range map[string]struct {
		kind         outcome.Kind
		took         time.Duration
		crossesZones bool
		want         errorrate.Tally
	}{
		"usual":             {outcome.Served, limit, false, errorrate.Tally{Requests: 1}},
		"slow":              {outcome.Served, limit + 1, false, errorrate.Tally{Requests: 1, Slow: 1}},
		"distant":           {outcome.Served, limit + zoneAllowance, true, errorrate.Tally{Requests: 1}},
		"client error":      {outcome.ClientError, 0, false, errorrate.Tally{Requests: 1, ClientErrors: 1}},
		"hung":              {outcome.ClientError, MinHang, false, errorrate.Tally{Requests: 1, Slow: 1, Hung: 1}},
		"hung, then failed": {outcome.NoResponse, MinHang, false, errorrate.Tally{Requests: 1, Failures: 1}},
		"slow error":        {outcome.WorkerError, time.Second, false, errorrate.Tally{Requests: 1, Failures: 1}},
		"no evidence":       {outcome.Unknown, time.Second, false, errorrate.Tally{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			counters := New()
			for range minUsual {
				a := Attempt{Version: fsm.OldVersion}
				counters.StartTiming(&a, false)
				time.Sleep(100 * time.Millisecond)
				counters.Record(&a, outcome.Served)
			}
			counters = counters.NextStep()
			a := Attempt{Version: fsm.NewVersion, Address: 1, Session: 2}
			counters.StartTiming(&a, c.crossesZones)
			time.Sleep(c.took)
			counters.Collect()
			counters.Responded(&a, 200)
			time.Sleep(time.Hour) // the body is not timed
			counters.Record(&a, c.kind)
			var want errorrate.Version
			want.ByAddress[1], want.BySession[2] = c.want, c.want
			if got := counters.Collect(); got.New != want || got.Old.All().Requests != 0 {
				t.Errorf("%s: got %+v and %+v, want only %+v", name, got.Old.All(), got.New.All(), c.want)
			}
		})
	}
}

func TestDrawnRequestHasNoBucket(t *testing.T) {
	counters := New()
	counters.CountDiverted(Key{Version: fsm.NewVersion, Drawn: true, Address: 1})
	if got := counters.Collect().New; got != (errorrate.Version{Drawn: errorrate.Tally{Diverted: 1}}) {
		t.Errorf("got %+v", got)
	}
}

func TestNotModifiedIsNoRedirect(t *testing.T) {
	for status, want := range map[int]float64{200: 0, 301: 1, 304: 0, 307: 1} {
		counters, a := New(), Attempt{Version: fsm.NewVersion, Drawn: true}
		counters.Responded(&a, status)
		counters.Record(&a, outcome.Served)
		if got := counters.Collect().New.Drawn; got != (errorrate.Tally{Requests: 1, Redirects: want}) {
			t.Errorf("%d: got %+v", status, got)
		}
	}
}

func TestRequestHangsOnlyAfterTheWarmUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters, worker := New(), new(int)
		counters.NoteRequest(worker)
		counters.StartTiming(&Attempt{Version: fsm.OldVersion}, false)
		counters.StartTiming(&Attempt{Version: fsm.NewVersion}, false)
		began := time.Now()
		for _, c := range []struct {
			at               time.Duration
			waiting          int
			oldHung, newHung float64
		}{{minColdWait - 1, 0, 0, 0}, {minColdWait, 1, 0, 0}, {warmUpTime - 1, 1, 1, 0}, {warmUpTime, 0, 1, 1}} {
			<-time.After(c.at - time.Since(began))
			counters.NoteRequest(new(int)) // a further worker does not excuse the request for longer
			got := counters.Collect()
			if got.Waiting != c.waiting || got.Old.All().Hung != c.oldHung || got.New.All().Hung != c.newHung || counters.IsCold(worker) != (c.at >= minColdWait) {
				t.Errorf("after %s: %d wait, old %+v, new %+v", c.at, got.Waiting, got.Old.All(), got.New.All())
			}
		}
		counters.NoteResponse(worker)
		if counters.IsCold(worker) {
			t.Error("the worker is still cold after its response")
		}
	})
}

func TestEndedWarmUpExcusesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters, worker := New(), new(int)
		counters.NoteRequest(worker)
		<-time.After(warmUpTime)
		counters.NoteRequest(worker)
		counters.StartTiming(&Attempt{Version: fsm.NewVersion}, false)
		<-time.After(MinHang)
		if got := counters.Collect(); got.Waiting != 0 || got.New.All().Hung != 1 {
			t.Errorf("%d wait, new %+v", got.Waiting, got.New.All())
		}
	})
}

func TestOldVersionHasSlowRequestsBeforeTheFirstCollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters := New()
		for _, took := range append(make([]time.Duration, minUsual), time.Second) {
			a := Attempt{Version: fsm.OldVersion, Drawn: true}
			counters.StartTiming(&a, false)
			<-time.After(took)
			counters.Record(&a, outcome.Served)
		}
		if got := counters.Collect().Old.Drawn; got.Slow != 1 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestWorkerWithoutRequestsIsNotCold(t *testing.T) {
	if New().IsCold(new(int)) {
		t.Error("the worker is cold")
	}
}

// timeRequests records n successive requests, each of which receives the status after the given virtual time.
func timeRequests(c *Counters, n int, v fsm.Version, took time.Duration, status int) {
	for range n {
		a := Attempt{Version: v, Drawn: true}
		c.StartTiming(&a, false)
		time.Sleep(took)
		c.Responded(&a, status)
		c.Record(&a, outcome.OfStatus(status))
	}
}

func TestUsualTimeNeedsEnoughSuccessesOfTheOldVersion(t *testing.T) {
	for _, c := range []struct {
		version          fsm.Version
		requests, status int
		slow             float64
	}{
		{fsm.OldVersion, minUsual, 200, 1},
		{fsm.OldVersion, minUsual - 1, 200, 0},
		{fsm.OldVersion, minUsual, 500, 0},
		{fsm.NewVersion, minUsual, 200, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			counters := New()
			timeRequests(counters, c.requests, c.version, 0, c.status)
			timeRequests(counters, 1, fsm.NewVersion, time.Second, 200)
			if got := counters.Collect().New.Drawn; got.Slow != c.slow {
				t.Errorf("%+v: got %+v", c, got)
			}
		})
	}
}

func TestCollectUpdatesTheUsualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters := New()
		timeRequests(counters, minUsual, fsm.OldVersion, 0, 200)
		timeRequests(counters, 2*minUsual, fsm.OldVersion, time.Second, 200)
		counters.Collect()
		timeRequests(counters, 1, fsm.NewVersion, time.Second, 200)
		if got := counters.Collect().New.Drawn; got != (errorrate.Tally{Requests: 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestRequestWithoutASlotLeavesTheOthersTimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters := New()
		for range watchSlots {
			counters.StartTiming(&Attempt{Version: fsm.NewVersion, Drawn: true}, false)
		}
		timeRequests(counters, 1, fsm.NewVersion, MinHang, 200)
		want := errorrate.Tally{Requests: watchSlots + 1, Slow: watchSlots, Hung: watchSlots}
		if got := counters.Collect().New.Drawn; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestResponseBeforeTheFirstRequestDoesNotWarmAWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters, worker := New(), new(int)
		counters.NoteResponse(worker)
		counters.NoteRequest(worker)
		time.Sleep(minColdWait)
		if !counters.IsCold(worker) {
			t.Error("the worker is not cold")
		}
	})
}

func TestLongestWaitIsThatOfAnUndecidedRequestOfTheNewVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counters := New()
		start := func(v fsm.Version) *Attempt {
			a := &Attempt{Version: v}
			counters.StartTiming(a, false)
			time.Sleep(time.Second)
			return a
		}
		want := func(when string, wait time.Duration) {
			if got := counters.Collect().LongestWait; got != wait {
				t.Errorf("%s: got %s, want %s", when, got, wait)
			}
		}
		start(fsm.OldVersion)
		first := start(fsm.NewVersion)
		start(fsm.NewVersion)
		want("with two requests", 2*time.Second)
		counters.Responded(first, 200)
		want("after the first response", time.Second)
		time.Sleep(MinHang)
		want("once the other hangs", 0)
	})
}
