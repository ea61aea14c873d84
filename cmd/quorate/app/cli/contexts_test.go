package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/test/golden"
)

func TestContextsText(t *testing.T) {
	on := func(path, effective string, hold *api.Hold, obstacles eligibility.Obstacles) api.Context {
		return api.Context{Path: path, Aliases: []string{"localhost"}, Status: "ENABLED", Effective: effective, Hold: hold, Obstacles: obstacles, Requests: 2}
	}
	workers := []api.Worker{
		{Route: "app-10", Balancer: "mycluster", Status: "up", Usable: true, Why: "accepts new sessions", Contexts: []api.Context{on("/shop", "ENABLED", nil, 0), on("/api", "STOPPED", nil, eligibility.Stopped)}},
		{Route: "app-2", Balancer: "mycluster", Why: `by ops 4m ago ("kernel update"): no new sessions; 2 requests in flight`, Contexts: []api.Context{on("/shop", "DISABLED", nil, eligibility.Drained)}},
		{Route: "app-3", Balancer: "mycluster", Status: "up", Usable: true, Why: "accepts new sessions", Contexts: []api.Context{on("/api", "DISABLED", &api.Hold{Mode: "drain", By: "ops"}, eligibility.Drained)}},
	}
	var b bytes.Buffer
	view.PrintContexts(&b, view.ApplicationsOf(workers))
	golden.Text(t, "contexts", b.String())
	b.Reset()
	view.PrintContexts(&b, nil)
	golden.Text(t, "contexts_none", b.String())
}

func TestContextsExcludeUnhealthyWorkers(t *testing.T) {
	ignored := &api.ContextHealth{State: "failing", Reason: "status 503", AllFailing: true}
	failing := &api.ContextHealth{State: "failing", Reason: "status 503"}
	for _, x := range []struct {
		a, b   *api.ContextHealth
		usable int
		note   string
	}{
		{failing, nil, 1, "a: fails its health check: status 503"},
		{&api.ContextHealth{State: "ejected", Reason: "errors"}, nil, 1, "a: is ejected: errors"},
		{&api.ContextHealth{State: "outlier", Reason: "errors", Available: true}, nil, 2, "a: is an outlier: errors"},
		{ignored, ignored, 2, "b: fails its health check: status 503"},
	} {
		worker := func(name string, h *api.ContextHealth) api.Worker {
			shop := api.Context{Path: "/shop", Effective: "ENABLED", Health: h}
			if h != nil {
				shop.Obstacles = eligibility.OfHealth(h.State, h.AllFailing)
			}
			return api.Worker{Route: name, Status: "up", Usable: true, Contexts: []api.Context{shop}}
		}
		rows := view.ApplicationsOf([]api.Worker{worker("a", x.a), worker("b", x.b)})
		var b strings.Builder
		view.PrintContexts(&b, rows)
		if rows[0].Usable != x.usable || !strings.Contains(b.String(), x.note) {
			t.Errorf("want %d available and %q, got:\n%s", x.usable, x.note, &b)
		}
	}
}
