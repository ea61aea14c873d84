package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

func TestFinalizationProposesTheNewestSchema(t *testing.T) {
	const request = "POST /api/v1/upgrade/finalize"
	a := openAPI(t, apitest.NewClusterAt(t, fsm.MinSchema), nil)
	apitest.WantBody(a.Call(request+"?dry_run=true", ""), api.Finalized{From: fsm.MinSchema, To: fsm.SchemaVersion})
	apitest.WantBody(a.Call(request, ""), api.Finalized{From: fsm.MinSchema, To: fsm.SchemaVersion, Index: 7})
	apitest.WantBody(a.Call(request, ""), api.Finalized{From: fsm.SchemaVersion, To: fsm.SchemaVersion})
	apitest.WantEqual(t, "the commands", len(a.Cluster.Commands()), 1)
}

func TestFinalizationKeepsWorkersWithoutASiteInService(t *testing.T) {
	for balancer, want := range map[string]bool{"shop": false, "other": true} {
		a := openAPI(t, apitest.NewClusterAt(t, fsm.MinSchema), nil)
		a.Cluster.EditSettings(t, func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/", Balancer: balancer}}
		})
		apitest.WantEqual(t, balancer, apitest.Decode[api.Finalized](a.Call("POST /api/v1/upgrade/finalize?dry_run=true", ""), 200).ServeWithoutSite, want)
	}
}

func TestFinalizationWaitsForEveryReplica(t *testing.T) {
	a := openAPI(t, apitest.NewClusterAt(t, fsm.MinSchema), nil)
	view := a.Cluster.Look()
	view.Members = append(view.Members, raftnode.Member{Name: "lb2", Voter: true})
	a.Cluster.Look = func() clusterstatus.View { return view }
	apitest.WantContains(t, a.Call("POST /api/v1/upgrade/finalize", "").WantRejected(409, "").Detail, "lb2")
}
