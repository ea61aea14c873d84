package admin

import (
	"context"
	"crypto/sha256"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestDrainClientsRequireDrainRole(t *testing.T) {
	roles := []string{api.RoleView, api.RoleDrain, api.RoleAdmin}
	url := newFakeCluster(t).startAPI(t, func(c *Config) {
		for _, role := range roles {
			c.Tokens = append(c.Tokens, Token{Name: role, Role: role, Hash: sha256.Sum256([]byte(role))})
		}
		c.Operate.Drained = func(context.Context, fsm.JVMRoute, appid.ID) api.Drain {
			return api.Drain{Clients: []api.DrainClient{{Address: "203.0.113.77"}}}
		}
	})
	for path, method := range map[string]string{
		"workers/app-1/drain": "GET", "workers/app-1/drain?context=/shop": "GET", "workers/app-1/hold?dry_run=true": "POST",
	} {
		for _, role := range roles {
			code, got := sendChange(t, method, url+"/api/v1/"+path, "", "Authorization", "Bearer "+role)
			if code != 200 || (got["clients"] == nil) != (role == api.RoleView) {
				t.Errorf("%s %s as %s: %d %v", method, path, role, code, got)
			}
		}
	}
}
