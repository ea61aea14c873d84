package profiling

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/pprof/profile"
)

// A recorder is CPU or Mutex.
type recorder func(context.Context, time.Duration) ([]byte, error)

// mentions reports whether a profile has a sample with a function of this package in its stack.
func mentions(t *testing.T, function string, encoded []byte, err error) bool {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	p, err := profile.ParseData(encoded)
	if err != nil {
		t.Fatal(err)
	}
	for _, sample := range p.Sample {
		for _, location := range sample.Location {
			for _, line := range location.Line {
				if strings.HasSuffix(line.Function.Name, "profiling."+function) {
					return true
				}
			}
		}
	}
	return false
}

// contend holds a lock while it uses CPU time, and then while other goroutines run.
func contend(mu *sync.Mutex) {
	mu.Lock()
	defer mu.Unlock()
	for start := time.Now(); time.Since(start) < time.Millisecond; {
	}
	runtime.Gosched()
}

// contendInBursts lets the queue of the lock empty regularly, because the runtime does not sample a
// queue that has existed since before the profile.
func contendInBursts(ctx context.Context) {
	var mu sync.Mutex
	for ctx.Err() == nil {
		var burst sync.WaitGroup
		for range 8 {
			burst.Go(func() { contend(&mu) })
		}
		burst.Wait()
	}
}

// waitForContention runs contend on several goroutines until a profile shows it.
func waitForContention(t *testing.T, record recorder) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { contendInBursts(ctx) })
	for {
		if encoded, err := record(ctx, 100*time.Millisecond); mentions(t, "contend", encoded, err) {
			return
		}
	}
}

func TestCPUProfileShowsABusyFunction(t *testing.T) { waitForContention(t, CPU) }

func TestMutexProfileCoversOnlyItsPeriod(t *testing.T) {
	waitForContention(t, Mutex)
	if fraction := runtime.SetMutexProfileFraction(-1); fraction != 0 {
		t.Errorf("the sampling fraction is %d after the profile", fraction)
	}
	if encoded, err := Mutex(t.Context(), time.Millisecond); mentions(t, "contend", encoded, err) {
		t.Error("the second profile has the contention of the first")
	}
}

func TestSecondProfileIsRefusedUntilTheFirstIsCanceled(t *testing.T) {
	for name, record := range map[string]recorder{"cpu": CPU, "mutex": Mutex} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			results := make(chan error, 2)
			for range 2 {
				go func() {
					_, err := record(ctx, time.Hour)
					results <- err
				}()
			}
			if err := <-results; !errors.Is(err, ErrRunning) {
				t.Errorf("one of two profiles: %v, want ErrRunning", err)
			}
			cancel()
			if err := <-results; !errors.Is(err, context.Canceled) {
				t.Errorf("the canceled profile: %v", err)
			}
			if fraction := runtime.SetMutexProfileFraction(-1); fraction != 0 {
				t.Errorf("the sampling fraction is %d after the cancellation", fraction)
			}
			if _, err := record(t.Context(), time.Millisecond); err != nil {
				t.Errorf("the next profile: %v", err)
			}
		})
	}
}

// allocate returns far more memory than the runtime's sampling interval.
//
//go:noinline
func allocate() []byte { return make([]byte, 32<<20) }

func TestHeapProfileShowsARecentAllocation(t *testing.T) {
	block := allocate()
	if encoded, err := Heap(); !mentions(t, "allocate", encoded, err) {
		t.Error("the profile lacks the allocation")
	}
	runtime.KeepAlive(block)
}

func TestGoroutineProfileShowsTheCaller(t *testing.T) {
	if encoded, err := Goroutines(); !mentions(t, t.Name(), encoded, err) {
		t.Error("the profile lacks this goroutine")
	}
}
