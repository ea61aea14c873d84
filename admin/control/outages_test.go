package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

func TestSiteNamesTheContextThatEnclosesIt(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/wiki/en", Balancer: "wiki"}}
	})
	a.Cluster.AddWorker(t, "w1", "wiki", "localhost", "/wiki")
	want := api.Selector{Host: "a.example", Path: "/wiki/en", Balancer: "wiki", OuterContexts: []string{"/wiki"}}
	apitest.WantBody(a.Call("GET /api/v1/contexts/resolve?context=a.example/wiki/en", ""), want)
}

func TestOutageOfAnEnclosingContextIsForgottenByTheSitesURL(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"a.example"}, Path: "/wiki/en", Balancer: "wiki"},
			{Hosts: []string{"b.example"}, Path: "/wiki/en", Balancer: "other"},
		}
	})
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpOutage, Context: "/wiki", Aliases: []string{"a.example"}, Config: &fsm.NodeConfig{Balancer: "wiki"}, Load: int(fsm.Enabled)})
	forget := func(context string) apitest.Reply {
		return a.Call("POST /api/v1/contexts/forget", `{"context": "`+context+`"}`)
	}
	forget("b.example/wiki/en").WantRejected(404, "context")
	forget("a.example/blog").WantRejected(404, "context")
	apitest.WantBody(forget("a.example/wiki/en"), api.Forgotten{Index: 7, Context: "/wiki", Unconfirmed: apitest.Unconfirmed})
}
