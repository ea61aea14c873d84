package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/apitest"
)

func TestDrainClientsRequireDrainRole(t *testing.T) {
	roles := []string{api.RoleView, api.RoleDrain, api.RoleAdmin}
	f := apitest.NewCluster(t)
	f.DrainProgress = func(fsm.JVMRoute, appid.ID) api.Drain {
		return api.Drain{Clients: []api.DrainClient{{Address: "203.0.113.77"}}}
	}
	url := startAPI(t, f, withTokens)
	for path, method := range map[string]string{
		"workers/app-1/drain": "GET", "workers/app-1/drain?context=/shop": "GET", "workers/app-1/hold?dry_run=true": "POST",
	} {
		for _, role := range roles {
			code, got := apitest.Send(t, method, url+"/api/v1/"+path, "", "Authorization", "Bearer "+role)
			if code != 200 || (got["clients"] == nil) != (role == api.RoleView) {
				t.Errorf("%s %s as %s: %d %v", method, path, role, code, got)
			}
		}
	}
}
