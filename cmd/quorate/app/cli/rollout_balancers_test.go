package cli

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

// startTwoBalancers starts a replica whose balancers prod and stage have /shop on a blue and a green worker each.
func startTwoBalancers(t *testing.T, alias string) *servertest.Server {
	s := servertest.Start(t)
	for _, balancer := range []string{"prod", "stage"} {
		for _, domain := range []string{"blue", "green"} {
			s.AddWorker(t, servertest.Worker{Name: balancer + "-" + domain, Contexts: []string{"/shop"}, Alias: alias, Balancer: balancer, Domain: domain})
		}
	}
	return s
}

func TestBalancersHaveSeparateRollouts(t *testing.T) {
	for alias, app := range map[string]string{"localhost": "/shop", "shop.example": "shop.example/shop"} {
		s := startTwoBalancers(t, alias)
		start := "rollout start " + app + " --to green --steps 100 --manual --no-wait"
		prod, stage := app+" --balancer prod", app+" --balancer stage"
		runAgainst(s, start+" --balancer prod").want(t, 0, "Old version (prod-blue)", "promote "+prod)
		runAgainst(s, "rollout rollback "+stage).want(t, 1, "no rollout", prod)
		runAgainst(s, start+" --balancer stage").want(t, 0, "Old version (stage-blue)", "promote "+stage)
		s.Call(t, "GET /metrics", "").Want(t, 200)
		for _, action := range []string{"pause", "resume", "promote", "rollback", "finish", "status --wait"} {
			runAgainst(s, "rollout "+action+" "+app).want(t, 2, "specify one: "+prod+", "+stage)
		}
		runAgainst(s, "rollout rollback "+stage).want(t, 0, "(balancer stage): rolled back")
		runAgainst(s, "rollout status --wait "+stage).want(t, 1, "rolled back")
		runAgainst(s, "rollout promote "+prod).want(t, 0, "100% to green")
		runAgainst(s, "rollout finish "+prod).want(t, 0, "No new sessions for prod-blue")
		runAgainst(s, "rollout finish "+app).want(t, 2, "is in several balancers", "--balancer stage")
		runAgainst(s, "rollout finish "+app+" --balancer stage").want(t, 0, "No new sessions for stage-green")
		wantNotLive(t, s, "prod-blue/shop", "stage-green/shop")
	}
}

func TestBalancersHaveSeparateRolls(t *testing.T) {
	s := startTwoBalancers(t, "localhost")
	const roll, choices = "workers roll --context /shop --idle 0s ", "specify one: /shop --balancer prod, /shop --balancer stage"
	runAgainst(s, roll+"--dry-run", "--", "true").want(t, 2, choices)
	runAgainst(s, roll+"--dry-run --domain blue", "--", "true").want(t, 2, choices)
	runAgainst(s, roll+"--dry-run --balancer test", "--", "true").want(t, 1, `in the balancer "test"`, "prod, stage")
	runAgainst(s, roll+"--dry-run --balancer Stage", "--", "true").want(t, 0, "deployed to stage-blue, stage-green.")
	runAgainst(s, roll+"--dry-run --worker prod-blue,stage-blue", "--", "true").want(t, 0, "deployed to prod-blue, stage-blue.")

	runAgainst(s, roll+"--worker stage-blue", "--", "false").want(t, 1, "Still drained: stage-blue.", "--balancer stage")
	runAgainst(s, roll+"--abandon --balancer prod").want(t, 1, "no record")
	runAgainst(s, roll+"--balancer prod", "--", "false").want(t, 1, "Still drained: prod-blue.")
	runAgainst(s, roll+"--resume", "--", "true").want(t, 2, choices)
	runAgainst(s, roll+"--abandon").want(t, 2, choices)
	runAgainst(s, roll+"--abandon --balancer stage").want(t, 0, "unknown version: stage-blue.")
	runAgainst(s, roll+"--resume --dry-run", "--", "true").want(t, 0, "deployed to prod-blue, prod-green.")
}

func TestRolloutStatusRejectsAnUnknownBalancer(t *testing.T) {
	s := startTwoBalancers(t, "localhost")
	runAgainst(s, "rollout status --balancer stag").want(t, 1, "prod, stage")
	runAgainst(s, "rollout status --balancer Stage").want(t, 0, "no rollouts")
}

func TestBalancerOnAnOlderReplicaSuggestsAnUpgrade(t *testing.T) {
	reject := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code": "unknown_field", "detail": "unknown field \"balancer\"", "field": "balancer"}`, http.StatusBadRequest)
	})
	runOffline("rollout pause /shop --balancer stage --addr "+clitest.Stubs{clitest.On(api.PauseRollout, reject)}.Start(t)).want(t, 2, "older version")
}
