package admin

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

func TestSiteNamesTheContextThatEnclosesIt(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.editSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/wiki/en", Balancer: "wiki"}}
	})
	a.cluster.addWorker(t, "w1", "wiki", "localhost", "/wiki")
	want := api.Selector{Host: "a.example", Path: "/wiki/en", Balancer: "wiki", OuterContexts: []string{"/wiki"}}
	wantBody(a.call("GET /api/v1/contexts/resolve?context=a.example/wiki/en", ""), want)
}

func TestOutageOfAnEnclosingContextIsForgottenByTheSitesURL(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cluster.editSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"a.example"}, Path: "/wiki/en", Balancer: "wiki"},
			{Hosts: []string{"b.example"}, Path: "/wiki/en", Balancer: "other"},
		}
	})
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpOutage, Context: "/wiki", Aliases: []string{"a.example"}, Config: &fsm.NodeConfig{Balancer: "wiki"}, Load: int(fsm.Enabled)})
	forget := func(context string) reply {
		return a.call("POST /api/v1/contexts/forget", `{"context": "`+context+`"}`)
	}
	forget("b.example/wiki/en").wantRejected(404, "context")
	forget("a.example/blog").wantRejected(404, "context")
	wantBody(forget("a.example/wiki/en"), api.Forgotten{Index: 7, Context: "/wiki", Unconfirmed: unconfirmed})
}
