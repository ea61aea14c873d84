package admin

import (
	"context"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestOnlyTheReleaseOfItsContextReturnsALosingVersionBeforeFinalization(t *testing.T) {
	f := newStagedAPI(t, fsm.AutomaticSchema).cluster
	f.mustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "prod-green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/", "/wiki"}})
	isHeld := func(st *fsm.State, path fsm.Path) bool {
		return st.Node("prod-green").Context("", path).Hold.Mode != fsm.HoldNone
	}
	a := f.openAPI(t, func(c *Config) {
		c.Readiness = func(context.Context, fsm.JVMRoute, appid.ID, bool) Readiness { return Readiness{} }
	})
	a.call("POST /api/v1/rollouts/start", `{"context": "/cart", "balancer": "prod", "to_workers": ["prod-green"]}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/cart", "balancer": "prod"}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/finish", `{"context": "/cart", "balancer": "prod"}`).wantStatus(200)
	for _, path := range []fsm.Path{"/", "/wiki"} {
		f.mustApply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "prod-green", Context: path})
	}
	reason := f.state().Node("prod-green").Context("", "/cart").Hold.Reason
	losing := []LosingVersion{{Context: "/cart", Reason: reason, Command: "quorate release prod-green --context /cart", Drained: true}}
	release := func(body string) Drain {
		return decodeReply[Drain](a.call("POST /api/v1/workers/prod-green/release", body), 200)
	}

	ready := decodeReply[Readiness](a.call("GET /api/v1/workers/prod-green/ready", ""), 200)
	wantEqual(t, "the losing versions in the readiness", ready.Losing, losing)

	whole := release(`{}`)
	wantEqual(t, "losing after the worker's release", whole.Losing, losing)
	wantEqual(t, "returned by the worker's release", whole.Returned, nil)
	for path, want := range map[fsm.Path]bool{"/cart": true, "/": false, "/wiki": false} {
		wantEqual(t, string(path)+" is out of service", isHeld(f.state(), path), want)
	}

	one := release(`{"context": "/cart"}`)
	wantEqual(t, "losing after the context's release", one.Losing, nil)
	wantEqual(t, "returned by the context's release", one.Returned, losing)
}

func TestHoldTakesTheAliasOfARolloutOnlyForTheSameContext(t *testing.T) {
	a := newStagedAPI(t, fsm.AutomaticSchema)
	for _, worker := range []fsm.JVMRoute{"w1", "w2"} {
		a.cluster.addWorker(t, worker, "shop", "a.example", "/wiki")
	}
	a.cluster.mustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"a.example"}, Contexts: []fsm.Path{"/blog"}})
	a.call("POST /api/v1/rollouts/start", `{"context": "/wiki", "to_workers": ["w2"]}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/wiki"}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/finish", `{"context": "/wiki"}`).wantStatus(200)
	for _, c := range []struct{ path, alias string }{{"/blog", ""}, {"/wiki", "a.example"}} {
		r := a.call("POST /api/v1/workers/w2/hold", `{"context": "`+c.path+`"}`).wantStatus(200)
		wantEqual(t, "the alias for "+c.path, r.commands[0].Alias, c.alias)
	}
}
