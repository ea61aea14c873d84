package hostenv

import (
	"log/slog"
	"math"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestMemoryLimitFollowsTheCgroupUnlessItIsExplicit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct {
		variable string
		err      error
		want     int64
	}{{"", nil, 3 << 30}, {"off", nil, 0}, {"", memlimit.ErrNoLimit, 0}, {"", memlimit.ErrCgroupsNotSupported, 0}} {
		t.Setenv("GOMEMLIMIT", c.variable)
		debug.SetMemoryLimit(math.MaxInt64)
		limitMemory(slog.New(slog.DiscardHandler), func() (uint64, error) { return 4 << 30, c.err })
		if got := MemoryLimit(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestProcessesShareTheMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(4 << 30))
	for _, c := range []struct{ others, want int64 }{{1 << 30, 3 << 30}, {9 << 30, 1 << 30}, {0, 4 << 30}} {
		ReserveMemory(c.others)
		if got := debug.SetMemoryLimit(-1); got != c.want || MemoryLimit() != 4<<30 {
			t.Errorf("%+v: the process has %d of %d", c, got, MemoryLimit())
		}
	}
	for whole, want := range map[int64]int64{128 << 20: minOwnMemory, 48 << 20: 48 << 20} {
		debug.SetMemoryLimit(whole)
		ReserveMemory(1 << 30)
		if got := debug.SetMemoryLimit(-1); got != want {
			t.Errorf("the process has %d of %d", got, whole)
		}
		ReserveMemory(0)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	YieldMemory()
	if got := debug.SetGCPercent(100); got != replacedGCPercent {
		t.Errorf("a replaced process lets its heap grow by %d%%", got)
	}

	debug.SetMemoryLimit(math.MaxInt64)
	ReserveMemory(1 << 30)
	YieldMemory()
	if limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100); limit != math.MaxInt64 || percent != 100 {
		t.Errorf("without a limit, the process has got %d and %d%%", limit, percent)
	}
}
