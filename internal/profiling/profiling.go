// Package profiling records profiles of this process in the format that `go tool pprof` reads. A
// profile contains function names and counts, but no contents of memory.
package profiling

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/google/pprof/profile"

	"github.com/quorate/quorate/internal/syncutil"
)

// ErrRunning is the error for a second CPU or mutex profile. The runtime records only one of each kind.
var ErrRunning = errors.New("a profile of this kind is already being recorded")

// mutexFraction makes the runtime record one in so many contended unlocks, and scale the result.
const mutexFraction = 10

// mutexSampling is locked while Mutex runs.
var mutexSampling sync.Mutex

// CPU records where the process spends CPU time during the given period. It stops early and returns
// an error if ctx ends.
func CPU(ctx context.Context, period time.Duration) ([]byte, error) {
	var out bytes.Buffer
	if pprof.StartCPUProfile(&out) != nil { // its only error
		return nil, ErrRunning
	}
	err := syncutil.Sleep(ctx, period)
	pprof.StopCPUProfile()
	if err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// Mutex records how long goroutines wait for locks during the given period. It stops early and
// returns an error if ctx ends. Sampling is enabled only during the call.
func Mutex(ctx context.Context, period time.Duration) ([]byte, error) {
	if !mutexSampling.TryLock() {
		return nil, ErrRunning
	}
	defer mutexSampling.Unlock()

	// The runtime never resets its totals, so those of earlier calls must be subtracted.
	earlier, err := mutexTotals()
	if err != nil {
		return nil, err
	}
	start := time.Now()
	previous := runtime.SetMutexProfileFraction(mutexFraction)
	err = syncutil.Sleep(ctx, period)
	runtime.SetMutexProfileFraction(previous)
	if err != nil {
		return nil, err
	}
	elapsed := time.Since(start)
	totals, err := mutexTotals()
	if err != nil {
		return nil, err
	}
	earlier.Scale(-1)
	difference, err := profile.Merge([]*profile.Profile{totals, earlier})
	if err != nil {
		return nil, err
	}
	difference.TimeNanos, difference.DurationNanos = start.UnixNano(), elapsed.Nanoseconds()
	var out bytes.Buffer
	err = difference.Write(&out)
	return out.Bytes(), err
}

func mutexTotals() (*profile.Profile, error) {
	encoded, err := snapshot("mutex")
	if err != nil {
		return nil, err
	}
	return profile.ParseData(encoded)
}

// Heap returns the memory in use, and the allocations since the process started. It first runs a
// garbage collection, because the runtime reports the state at the last one.
func Heap() ([]byte, error) {
	runtime.GC()
	return snapshot("heap")
}

// Goroutines returns the stacks of all goroutines, without the arguments of their functions.
func Goroutines() ([]byte, error) { return snapshot("goroutine") }

func snapshot(name string) ([]byte, error) {
	var out bytes.Buffer
	err := pprof.Lookup(name).WriteTo(&out, 0)
	return out.Bytes(), err
}
