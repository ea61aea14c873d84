//go:build e2e

package e2e

import (
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestStopAppCountsRequestsOnOtherReplicas(t *testing.T) {
	t.Parallel()
	e2ekit.CheckStopAppCount(t, e2ekit.StartCluster(t))
}
