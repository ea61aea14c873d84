package outlier

import (
	"testing"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

func TestOutlierNeedsAHighRateAGapAndEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		requests, failures, failuresOfPeers float64
		wasOutlier, want                    bool
	}{
		"all three":                {1000, 300, 10, false, true},
		"a low rate":               {1000, 150, 10, false, false},
		"the peers fail too":       {1000, 300, 150, false, false},
		"too few requests":         {10, 3, 10, false, false},
		"an outlier that improves": {1000, 150, 60, true, true},
		"one that has recovered":   {1000, 50, 10, true, false},
		"one like its peers":       {1000, 150, 100, true, false},
	} {
		w := window{Requests: c.requests, Failures: c.failures, outlier: c.wasOutlier}
		peers := errorrate.Counts{Requests: 1000, Failures: c.failuresOfPeers}
		w.compare(peers.Plus(w.asReference()), 2)
		if w.outlier != c.want {
			t.Errorf("%s: got %t", name, w.outlier)
		}
	}
}
