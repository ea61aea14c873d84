package sim

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/testenv"
)

// The run must also have looked at something in each of the checks for features that meet.
func TestWorkersRestartWithAllFeatures(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	code, said := runSimCommand(t, "--seeds", "1", "--seed", "3", "--features", "all", "--faults", "restart-workers,restart-without-quorum,transfer", "--dir", dir)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, said)
	}
	recorded, err := check.Load(filepath.Join(dir, "3"))
	if err != nil {
		t.Fatal(err)
	}
	about := recorded.About
	if !slices.Contains(about.Faults, "restart-workers") || !slices.Contains(about.Faults, "restart-without-quorum") {
		t.Errorf("the seed has only the faults %s", about.Faults)
	}
	if !slices.Contains(about.Features, feature.TwoBalancers) || slices.Contains(about.Features, feature.Compression) {
		t.Errorf("the run recorded the features %s", about.Features)
	}
	for _, v := range check.All(recorded) {
		if slices.Contains([]string{"convergence", "reports", "panics", "declared-sites"}, v.Check) && v.Result != check.Held {
			t.Errorf("%s: %s %s", v.Check, v.Result, v.Findings)
		}
	}
}
