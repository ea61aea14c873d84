package control_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

// This is what protects an endpoint that admits the deploy role, but whose handler checks nothing.
func TestCommitRefusesCommandsBeyondTheBalancer(t *testing.T) {
	f := apitest.NewCluster(t)
	a := openAPI(t, f, nil)
	team := control.Caller{Name: "ci", Role: api.RoleDeploy, Balancer: f.Current().Node("app-1").Config.Balancer}
	before := len(f.Commands())
	own := fsm.Command{Op: fsm.OpDrain, Route: "app-1"}
	for want, command := range map[string]fsm.Command{
		"the whole cluster":       fsm.SetWeight("app-1", 50),
		"its balancer is unknown": {Op: fsm.OpRelease, Route: "gone"},
	} {
		err := a.commit(team, own, command)
		if endpoint.CodeOf(err) != endpoint.Forbidden || !strings.Contains(err.Error(), want) || len(f.Commands()) > before {
			t.Errorf("%s: %v after %d commands, want %q", command.Op, err, len(f.Commands())-before, want)
		}
	}
	if err := a.commit(team, own); err != nil {
		t.Error(err)
	}
}

func TestDeployRoleCoversTheTCPApplicationOfItsBalancer(t *testing.T) {
	if why := control.CheckDeployScope(fsm.New(), "db", &fsm.Command{Op: fsm.OpHold, Context: "/tcp:db"}); why != "" {
		t.Error(why)
	}
	if why := control.CheckDeployScope(fsm.New(), "db", &fsm.Command{Op: fsm.OpHold, Context: "/tcp:mqtt"}); !strings.Contains(why, "belongs to the balancer mqtt") {
		t.Errorf("got %q", why)
	}
}
