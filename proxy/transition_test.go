package proxy

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func (r *rig) describeAffected() (list []string) {
	for _, x := range r.AffectedRequests() {
		list = append(list, fmt.Sprintf("%d %s%s", x.Requests, x.Host, x.Path))
	}
	return list
}

func TestAffectedRequestsAreCountedUntilTheirRemedy(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.ReadyPath = "/ready" })
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: 9})
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.registerAliases("w1", "shop.example")
	want := func(when, want string) {
		t.Helper()
		if got := fmt.Sprint(r.describeAffected()); got != want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	r.getHost("shop.example").want(t, 200, "w1")
	r.outcomeOf("192.0.2.1", "/ready")
	want("without such requests", "[]")

	for _, host := range []string{"WWW.shop.example:8080", "www.shop.example", "localhost"} {
		r.getHost(host).want(t, 200, "w1")
	}
	want("with them", "[2 www.shop.example/ 1 localhost/]")
	r.apply(fsm.Command{Op: fsm.OpStop, Route: "w1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/"}})
	want("while the application is stopped", "[2 www.shop.example/ 1 localhost/]")
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/"}})
	want("while it is undeployed", "[2 www.shop.example/ 1 localhost/]")
	r.registerAliases("w1", "shop.example", "www.shop.example")
	want("after the remedy for one name", "[1 localhost/]")

	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	want("after the finalization", "[]")
	if n := len(r.transition.affected.bySubject); n > 0 {
		t.Errorf("%d samples remain", n)
	}
}

func TestSampleOfAnAffectedRequestKeepsWhatRulesTest(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: 9})
	r.register("w1", startWorker(t, respondWithName("w1")))
	settings := *r.state.Settings()
	conditions := []fsm.Condition{{Header: "X-Api", Equals: "1"}, {Cookie: "c"}, {Query: "q"}, {Header: "Host", Equals: "localhost"}}
	settings.Rules = []fsm.Rule{{PathPrefix: "/api", When: conditions, ReplacePrefix: "/v2", Action: "route"}, {Action: "route", Compress: new(true)}}
	r.apply(fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	r.get("/api/users/7?q=1", "X-Api: 1", "Cookie: c=1").want(t, 200, "w1")
	r.outcomeOf("localhost", "/overwrites/the/buffers/of/the/first/request")
	if got := fmt.Sprint(r.describeAffected()); got != "[1 localhost/api/]" {
		t.Errorf("got %s", got)
	}
}
