package agent

import "testing"

func TestSmoothingHalvesTheWeightOfEarlierSamples(t *testing.T) {
	average := 0.0
	for _, c := range [][2]float64{{100, 100}, {20, 60}, {20, 40}, {100, 70}} {
		if average = smooth(average, c[0]); average != c[1] {
			t.Errorf("after the sample %v: %v, want %v", c[0], average, c[1])
		}
	}
}
