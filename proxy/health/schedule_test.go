package health

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const testInterval = 5 * time.Second

// watchOnFakeClock starts the periodic probes of a worker whose probes fail without using the
// network. The returned function lists the start times of the periodic probes since its last call.
func watchOnFakeClock(t *testing.T) (*Worker, func() []time.Time) {
	c := newChecker(t, Settings{Interval: testInterval})
	cancelled, cancel := context.WithCancel(c.ctx)
	cancel()
	c.ctx = cancelled
	var mu sync.Mutex
	var starts []time.Time
	c.Carries = func(string) bool {
		mu.Lock()
		defer mu.Unlock()
		starts = append(starts, time.Now())
		return true
	}
	w := register(t, c, "http", "127.0.0.1:1")
	w.Watch()
	c.Start()
	return w, func() (list []time.Time) {
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		list, starts = starts, nil
		return list
	}
}

func TestPeriodicProbesStartInTimeSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slot = testInterval / slotsPerInterval
		began := time.Now()
		w, probes := watchOnFakeClock(t)
		time.Sleep(100 * testInterval)
		times := probes()
		if len(times) < 80 || !times[0].After(began) || times[0].Sub(began) > testInterval {
			t.Fatalf("probes at %v", times)
		}
		for i, at := range times[1:] {
			if gap := at.Sub(times[i]); gap < testInterval*8/10-slot || gap > testInterval*12/10 || at.Sub(began)%slot != 0 {
				t.Errorf("a probe at %v, %v after the previous one", at.Sub(began), gap)
			}
		}
		w.Retire()
		time.Sleep(2 * testInterval)
		if times := probes(); len(times) > 0 {
			t.Errorf("%d probes after Retire", len(times))
		}
	})
}

func TestCheckReplacesPeriodicProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, probes := watchOnFakeClock(t)
		w.Check(t.Context())
		probes()
		for range 10 {
			time.Sleep(testInterval / 2)
			w.Check(t.Context())
		}
		if times := probes(); len(times) > 0 {
			t.Errorf("%d periodic probes between frequent checks", len(times))
		}
		time.Sleep(testInterval * 12 / 10)
		if times := probes(); len(times) != 1 {
			t.Errorf("%d periodic probes in the interval after the last check", len(times))
		}
	})
}
