package control_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

// newDeployAPI is like newStagedAPI, with the sites prod.example/cart and stage.example/cart. The tokens file has
// the token admin, and the deploy tokens prod-ci, prod-cd, stage-ci and idle-ci.
func newDeployAPI(t *testing.T) *testAPI {
	f := newStagedAPI(t, fsm.SchemaVersion).Cluster
	f.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"prod.example", "www.prod.example"}, Path: "/cart", Balancer: "prod"},
			{Hosts: []string{"stage.example"}, Path: "/cart", Balancer: "stage"},
		}
	})
	return openAPI(t, f, func(c *admin.Config) {
		c.Tokens = []admin.Token{
			tokenOf("admin", api.RoleAdmin),
			deployToken("prod-ci", "prod"),
			deployToken("prod-cd", "prod"),
			deployToken("stage-ci", "stage"),
			deployToken("idle-ci", "idle"),
		}
	})
}

// wantBeyondScope checks that the limits of a deploy token have stopped a request, for the given reason.
func wantBeyondScope(r apitest.Reply, reason string) {
	r.T.Helper()
	detail := r.WantRejected(403, "").Detail
	apitest.WantContains(r.T, detail, "can change only the balancer")
	apitest.WantContains(r.T, detail, reason)
}

// wantScope checks why a command is beyond the balancer prod. An empty reason means that it is within.
func wantScope(t *testing.T, name string, st *fsm.State, command fsm.Command, reason string) {
	t.Helper()
	got := control.CheckDeployScope(st, "prod", &command)
	if (got == "") != (reason == "") || !strings.Contains(got, reason) {
		t.Errorf("%s: the reason is %q, want %q", name, got, reason)
	}
}

func TestDeployTokenChangesOnlyItsOwnWorkers(t *testing.T) {
	a := newDeployAPI(t)
	const reason = "token prod-ci can change only the balancer prod: stage-blue is in the balancer stage"
	for _, action := range []string{"drain", "hold", "release"} {
		a.CallAs("prod-ci", "POST /api/v1/workers/prod-blue/"+action, `{}`).WantStatus(200)
		wantBeyondScope(a.CallAs("prod-ci", "POST /api/v1/workers/stage-blue/"+action, `{}`), reason)
		wantBeyondScope(a.CallAs("prod-ci", "POST /api/v1/workers/stage-blue/"+action+"?dry_run=true", `{}`), reason)
		a.CallAs("admin", "POST /api/v1/workers/stage-blue/"+action, `{}`).WantStatus(200)
	}
	weight := a.CallAs("prod-ci", "POST /api/v1/workers/prod-blue/weight", `{"percent": 50}`)
	apitest.WantContains(t, weight.WantRejected(401, "").Detail, "can only drain, hold, release, purge, roll and roll out in the balancer prod")
}

func TestDeployTokenChangesOnlyItsOwnSites(t *testing.T) {
	a := newDeployAPI(t)
	const advice = "; name the workers, or one of its own sites, as in --context prod.example/cart"
	for _, action := range []string{"drain", "hold", "release"} {
		change := func(token, context string) apitest.Reply {
			return a.CallAs(token, "POST /api/v1/contexts/"+action, `{"context": "`+context+`"}`)
		}
		change("prod-ci", "prod.example/cart").WantStatus(200)
		wantBeyondScope(change("prod-ci", "/cart"), "/cart without a host name covers all balancers"+advice)
		wantBeyondScope(change("prod-ci", "localhost/shop"), "localhost/shop belongs to no declared site"+advice)
		wantBeyondScope(change("prod-ci", "stage.example/cart"), "stage.example/cart belongs to the balancer stage"+advice)
		wantBeyondScope(change("idle-ci", "stage.example/cart"), "ask an operator to declare a site for idle")
	}
}

