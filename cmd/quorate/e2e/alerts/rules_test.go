//go:build check

package alerts

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/promtest"
)

// promtool accepts the Prometheus configuration, and the alerts fire as alerts_test.yaml specifies.
func TestCheckAlertsFireAsSpecified(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"check", "config", "prometheus.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		cmd := exec.Command("promtool", args...)
		cmd.Dir = promtest.Dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}
