package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/clitest"
)

func TestRequestsExplainsFiltersThatCannotMatch(t *testing.T) {
	shop, none := clitest.Listing(clitest.ShopWorker("w1")), clitest.On(api.SearchRequests, "{}")
	found := func(kind outcome.Kind) clitest.Stubs {
		return clitest.Stubs{clitest.On(api.SearchRequests, requestlog.Result{Requests: []requestlog.Request{{ID: "r1", Kind: kind}}})}
	}
	const table = "TIME ...\n... r1 ...\n"
	runStubbed(t, []stubbedCommand{
		{"requests --context /shop/", clitest.Stubs{shop, none}, 0, "No requests match.\n"},
		{"requests --context /shop", clitest.Stubs{none}, 0, "No requests match.\n"},
		{"requests --context /api --follow", clitest.Stubs{shop}, 1, "quorate: warning: no worker has \"/api\"; known names: /shop\nquorate: lb1: refused\n"},
		{"requests", clitest.Stubs{shop, none}, 0, "No requests match.\n"},
		{"requests", found(outcome.Unknown), 0, table},
		{"requests --outcome failed", found(outcome.Incomplete), 0, table},
	})
}
