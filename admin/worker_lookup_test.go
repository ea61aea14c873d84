package admin

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestOnlyASitesPathIsRefusedWithAFinalSlash(t *testing.T) {
	st := newDeployAPI(t).cluster.state()
	for _, c := range []struct {
		op             fsm.Op
		alias, context string
		isRefused      bool
	}{
		{fsm.OpHold, "prod.example", "/cart/", true},
		{fsm.OpDrain, "", "/cart/", true},
		{fsm.OpRelease, "prod.example", "/cart/", false},
		{fsm.OpHold, "prod.example", "/cart", false},
		{fsm.OpHold, "prod.example", "/cart/api/", false},
		{fsm.OpHold, "other.example", "/cart/", false},
		{fsm.OpHold, "", "/shop/", false},
		{fsm.OpHold, "", "/", false},
	} {
		err := checkSitePath(st, c.op, &IntentRequest{Alias: c.alias, Context: c.context})
		if (err != nil) != c.isRefused {
			t.Errorf("%+v: %v", c, err)
		} else if err != nil {
			wantContains(t, err.Error(), "to select the site "+c.alias+"/cart, omit the final slash")
		}
	}
}

func TestAnyHostOfASiteResolvesToItsFirst(t *testing.T) {
	a := newDeployAPI(t)
	resolve := func(query string) reply { return a.callAs("admin", "GET /api/v1/contexts/resolve?"+query, "") }
	wantBody(resolve("context=www.prod.example/cart"), Selector{Host: "prod.example", Balancer: "prod"})
	wantBody(resolve("context=www.prod.example/cart&balancer=stage"), Selector{Host: "www.prod.example", Balancer: "stage"})
	resolve("context=cart").wantRejected(400, "context")
}

func TestForZoneRequiresAWorker(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/contexts/drain", `{"context": "/shop", "for_zone": true}`).wantRejected(400, "for_zone")
	a.call("POST /api/v1/workers/app-1/drain", `{"for_zone": true}`).wantStatus(200)
}
