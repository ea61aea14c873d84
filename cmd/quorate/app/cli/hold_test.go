package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/test/clitest"
)

func TestReleaseSaysWhatHasEnded(t *testing.T) {
	release, held := clitest.On(api.ReleaseWorker, "{}"), clitest.ShopWorker("w1", "a.example")
	held.Contexts[0].Hold = &api.Hold{Mode: "hold"}
	held.Contexts = append(held.Contexts, api.Context{Path: "/api", Status: "ENABLED", Effective: "ENABLED"})
	runStubbed(t, []stubbedCommand{
		{"release w1", clitest.Stubs{release, clitest.On(api.ListWorkers, 503, "{}")}, 0, "w1 released: it is not currently registered.\n"},
		{"release w1", clitest.Stubs{release, clitest.Listing(held)}, 0, "w1 released: ...\nAlso released: /shop of w1.\n"},
	})
}

func TestTruncatedAliasesStillIncludeTheSite(t *testing.T) {
	w := clitest.ShopWorker("w1", "a.example")
	w.Contexts[0].More, w.Contexts[0].Host = 1, "z.example"
	clitest.WantText(t, view.DeploymentsAt([]api.Worker{w}, "/shop")[0].Aliases, "[z.example a.example]")
}
