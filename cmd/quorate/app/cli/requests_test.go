package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestRequestsExplainsFiltersThatCannotMatch(t *testing.T) {
	shop, none := listing(shopWorker("w1")), on(api.SearchRequests, "{}")
	found := func(kind outcome.Kind) stubs {
		return stubs{on(api.SearchRequests, requestlog.Result{Requests: []requestlog.Request{{ID: "r1", Kind: kind}}})}
	}
	const table = "TIME ...\n... r1 ...\n"
	runStubbed(t, []stubbedCommand{
		{"requests --context /shop/", stubs{shop, none}, 0, "No requests match.\n"},
		{"requests --context /shop", stubs{none}, 0, "No requests match.\n"},
		{"requests --context /api --follow", stubs{shop}, 1, "quorate: warning: no worker has \"/api\"; known names: /shop\nquorate: lb1: refused\n"},
		{"requests", stubs{shop, none}, 0, "No requests match.\n"},
		{"requests", found(outcome.Unknown), 0, table},
		{"requests --outcome failed", found(outcome.Incomplete), 0, table},
	})
}
