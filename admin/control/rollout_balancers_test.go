package control_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/apitest"
)

// newStagedAPI returns a server whose balancers prod and stage have /cart on a blue and a green worker each.
func newStagedAPI(t *testing.T, schema uint16) *testAPI {
	f := apitest.NewClusterAt(t, schema)
	for _, balancer := range []string{"prod", "stage"} {
		for _, domain := range []string{"blue", "green"} {
			route := fsm.JVMRoute(balancer + "-" + domain)
			f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Balancer: balancer, Domain: domain, Type: "http", Host: string(route), Port: 8080}})
			f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/cart"}})
			f.MustApply(t, fsm.Command{Op: fsm.OpStatus, Route: route, Load: 100})
		}
	}
	return openAPI(t, f, nil)
}

func TestRolloutLeavesAnotherBalancerAlone(t *testing.T) {
	a := newStagedAPI(t, fsm.MinSchema)
	act := func(action, fields string) apitest.Reply {
		return a.Call("POST /api/v1/rollouts/"+action, `{"context": "/cart"`+fields+`}`)
	}
	act("start", `, "balancer": "prod", "to_workers": ["prod-green"]`).WantStatus(200)
	for _, action := range []string{"pause", "rollback", "promote", "resume", "finish"} {
		act(action, "").WantRejected(400, "balancer")
	}
	act("rollback", `, "balancer": "prod"`).WantStatus(200)
	act("finish", `, "balancer": "prod"`).WantStatus(200)

	act("start", `, "balancer": "stage", "to": "green"`).WantStatus(200)
	act("rollback", `, "balancer": "stage"`).WantStatus(200)
	act("finish", `, "balancer": "stage"`).WantStatus(200)
	for _, route := range []fsm.JVMRoute{"prod-green", "stage-green"} {
		apitest.WantEqual(t, string(route)+" has lost", a.Cluster.Current().Node(route).Context("", "/cart").NotLive, fsm.HoldDrain)
	}
}

func TestRollbackNeedsABalancerOnlyBesideTheSameApplication(t *testing.T) {
	for name, c := range map[string]struct {
		sites       []fsm.Site
		prod, stage string
		want        int
	}{
		"declared sites":              {[]fsm.Site{siteOf("prod"), siteOf("stage")}, "localhost", "localhost", 200},
		"sites by alias":              {nil, "prod.example", "stage.example", 200},
		"stock servers beside a site": {nil, "localhost", "stage.example", 200},
		"the same alias":              {nil, "prod.example", "prod.example", 400},
		"stock servers":               {nil, "localhost", "localhost", 400},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHoldFixture(t, c.sites...)
			f.Cluster.AddWorker(t, "blue", "prod", c.prod, "/cart")
			f.Cluster.AddWorker(t, "green", "prod", c.prod, "/cart")
			f.Cluster.AddWorker(t, "stage-1", "stage", c.stage, "/cart")
			f.Call("POST /api/v1/rollouts/start", `{"context": "/cart", "balancer": "prod", "to_workers": ["green"]}`).WantStatus(200)
			for _, action := range []string{"pause", "rollback"} {
				f.Call("POST /api/v1/rollouts/"+action, `{"context": "/cart"}`).WantStatus(c.want)
			}
		})
	}
}

func TestRollRecordIsForOneBalancer(t *testing.T) {
	for _, schema := range []uint16{fsm.MinSchema, fsm.SchemaVersion} {
		a := newStagedAPI(t, schema)
		start := func(run int, balancer, first, second string) apitest.Reply {
			const worker = `{"route": %q, "host": "h", "port": 80, "stage": "pending"}`
			return a.Call("POST /api/v1/rolls/start", fmt.Sprintf(`{"context": "/cart", "run": %d, "balancer": %q, "workers": [`+worker+`,`+worker+`]}`, run, balancer, first, second))
		}
		start(1, "", "prod-blue", "stage-blue").WantRejected(400, "balancer")
		start(1, "prod", "stage-blue", "stage-green").WantRejected(400, "balancer")
		start(1, "stage", "stage-blue", "stage-green").WantStatus(200)
		start(2, "", "prod-blue", "prod-green").WantStatus(200)
	}
}

func TestAdviceOnARolloutNamesItsBalancer(t *testing.T) {
	status := api.Status{}
	status.Cluster.Leader = "lb1"
	advice := status.Advice(api.Problem{Code: problem.RolledBack, Context: "/cart", Qualifier: "stage"})
	apitest.WantContains(t, advice, "`quorate rollout finish /cart --balancer stage`")
}
