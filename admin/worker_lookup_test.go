package admin

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestAnyHostOfASiteResolvesToItsFirst(t *testing.T) {
	a := newDeployAPI(t)
	resolve := func(query string) reply { return a.callAs("admin", "GET /api/v1/contexts/resolve?"+query, "") }
	wantBody(resolve("context=www.prod.example/cart"), api.Selector{Host: "prod.example", Path: "/cart", Balancer: "prod"})
	wantBody(resolve("context=www.prod.example/cart&balancer=stage"), api.Selector{Host: "www.prod.example", Path: "/cart", Balancer: "stage"})
	resolve("context=cart").wantRejected(400, "context")
}

func TestForZoneRequiresAWorker(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/contexts/drain", `{"context": "/shop", "for_zone": true}`).wantRejected(400, "for_zone")
	a.call("POST /api/v1/workers/app-1/drain", `{"for_zone": true}`).wantStatus(200)
}
