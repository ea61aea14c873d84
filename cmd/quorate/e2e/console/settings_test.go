//go:build check

package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// The console previews a change as a diff, and applies only what it has previewed.
func TestCheckConsoleSettingsDiff(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	at := c.Replicas[c.FollowerIndex()]
	apply := func(settings string) {
		c.Must(at.Order(t.Context(), http.MethodPost, "/api/v1/settings", "shared: {"+settings+"}"))
	}
	apply("rules: [{path_prefix: /admin, allow_clients: [10.0.0.0/8]}]")
	before := c.Status(c.IndexOf(at.Name)).Replica.AppliedIndex
	b := startBrowser(t)
	b.open(at.Admin, "/settings/change?key=shared.rules")
	b.fill("Value for all replicas", "- {path_prefix: /admin, allow_clients: [all]}")
	b.click("Preview change")
	b.waitText("allow_clients: [all]", "allow_clients: [10.0.0.0/8]", "@@")
	b.audit("setting-diff")

	apply("no_context_status: 410")
	b.click("Apply to all replicas")
	b.waitText("have changed since", "no_context_status: 410")
	b.takeErrors() // the browser logs the 409
	b.click("Preview change")
	b.click("Apply to all replicas")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the change", func() error { return expectOutput(c, 0, "allow_clients: [all]", "config", "print", "--cluster") })
	b.waitText("The new value applies to all replicas") // the page navigates after a change, which would abort the next load
	b.open(at.Admin, fmt.Sprint("/compare?from=", before))
	b.waitText("Shared settings", "@@", "allow_clients: [all]")
	b.audit("compare-diff")
}
