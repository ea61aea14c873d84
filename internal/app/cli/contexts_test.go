package cli

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/testutil/golden"
)

func TestContextsText(t *testing.T) {
	on := func(path, effective string, hold *admin.Hold) admin.Context {
		return admin.Context{Path: path, Aliases: []string{"localhost"}, Status: "ENABLED", Effective: effective, Hold: hold, Requests: 2}
	}
	workers := []admin.Worker{
		{Route: "app-10", Balancer: "mycluster", Status: "up", Usable: true, Why: "accepts new sessions", Contexts: []admin.Context{on("/shop", "ENABLED", nil), on("/api", "STOPPED", nil)}},
		{Route: "app-2", Balancer: "mycluster", Why: `by ops 4m ago ("kernel update"): no new sessions; 2 requests in flight`, Contexts: []admin.Context{on("/shop", "DISABLED", nil)}},
		{Route: "app-3", Balancer: "mycluster", Status: "up", Usable: true, Why: "accepts new sessions", Contexts: []admin.Context{on("/api", "DISABLED", &admin.Hold{Mode: "drain", By: "ops"})}},
	}
	var b bytes.Buffer
	printContexts(&b, applicationsOf(workers))
	golden.Text(t, "contexts", b.String())
	b.Reset()
	printContexts(&b, nil)
	golden.Text(t, "contexts_none", b.String())
}
