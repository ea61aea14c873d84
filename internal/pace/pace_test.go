package pace

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlotsAreGrantedInOrderOfArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(2)
		granted := make(chan int, 4)
		for i := range 4 {
			go func() {
				l.Acquire(t.Context())
				granted <- i
			}()
			synctest.Wait()
		}
		if len(granted) != 2 {
			t.Fatalf("%d goroutines hold the 2 slots", len(granted))
		}
		for range 2 {
			l.Release()
			synctest.Wait()
		}
		if order := []int{<-granted, <-granted, <-granted, <-granted}; !slices.IsSorted(order) {
			t.Errorf("the order is %v", order)
		}
	})
}

func TestCanceledWaitTakesNoSlot(t *testing.T) {
	l := NewLimiter(1)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := l.Acquire(canceled); err != nil {
		t.Fatalf("a free slot: %v", err)
	}
	if err := l.Acquire(canceled); err != context.Canceled {
		t.Fatalf("without a free slot: %v", err)
	}
	l.Release()
	if err := l.Acquire(canceled); err != nil {
		t.Errorf("after the release: %v", err)
	}
}

func TestOnlyBlockedGoroutinesCountAsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(0)
		ctx, cancel := context.WithCancel(t.Context())
		go l.Acquire(ctx)
		synctest.Wait()
		blocked := l.waiting.Load()
		cancel()
		synctest.Wait()
		if after := l.waiting.Load(); blocked != 1 || after != 0 {
			t.Errorf("%d waiting, and then %d; want 1 and 0", blocked, after)
		}
	})
}

func TestReleaseYieldsOncePerTimeSlice(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for name, test := range map[string]struct {
		cpus, slots int
		waiting     int64
		computation time.Duration
		wantYields  int
	}{
		"the only CPU is occupied":  {cpus: 1, slots: 1, computation: timeSlice, wantYields: 8},
		"short computations":        {cpus: 1, slots: 1, computation: timeSlice / 4, wantYields: 2},
		"a CPU is reserved":         {cpus: 2, slots: 1, computation: timeSlice},
		"a slot is free":            {cpus: 2, slots: 2, computation: timeSlice},
		"another goroutine waits":   {cpus: 2, slots: 1, waiting: 1, computation: timeSlice, wantYields: 8},
		"two slots share the slice": {cpus: 3, slots: 2, waiting: 1, computation: timeSlice / 4, wantYields: 4},
	} {
		runtime.GOMAXPROCS(test.cpus)
		synctest.Test(t, func(t *testing.T) {
			l, yields := NewLimiter(test.slots), 0
			l.waiting.Store(test.waiting)
			l.yield = func() {
				yields++
				time.Sleep(10 * timeSlice) // the other work does not count toward the next slice
			}
			for range 8 {
				l.Acquire(t.Context())
				time.Sleep(test.computation)
				l.Release()
			}
			if yields != test.wantYields {
				t.Errorf("%s: %d yields, want %d", name, yields, test.wantYields)
			}
		})
	}
}