func TestDeployTokenEndsOnlyTheHoldsOfItsBalancersTokens(t *testing.T) {
	for _, c := range []struct {
		by, host string
		path     fsm.Path
		canEnd   bool
	}{
		{"prod-cd", "prod.example", "/cart", true},
		{"prod-stored", "prod.example", "/cart", true},
		{"admin", "prod.example", "/cart", false},
		{"stage-ci", "prod.example", "/cart", false},
		{"stage-stored", "prod.example", "/cart", false},
		{"admin", "stage.example", "/cart", true},
		{"admin", "prod.example", "/cart/api", true},
	} {
		t.Run(c.by+" at "+c.host+string(c.path), func(t *testing.T) {
			a := newDeployAPI(t)
			for _, balancer := range []string{"prod", "stage"} {
				token := fmt.Sprintf(`{"name": "%s-stored", "role": "deploy", "balancer": %[1]q}`, balancer)
				a.CallAs("admin", "POST /api/v1/tokens", token).WantStatus(200)
			}
			a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: c.by, Alias: c.host, Context: c.path})
			for _, action := range []string{"release", "drain"} {
				got := a.CallAs("prod-ci", "POST /api/v1/contexts/"+action, `{"context": "www.prod.example/cart"}`)
				if c.canEnd {
					got.WantStatus(200)
				} else {
					wantBeyondScope(got, "was set by "+c.by+", which is not a deploy token of that balancer")
				}
			}
		})
	}
}

func TestDeployTokenEndsTheHoldOfItsRevokedPredecessor(t *testing.T) {
	const body = `{"context": "prod.example/cart"}`
	for _, predecessor := range []string{"prod-ci", "admin"} {
		a := newDeployAPI(t)
		a.CallAs(predecessor, "POST /api/v1/contexts/hold", body).WantStatus(200)
		if err := a.SetTokens([]admin.Token{deployToken("successor", "prod"), deployToken("stage-ci", "stage")}); err != nil {
			t.Fatal(err)
		}
		wantBeyondScope(a.CallAs("stage-ci", "POST /api/v1/contexts/release", body), "belongs to the balancer prod")
		got := a.CallAs("successor", "POST /api/v1/contexts/release", body)
		if predecessor == "admin" {
			wantBeyondScope(got, "was set by admin")
		} else {
			got.WantStatus(200)
		}
	}
}

func TestDeployTokenCannotEndAnOperatorsHoldUnderAnotherName(t *testing.T) {
	f := newDeployAPI(t).Cluster
	hold := fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "admin", Alias: "www.prod.example", Context: "/cart"}
	sites := f.Current().Settings().Sites
	release := fsm.Command{Op: fsm.OpRelease, Alias: "WWW.prod.example", Context: "/cart"}

	afterSite, _ := fsm.Preview(f.Current(), hold)
	wantScope(t, "a hold of the site", afterSite, release, "was set by admin")

	f.EditSettings(t, func(s *fsm.Settings) { s.Sites = nil })
	f.MustApply(t, hold)
	f.EditSettings(t, func(s *fsm.Settings) { s.Sites = sites })
	wantScope(t, "a hold that is older than the site", f.Current(), release, "was set by admin")
}

func TestDeployTokenStartsOnlyItsOwnRollouts(t *testing.T) {
	st := newDeployAPI(t).Cluster.Current()
	for name, c := range map[string]struct {
		alias, balancer string
		workers         []fsm.JVMRoute
		reason          string
	}{
		"its own worker":                  {"", "prod", []fsm.JVMRoute{"prod-green"}, ""},
		"another balancer":                {"stage.example", "stage", nil, "the rollout of stage.example/cart is in the balancer stage"},
		"all balancers":                   {"", "", nil, "the rollout of /cart is not limited to one balancer"},
		"a future worker of its site":     {"prod.example", "prod", []fsm.JVMRoute{"new"}, ""},
		"a future worker without a site":  {"", "prod", []fsm.JVMRoute{"new"}, "new is not registered"},
		"a future worker of another site": {"stage.example", "prod", []fsm.JVMRoute{"new"}, "new is not registered"},
		"another's worker on its site":    {"prod.example", "prod", []fsm.JVMRoute{"new", "stage-green"}, "stage-green is in the balancer stage"},
	} {
		r := fsm.Rollout{Path: "/cart", Alias: c.alias, Balancer: c.balancer, NewWorkers: c.workers}
		wantScope(t, name, st, r.Command(fsm.RolloutStart, fsm.Figures{}), c.reason)
	}
}

func TestDeployTokenControlsOnlyItsOwnRollouts(t *testing.T) {
	a := newDeployAPI(t)
	const start = `{"context": "stage.example/cart", "to": "green"}`
	const reason = "is in the balancer stage; select your own application with --balancer prod"
	wantBeyondScope(a.CallAs("prod-ci", "POST /api/v1/rollouts/start", start), reason)
	a.CallAs("stage-ci", "POST /api/v1/rollouts/start", start).WantStatus(200)

	disguised := *a.Cluster.Current().RolloutsAt("/cart")[0]
	disguised.Balancer = "prod"
	wantScope(t, "the ID of another's rollout", a.Cluster.Current(), disguised.Command(fsm.RolloutRollBack, fsm.Figures{}), reason)

	for _, action := range []string{"pause", "resume", "promote", "rollback", "finish"} {
		wantBeyondScope(a.CallAs("prod-ci", "POST /api/v1/rollouts/"+action, `{"context": "/cart"}`), reason)
		a.CallAs("stage-ci", "POST /api/v1/rollouts/"+action, `{"context": "/cart"}`).WantStatus(200)
	}
}

