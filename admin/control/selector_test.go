package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

func TestAliasMustAgreeWithTheHostOfTheContext(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("GET /api/v1/workers/app-1/drain?context=admin.example.com/shop&alias=ADMIN.example.com", "").WantStatus(200)
	a.Call("GET /api/v1/workers/app-1/drain?context=admin.example.com/shop&alias=localhost", "").WantRejected(400, "alias")
	a.Call("POST /api/v1/contexts/forget", `{"context": "a.example/", "alias": "b.example"}`).WantRejected(400, "alias")
}

func TestDrainProgressIsThatOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, nil)
	const request = "GET /api/v1/workers/app-1/drain?context="
	apitest.WantBody(a.Call(request+"/api", ""), api.Drain{Route: "app-1", Context: "/api"})
	apitest.WantBody(a.Call(request+"admin.example.com/shop", ""), api.Drain{Route: "app-1", Context: "/shop", Alias: "admin.example.com"})
}

func TestReadinessIsThatOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.Unready = func(q raftnode.ReadinessQuery) map[string]string {
		return map[string]string{"lb1": q.Host + string(q.Context)}
	}
	for query, want := range map[string]string{
		"context=a.example/shop/":       "a.example/shop",
		"context=/shop&alias=a.example": "a.example/shop",
		"context=/shop":                 "/shop",
		"alias=a.example":               "",
	} {
		apitest.WantEqual(t, query, apitest.Decode[api.Readiness](a.Call("GET /api/v1/workers/app-1/ready?"+query, ""), 200).Waiting["lb1"], want)
	}
}

func TestForgettingMentionsMinWorkersOnlyOfTheSelectedSite(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/wiki", Hosts: []string{"a.example"}, MinWorkers: 1}}
	})
	const forget = "POST /api/v1/contexts/forget"
	apitest.WantContains(t, a.Call(forget, `{"context": "a.example/wiki"}`).WantRejected(409, "context").Detail, "has min_workers")
	a.Call(forget, `{"context": "b.example/wiki"}`).WantRejected(404, "context")
}
