package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestPreviewOfAReleaseNeedsTheReadinessOnlyForAWholeWorker(t *testing.T) {
	replica := clitest.Stubs{clitest.On(api.GetStatus, "{}"), clitest.On(api.ReleaseWorker, "{}"), clitest.Listing(clitest.ShopWorker("w1"))}
	runStubbed(t, []stubbedCommand{
		{"release w1 --dry-run", replica, 1, "quorate: release: lb1: refused\n"},
		{"release w1 --dry-run --context /shop", replica, 0, "Dry run of the release of /shop of w1. The status lists no drain or hold that it would end.\n"},
	})
}
