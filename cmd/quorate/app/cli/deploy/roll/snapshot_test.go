package roll

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestOnlyWorkersThatServeTheSameRequestsAreSubstitutes(t *testing.T) {
	site := func(host, path string, aliases ...string) []api.Context {
		return []api.Context{{Host: host, Path: path, Aliases: aliases}}
	}
	shop, blog := site("shop.example", "/", "shop.example"), site("blog.example", "/", "blog.example")
	exists := func(*api.Worker, *api.Context) bool { return true }
	for name, c := range map[string]struct {
		other   api.Worker
		anyHost bool
		want    int
	}{
		"same application":       {other: api.Worker{Contexts: shop}, want: 1},
		"other balancer":         {other: api.Worker{Contexts: shop, Balancer: "staging"}},
		"provisional worker":     {other: api.Worker{Contexts: shop, Provisional: true}},
		"other path":             {other: api.Worker{Contexts: site("shop.example", "/api", "shop.example")}},
		"other site":             {other: api.Worker{Contexts: blog}},
		"host names are ignored": {other: api.Worker{Contexts: blog}, anyHost: true, want: 1},
		"shared alias":           {other: api.Worker{Contexts: site("a.example", "/", "a.example", "shop.example")}, want: 1},
		"wildcard alias":         {other: api.Worker{Contexts: site("", "/", "*")}, want: 1},
		"same identity":          {other: api.Worker{Contexts: site("shop.example", "/", "a.example")}, want: 1},
	} {
		c.other.Route = "w2"
		s := newSnapshot(api.Workers{AnyHost: c.anyHost, Workers: []api.Worker{{Route: "w1", Contexts: shop}, c.other}})
		served := s.servicesOf(Target{Worker: "w1"}, exists)
		if got := s.count(&served[0], "w1", 2, exists); got != c.want {
			t.Errorf("%s: got %d substitutes, want %d", name, got, c.want)
		}
	}
}

func TestAbsentWorkerAndHeldContextServeNothing(t *testing.T) {
	c := newFakeCluster("w1")
	c.worker("w1").Contexts[0].Hold = &operatorHold
	s := mustPlan(t, c.deployment())
	for _, name := range []string{"w1", "absent"} {
		if got := s.servicesOf(Target{Worker: name}, serves); got != nil {
			t.Errorf("%s serves %+v", name, got)
		}
	}
	if got := s.on(nil, &service{}); got != nil {
		t.Errorf("an absent worker has %+v", got)
	}
}

func TestDeclaredSitesStaySeparateWithoutUseAlias(t *testing.T) {
	worker := func(name, host string) api.Worker {
		return api.Worker{Route: name, HasSites: true, Contexts: []api.Context{{Path: "/shop", Host: host, Aliases: []string{host}}}}
	}
	s := newSnapshot(api.Workers{AnyHost: true, Workers: []api.Worker{worker("w1", "a.example"), worker("w2", "b.example")}})
	if c := s.on(s.byName["w2"], &service{Context: s.byName["w1"].Contexts[0]}); c != nil {
		t.Errorf("%s replaces a.example", c.Host)
	}
	if selected, err := newFakeCluster().deployment().selectFrom(s); err == nil {
		t.Errorf("/shop selects %d workers, although it is ambiguous", len(selected))
	}
}
