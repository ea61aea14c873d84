package local

import "testing"

func TestRequestSharesSumTo100(t *testing.T) {
	sum := 0
	for _, w := range requestKinds {
		sum += w.percent
	}
	if sum != 100 {
		t.Errorf("wishes are for %d of 100 requests", sum)
	}
}