// rollOf returns the body of a request for a run at /cart, with further fields and pending workers.
func rollOf(run int, fields string, routes ...string) string {
	var workers []string
	for _, route := range routes {
		workers = append(workers, fmt.Sprintf(`{"route": %q, "host": "h", "port": 80, "stage": "pending"}`, route))
	}
	if workers != nil {
		fields += `, "workers": [` + strings.Join(workers, ", ") + `]`
	}
	return fmt.Sprintf(`{"context": "/cart", "run": %d%s}`, run, fields)
}

func TestDeployTokenRecordsOnlyItsOwnRolls(t *testing.T) {
	a := newDeployAPI(t)
	change := func(action, body string) apitest.Reply {
		return a.CallAs("prod-ci", "POST /api/v1/rolls/"+action, body)
	}
	const inStage = "the rolling deployment of /cart is in the balancer stage"
	wantBeyondScope(change("start", rollOf(1, "", "stage-blue")), inStage)
	wantBeyondScope(change("start?dry_run=true", rollOf(1, "", "stage-blue")), inStage)
	wantBeyondScope(change("start", rollOf(1, `, "explicit": true`, "prod-blue", "stage-blue")), "is not limited to one balancer")
	wantBeyondScope(change("start", rollOf(1, `, "balancer": "prod", "to_balancer": "stage"`, "prod-blue")), "changes two balancers")
	wantBeyondScope(change("start", rollOf(1, "", "prod-blue", "absent")), "absent is not registered")

	a.CallAs("stage-ci", "POST /api/v1/rolls/start", rollOf(1, "", "stage-blue")).WantStatus(200)
	wantBeyondScope(change("update", rollOf(1, `, "failure": "x"`)), inStage)
	wantBeyondScope(change("end", rollOf(1, "")), inStage)
	wantBeyondScope(change("start", rollOf(2, `, "replaces": 1`, "prod-blue")), inStage)

	change("start", rollOf(2, "", "prod-blue")).WantStatus(200)
	change("update", rollOf(2, "", "prod-green")).WantStatus(200)
	wantBeyondScope(change("update", rollOf(2, "", "prod-blue", "stage-green")), "stage-green is in the balancer stage")

	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "prod-blue", Whole: true})
	a.Cluster.AddWorker(t, "prod-blue", "stage", "localhost", "/cart")
	change("update", rollOf(2, "", "prod-blue")).WantStatus(200)
	change("end", rollOf(2, "")).WantStatus(200)

	elsewhere := fsm.Roll{Path: "/other", Run: 1, Balancer: "prod"}
	wantScope(t, "the same run at another path", a.Cluster.Current(), elsewhere.StartCommand(0), "")
}

func TestOnlyADeployTokenHasABalancer(t *testing.T) {
	a := newDeployAPI(t)
	add := func(name, role, balancer string) apitest.Reply {
		return a.CallAs("admin", "POST /api/v1/tokens", fmt.Sprintf(`{"name": %q, "role": %q, "balancer": %q}`, name, role, balancer))
	}
	add("ci", api.RoleDeploy, "").WantRejected(400, "balancer")
	add("ci", api.RoleDeploy, "a,b").WantRejected(400, "balancer")
	add("ci", api.RoleDrain, "prod").WantRejected(400, "balancer")

	a.Cluster.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"new.example"}, Path: "/", Balancer: "planned"}}
	})
	for balancer, warning := range map[string]string{
		"Prod":    "",
		"planned": "",
		"prdo":    "no worker or site has the balancer prdo yet; check its spelling with `quorate workers`",
	} {
		apitest.WantEqual(t, balancer, apitest.Decode[api.TokenChange](add(balancer, api.RoleDeploy, balancer), 200).Warning, warning)
	}
	apitest.WantEqual(t, "no balancer", apitest.Decode[api.TokenChange](add("ci", api.RoleDrain, ""), 200).Warning, "")
}
