package wire

import (
	"testing"
	"time"
)

func TestAlignedDeadlinesCoincideWithinTheirSlack(t *testing.T) {
	start := time.Now()
	for slack, maxDistinct := range map[time.Duration]int{0: 1000, 24 * time.Millisecond: 1000, 25 * time.Millisecond: 41, time.Hour: 41} {
		distinct := map[int64]bool{}
		for i := range 1000 {
			latest := start.Add(time.Duration(i) * time.Millisecond)
			got := alignDeadline(latest, slack)
			if early := latest.Sub(got); early < 0 || early > min(slack, 25*time.Millisecond) {
				t.Fatalf("with a slack of %v, a deadline is %v early", slack, early)
			}
			distinct[got.UnixNano()] = true
		}
		if len(distinct) > maxDistinct {
			t.Errorf("with a slack of %v, one second has %d deadlines; want at most %d", slack, len(distinct), maxDistinct)
		}
	}
}
