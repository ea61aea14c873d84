package counters

import (
	"math"
	"testing"
)

func TestDurationSumOutlastsItsCounter(t *testing.T) {
	const century = 100 * 365 * 24 * 3600
	var sum DurationSum
	var nanoseconds int64
	for i := range 20 {
		if got := sum.Seconds(func() int64 { return nanoseconds }); math.Round(got) != float64(i)*century {
			t.Fatalf("%v s after %d centuries", got, i)
		}
		nanoseconds += century * 1e9
	}
}
