package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestRolloutStatusListsAllSitesAtAPath(t *testing.T) {
	list := api.Rollouts{Rollouts: []api.Rollout{{Context: "/shop", State: "finished"}, {Context: "/shop", Alias: "a.example", State: "finished"}}}
	runStubbed(t, []stubbedCommand{
		{"rollout status /shop", clitest.Stubs{clitest.On(api.ListRollouts, list)}, 0, "Rollout of /shop finished.\nRollout of a.example/shop finished.\n"},
		{"rollout status localhost/shop", clitest.Stubs{clitest.On(api.ListRollouts, list)}, 0, "Rollout of /shop finished.\n"},
	})
}

func TestRolloutStatusReportsErrors(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"rollout status", nil, 1, "quorate: lb1: refused\n"},
		{"rollout status a.example/shop", clitest.Stubs{clitest.On(api.ListRollouts, "{}")}, 1, "quorate: rollout status: no rollout of \"a.example/shop\"\n"},
	})
}

func TestOnlyAStoppedRollHasAdvice(t *testing.T) {
	var output strings.Builder
	view.PrintRollLines(&output, []api.Roll{{}, {Failure: "timeout"}})
	clitest.WantText(t, &output, "Rolling deployment ... updated.\nRolling deployment ... stopped: timeout.\nTo continue, ... --abandon\n")
}

func TestRolloutStatusExplainsWhyACanaryGetsNoVisitors(t *testing.T) {
	v := twoVersions{Server: servertest.Start(t), t: t}
	for _, name := range []string{"blue", "green"} {
		v.AddWorker(t, servertest.Worker{Name: name, Domain: name, Contexts: []string{"/", "/shop"}})
	}
	v.do("rollout start /shop --to green --manual --no-wait", "rollout promote /shop")
	for cause, remedy := range map[string]string{
		"drain green --context / --no-wait": "release green --context /",
		"workers weight green 0%":           "workers weight green 100%",
	} {
		v.do(cause)
		runAgainst(v.Server, "rollout status").want(t, 0, "`quorate "+remedy+" --addr "+v.Admin+"`")
		v.do(remedy)
		if got := runAgainst(v.Server, "rollout status").stdout; strings.Contains(got, "Warning") {
			t.Errorf("after %s: %s", remedy, got)
		}
	}
}
