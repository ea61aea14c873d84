package console

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestDrainClientsRequireDrainRole(t *testing.T) {
	const address = "203.0.113.77"
	c := New(Config{
		Status:  sampleStatus,
		Workers: func() api.Workers { return api.Workers{Workers: []api.Worker{{Route: "app-1"}}} },
		Drained: func(context.Context, fsm.JVMRoute, appid.ID) api.Drain {
			return api.Drain{Hold: &api.Hold{Mode: "drain"}, Clients: []api.DrainClient{{Address: address}}}
		},
	})
	for role, want := range map[string]bool{"view": false, "drain": true} {
		q := &request{Request: httptest.NewRequest("GET", "/act?do=drain&worker=app-1", nil), Console: c, Role: role}
		body, err := c.loadActionDialog(q)
		if err != nil {
			t.Fatal(err)
		}
		q.Body = body
		page, err := c.renderTemplate(q, "action_dialog", "main")
		if err != nil || strings.Contains(string(page), address) != want {
			t.Errorf("as %s: %v\n%s", role, err, page)
		}
	}
}
