package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestPreviewOfAReleaseListsTheHoldsOfItsWorker(t *testing.T) {
	holds := []api.Intent{
		{Route: "w2", Context: "/shop", Alias: "a.example", Hold: api.Hold{Mode: "drain"}},
		{Route: "w1", Context: "/shop", Alias: "b.example", Hold: api.Hold{Mode: "drain"}},
	}
	r := &releaser{worker: "w1"}
	wantText(t, r.describeEnding(holds), "It would end:\n- b.example/shop of w1: drain...")
	r.ForZone = true
	wantText(t, r.describeEnding(holds), "It would end this, but only if it was set with --zone:\n- b.example/shop of w1: drain...")
}

func TestPreviewOfAReleaseNeedsTheReadinessOnlyForAWholeWorker(t *testing.T) {
	replica := stubs{on(api.GetStatus, "{}"), on(api.ReleaseWorker, "{}"), listing(shopWorker("w1"))}
	runStubbed(t, []stubbedCommand{
		{"release w1 --dry-run", replica, 1, "quorate: release: lb1: refused\n"},
		{"release w1 --dry-run --context /shop", replica, 0, "Dry run of the release of /shop of w1. The status lists no drain or hold that it would end.\n"},
	})
}
