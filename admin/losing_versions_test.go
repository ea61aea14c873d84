package admin

import (
	"context"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

func TestOnlyTheReleaseOfItsContextReturnsALosingVersion(t *testing.T) {
	f := newStagedAPI(t, fsm.SchemaVersion).cluster
	f.mustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "prod-green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/", "/wiki"}})
	shields := []Shield{{Context: "/", Losing: "/cart"}}
	isHeld := func(st *fsm.State, path fsm.Path) bool {
		return st.Node("prod-green").Context("", path).Hold.Mode != fsm.HoldNone
	}
	a := f.openAPI(t, func(c *Config) {
		c.Readiness = func(context.Context, fsm.JVMRoute, appid.ID, bool) Readiness { return Readiness{} }
		c.Shields = func(st *fsm.State, _ fsm.JVMRoute) []Shield {
			if isHeld(st, "/") {
				return shields
			}
			return nil
		}
	})
	a.call("POST /api/v1/rollouts/start", `{"context": "/cart", "balancer": "prod", "to_workers": ["prod-green"]}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/cart"}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/finish", `{"context": "/cart"}`).wantStatus(200)
	for _, path := range []fsm.Path{"/", "/wiki"} {
		f.mustApply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "prod-green", Context: path})
	}
	reason := f.state().Node("prod-green").Context("", "/cart").Hold.Reason
	losing := []LosingVersion{{Context: "/cart", Reason: reason, Command: "quorate release prod-green --context /cart"}}
	release := func(body string) Drain {
		return decodeReply[Drain](a.call("POST /api/v1/workers/prod-green/release", body), 200)
	}

	ready := decodeReply[Readiness](a.call("GET /api/v1/workers/prod-green/ready", ""), 200)
	wantEqual(t, "the losing versions in the readiness", ready.Losing, losing)
	wantEqual(t, "the shields in the readiness", ready.Shields, shields)

	whole := release(`{}`)
	wantEqual(t, "losing after the worker's release", whole.Losing, losing)
	wantEqual(t, "returned by the worker's release", whole.Returned, nil)
	wantEqual(t, "the shields", whole.Shields, shields)
	for path, want := range map[fsm.Path]bool{"/cart": true, "/": true, "/wiki": false} {
		wantEqual(t, string(path)+" is out of service", isHeld(f.state(), path), want)
	}

	one := release(`{"context": "/cart"}`)
	wantEqual(t, "losing after the context's release", one.Losing, nil)
	wantEqual(t, "returned by the context's release", one.Returned, losing)
	wantEqual(t, "the shields of one context", one.Shields, nil)
}
