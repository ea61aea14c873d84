package clusterstatus

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/problem"
)

func TestFullHostListIsAProblem(t *testing.T) {
	var names []string
	for i := range fsm.MaxHostBytes / fsm.MaxAlias {
		names = append(names, fmt.Sprintf("%0*d", fsm.MaxAlias, i))
	}
	problemsWith := func(names []string) []admin.Problem {
		table := scenario{fsm.RememberHosts(names...)}.availability(t, nil).table
		return hostLimitProblems(&analysis{Input: &Input{View: View{Table: table}}})
	}
	if got := problemsWith(names[1:]); len(got) > 0 {
		t.Errorf("below the limit: %+v", got)
	}
	if got := problemsWith(names); len(got) != 1 || got[0].Code != problem.HostsFull {
		t.Errorf("at the limit: %+v", got)
	}
}

var withStaging = scenario{}.worker("w1", "production", "localhost", "/shop").worker("w2", "staging", "localhost", "/shop").
	rules(fsm.Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"})

func TestHostNameWithoutAWorkerIsAProblem(t *testing.T) {
	running := scenario{}.worker("w1", "blue", "localhost,a.example", "/").worker("w2", "blue", "b.example", "/wiki")
	stopped := running.app(fsm.OpRemove, "w1", "localhost,a.example", "/")
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"running":          {running, ""},
		"stopped":          {stopped, "its requests are refused"},
		"kept":             {stopped.app(fsm.OpEnable, "w1", "localhost", "/"), "its requests reach only w1"},
		"still registered": {stopped.app(fsm.OpEnable, "w1", "localhost", "/").worker("w3", "blue", "a.example", "/"), ""},
		"an outage":        {running.then(fsm.Command{Op: fsm.OpExpire, Route: "w1"}), ""},
		"retired":          {stopped.rules(fsm.Rule{Hosts: []string{"a.example"}, Action: "reject"}), ""},
		"served by *":      {stopped.worker("w3", "blue", "*", "/"), ""},
		"hosts ignored":    {stopped.settings(func(s *fsm.Settings) { s.UseAlias = "false" }), ""},
	} {
		s := Build(inputOf(c.state(t)))
		got := ""
		for _, p := range s.Problems {
			if p.Code == problem.HostUnregistered {
				got += p.Detail + s.Advice(p)
			}
		}
		if !strings.Contains(got, c.want) || (c.want != "") != strings.Contains(got, "`quorate hosts forget a.example`") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
