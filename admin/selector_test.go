package admin

import (
	"context"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestAliasMustAgreeWithTheHostOfTheContext(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("GET /api/v1/workers/app-1/drain?context=admin.example.com/shop&alias=ADMIN.example.com", "").wantStatus(200)
	a.call("GET /api/v1/workers/app-1/drain?context=admin.example.com/shop&alias=localhost", "").wantRejected(400, "alias")
	a.call("POST /api/v1/contexts/forget", `{"context": "a.example/", "alias": "b.example"}`).wantRejected(400, "alias")
}

func TestDrainProgressIsThatOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Operate.Drained = func(_ context.Context, r fsm.JVMRoute, id appid.ID) api.Drain {
			return api.Drain{Route: string(r), Context: string(id.Path), Alias: id.Host}
		}
	})
	const request = "GET /api/v1/workers/app-1/drain?context="
	wantBody(a.call(request+"/api", ""), api.Drain{Route: "app-1", Context: "/api"})
	wantBody(a.call(request+"admin.example.com/shop", ""), api.Drain{Route: "app-1", Context: "/shop", Alias: "admin.example.com"})
}

func TestReadinessIsThatOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Readiness = func(_ context.Context, _ fsm.JVMRoute, id appid.ID, _ bool) api.Readiness {
			return api.Readiness{Context: id.Host + string(id.Path)}
		}
	})
	for query, want := range map[string]string{
		"context=a.example/shop/":       "a.example/shop",
		"context=/shop&alias=a.example": "a.example/shop",
		"context=/shop":                 "/shop",
		"alias=a.example":               "",
	} {
		wantBody(a.call("GET /api/v1/workers/app-1/ready?"+query, ""), api.Readiness{Context: want})
	}
}

func TestForgettingMentionsMinWorkersOnlyOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.editSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/wiki", Hosts: []string{"a.example"}, MinWorkers: 1}}
	})
	const forget = "POST /api/v1/contexts/forget"
	wantContains(t, a.call(forget, `{"context": "a.example/wiki"}`).wantRejected(409, "context").Detail, "has min_workers")
	a.call(forget, `{"context": "b.example/wiki"}`).wantRejected(404, "context")
}
