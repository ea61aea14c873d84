package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/apitest"
)

func TestAnyHostOfASiteResolvesToItsFirst(t *testing.T) {
	a := newDeployAPI(t)
	resolve := func(query string) apitest.Reply { return a.CallAs("admin", "GET /api/v1/contexts/resolve?"+query, "") }
	apitest.WantBody(resolve("context=www.prod.example/cart"), api.Selector{Host: "prod.example", Path: "/cart", Balancer: "prod"})
	apitest.WantBody(resolve("context=www.prod.example/cart&balancer=stage"), api.Selector{Host: "www.prod.example", Path: "/cart", Balancer: "stage"})
	resolve("context=cart").WantRejected(400, "context")
}

func TestForZoneRequiresAWorker(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/contexts/drain", `{"context": "/shop", "for_zone": true}`).WantRejected(400, "for_zone")
	a.Call("POST /api/v1/workers/app-1/drain", `{"for_zone": true}`).WantStatus(200)
}
