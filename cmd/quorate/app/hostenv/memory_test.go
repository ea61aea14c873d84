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
