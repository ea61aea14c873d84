package server

import (
	"log/slog"
	"math"
	"testing"

	"github.com/quorate/quorate/config"
)

func TestHeaderLimitsFitInto32Bits(t *testing.T) {
	for size, want := range map[config.Size]int{0: 0, 8 << 10: 8 << 10, 2 << 30: math.MaxInt32, 4<<30 + 10: math.MaxInt32} {
		var traffic config.Traffic
		traffic.Limits.HeaderBytes, traffic.Limits.RequestLineBytes = size, size
		if got := proxyTuning(traffic, slog.New(slog.DiscardHandler)).Limits; got.HeaderBytes != want || got.RequestLineBytes != want {
			t.Errorf("limits of %d bytes became %d and %d, want %d", size, got.HeaderBytes, got.RequestLineBytes, want)
		}
	}
}
