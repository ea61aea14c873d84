package server

import "testing"

func TestOnlyLargeClustersObserveTheirProblemsLessOften(t *testing.T) {
	for size, want := range map[int]int{0: 2, 1000: 2, 10_000: 20} {
		if got := roundsPerStatus(size); got != want {
			t.Errorf("%d workers: every %d seconds, want %d", size, got, want)
		}
	}
}
