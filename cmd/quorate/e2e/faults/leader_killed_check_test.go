//go:build check

package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

func TestCheckLatencyOfLeaderFailover(t *testing.T) {
	const maxMedian = 3 * time.Second
	const maxWait = 5 * time.Second // a worker's timeout
	kills := testenv.IfShort(3, 10)
	waits := make([]time.Duration, kills)
	for i := range waits {
		t.Run(fmt.Sprint("kill ", i+1), func(t *testing.T) { waits[i] = measureLeaderKill(t).Round(time.Millisecond) })
	}
	slices.Sort(waits)
	median := waits[kills/2]
	t.Logf("figure: a new leader acknowledged messages after %s to %s, with a median of %s", waits[0], waits[kills-1], median)
	if median >= maxMedian {
		t.Errorf("the median is %s, want less than %s", median, maxMedian)
	}
	if waits[kills-1] > maxWait {
		t.Errorf("the longest wait is %s, want at most %s", waits[kills-1], maxWait)
	}
}
