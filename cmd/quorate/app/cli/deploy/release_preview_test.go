package deploy

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestPreviewOfAReleaseListsTheHoldsOfItsWorker(t *testing.T) {
	holds := []api.Intent{
		{Route: "w2", Context: "/shop", Alias: "a.example", Hold: api.Hold{Mode: "drain"}},
		{Route: "w1", Context: "/shop", Alias: "b.example", Hold: api.Hold{Mode: "drain"}},
	}
	r := &releaser{Worker: "w1"}
	clitest.WantText(t, r.describeEnding(holds), "It would end:\n- b.example/shop of w1: drain...")
	r.ForZone = true
	clitest.WantText(t, r.describeEnding(holds), "It would end this, but only if it was set with --zone:\n- b.example/shop of w1: drain...")
}
