package observation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/counters"
)

func TestWorkerStandsOutOnlyAgainstBetterPeers(t *testing.T) {
	for name, c := range map[string]struct {
		bad, loads []uint64 // by worker
		want       []int
	}{
		"one of two":                         {[]uint64{30}, []uint64{30, 30}, []int{0}},
		"some noise":                         {[]uint64{2, 30, 3}, []uint64{90, 90, 90}, []int{1}},
		"two of six":                         {[]uint64{30, 30}, []uint64{30, 30, 30, 30, 30, 30}, []int{0, 1}},
		"since removed":                      {[]uint64{0, 30}, []uint64{30}, []int{1}},
		"all alike":                          {[]uint64{30, 22}, []uint64{30, 30}, nil},
		"the only one":                       {[]uint64{30}, []uint64{90}, nil},
		"idle standby":                       {[]uint64{30}, []uint64{90, 0}, nil},
		"higher weight":                      {[]uint64{90, 10}, []uint64{900, 100}, nil},
		"peer busy with another application": {[]uint64{30, 30}, []uint64{30, 9000}, nil},
		"too few":                            {[]uint64{2}, []uint64{30, 30}, nil},
		"too many to name":                   {[]uint64{9, 9, 9, 9, 9}, slices.Repeat([]uint64{9}, 100), nil},
	} {
		trouble, loads := map[string]counters.Trouble{}, map[string]uint64{}
		for i, n := range c.bad {
			trouble[fmt.Sprint("w", i)] = counters.Trouble{Failed: n, Slow: n, SlowTime: time.Minute}
		}
		for i, n := range c.loads {
			loads[fmt.Sprint("w", i)] = n
		}
		var want []Standout
		for _, i := range c.want {
			want = append(want, Standout{fmt.Sprint("w", i), c.bad[i], c.bad[i], 60_000})
		}
		if got := findStandouts(trouble, loads); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
