package server

import (
	"log/slog"
	"math"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
)

// A 64-bit leader must not replicate a value that a 32-bit replica would truncate, because their
// state hashes would differ.
func TestWaitWorkerFitsInto32Bits(t *testing.T) {
	for wait, want := range map[time.Duration]int{1500 * time.Millisecond: 1, 1 << 31 * time.Second: math.MaxInt32, math.MaxInt64: math.MaxInt32} {
		shared := config.Shared{WaitWorker: config.Auto[time.Duration]{Given: true, Value: wait}}
		if got := *settingsOf(shared, 0).WaitWorker; got != want {
			t.Errorf("wait_worker %s is replicated as %d seconds, want %d", wait, got, want)
		}
	}
}

func TestHeaderLimitsFitInto32Bits(t *testing.T) {
	for size, want := range map[config.Size]int{0: 0, 8 << 10: 8 << 10, 2 << 30: math.MaxInt32, 4<<30 + 10: math.MaxInt32} {
		var traffic config.Traffic
		traffic.Limits.HeaderBytes, traffic.Limits.RequestLineBytes = size, size
		if got := proxyTuning(traffic, slog.New(slog.DiscardHandler)).Limits; got.HeaderBytes != want || got.RequestLineBytes != want {
			t.Errorf("limits of %d bytes became %d and %d, want %d", size, got.HeaderBytes, got.RequestLineBytes, want)
		}
	}
}
