package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/apitest"
)

// Only app-1 has the applications of admin.example.com.
func TestResponsesNameTheImpactOfTheirChange(t *testing.T) {
	unserved, impact := []string{"/", "/shop"}, []string{"admin.example.com/", "admin.example.com/shop"}
	all := []string{"admin.example.com/", "/api", "/shop", "admin.example.com/shop"}
	a := newTestAPI(t, nil)
	for _, action := range []string{"drain", "hold"} {
		apitest.WantBody(a.Call("POST /api/v1/workers/app-1/"+action+"?dry_run=true", ""), api.Drain{Route: "app-1", Applications: all, Unserved: unserved, Impact: impact})
		apitest.WantBody(a.Call("POST /api/v1/workers/app-2/"+action+"?dry_run=true", ""), api.Drain{Route: "app-2", Applications: []string{"/api", "/shop"}})
	}
	apitest.WantBody(a.Call("POST /api/v1/workers/app-1/release?dry_run=true", ""), api.Drain{Route: "app-1", Applications: all})
	apitest.WantBody(a.Call("DELETE /api/v1/workers/app-1?dry_run=true", ""), api.Dropped{Route: "app-1", Unserved: unserved, Impact: impact, Unconfirmed: []string{}})
	apitest.WantEqual(t, "the commands of the dry runs", len(a.Cluster.Commands()), 0)
	apitest.WantBody(a.Call("DELETE /api/v1/workers/app-1", ""), api.Dropped{Index: 7, Route: "app-1", Impact: impact, Unconfirmed: apitest.Unconfirmed})
}

func TestDryRunCountsTheOtherSelectedWorkersAsDrained(t *testing.T) {
	a := newTestAPI(t, nil)
	for body, want := range map[string][]string{`{"context": "/api"}`: nil, `{"context": "/api", "without": ["app-1"]}`: {"/api"}} {
		apitest.WantEqual(t, body, apitest.Decode[api.Drain](a.Call("POST /api/v1/workers/app-3/drain?dry_run=true", body), 200).Unserved, want)
	}
}
