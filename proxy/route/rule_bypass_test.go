package route

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestBypassIsAConcreteHostThatNoRuleBlocks(t *testing.T) {
	reject := fsm.Rule{Hosts: []string{"a.example"}, PathPrefix: "/shop", Action: "reject"}
	for aliases, want := range map[string][]string{
		"a.example":           nil,
		"a.example,b.example": {"b.example"},
	} {
		w := newFixture()
		w.start(t, 1, aliases, 100, "/shop")
		w.change(t, func(s *fsm.Settings) { s.UseAlias, s.Rules = "true", []fsm.Rule{reject} })
		var got []string
		for _, bypass := range NewBypassSearch(w.table).All() {
			got = append(got, bypass.Host)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestRuleForOneHostOfASiteMustCoverTheOthers(t *testing.T) {
	office := []string{"10.0.0.0/8"}
	for name, c := range map[string]struct {
		site, restricted string
		other            []fsm.Rule
		want             string
	}{
		"a second host":          {site: "a.example b.example", restricted: "A.example", want: "b.example"},
		"beside a wildcard":      {site: "a.example *.a.example", restricted: "*.a.example", want: "a.example"},
		"a wildcard in the rule": {site: "a.example www.a.example", restricted: "*.a.example", want: "a.example"},
		"a pattern in the rule":  {site: "a.example www.a.example", restricted: "www.*", want: "a.example"},
		"an open wildcard":       {site: "a.example *.a.example", restricted: "a.example", want: "*.a.example"},
		"all hosts":              {site: "a.example b.example", restricted: "a.example b.example"},
		"one tenant":             {site: "a.example *.a.example", restricted: "vip.a.example"},
		"an exemption":           {site: "a.example b.example", restricted: "a.example", other: []fsm.Rule{{Hosts: []string{"b.example"}, AllowClients: []string{"all"}}}},
		"a redirected host":      {site: "a.example b.example", restricted: "a.example", other: []fsm.Rule{{Hosts: []string{"b.example"}, Action: "redirect", To: "https://a.example/"}}},
		"a host of no site":      {site: "a.example b.example", restricted: "c.example"},
	} {
		for _, hasWorker := range []bool{false, true} {
			w := newFixture()
			w.change(t, func(s *fsm.Settings) {
				s.Sites = []fsm.Site{{Hosts: strings.Fields(c.site), Path: "/", Balancer: "shop"}}
				s.Rules = append([]fsm.Rule{{Hosts: strings.Fields(c.restricted), AllowClients: office}}, c.other...)
			})
			if hasWorker {
				w.startIn(t, "w1", "shop", "localhost", "/shop")
			}
			got := ""
			for _, bypass := range NewBypassSearch(w.table).All() {
				if !bypass.IsStated {
					got += cmp.Or(bypass.Wildcard, bypass.Host)
				}
			}
			if got != c.want {
				t.Errorf("%s, with a worker %t: got %q, want %q", name, hasWorker, got, c.want)
			}
		}
	}
}

func TestRuleGuardsTheSameResourceBeforeASiteHasWorkers(t *testing.T) {
	allowlist := fsm.Rule{Hosts: []string{"a.example"}, AllowClients: []string{"10.0.0.0/8"}}
	redirect := fsm.Rule{Hosts: []string{"b.example"}, Action: "redirect", To: "https://a.example/"}
	searchIn := func(balancer string, rules ...fsm.Rule) *BypassSearch {
		w := newFixture()
		w.change(t, func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"a.example", "b.example"}, Path: "/", Balancer: balancer}}
			s.Rules = rules
		})
		return NewBypassSearch(w.table)
	}
	found := searchIn("shop", allowlist).All()
	if len(found) != 1 || !found[0].IsAssumed {
		t.Fatalf("got %+v, want one assumed bypass", found)
	}
	for balancer, want := range map[string]bool{"shop": false, "other": true} {
		if got := searchIn(balancer, allowlist, redirect).GuardsOtherResource(0, found[0]); got != want {
			t.Errorf("the site had the balancer %s: got %t, want %t", balancer, got, want)
		}
	}
}

func TestBypassIsSoughtOnAPortThatTheRulesList(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/shop")
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Hosts: []string{"a.example"}, PathPrefix: "/shop", Action: "reject"}, {Ports: []int{8443}, Action: "reject"}}
	})
	if got := NewBypassSearch(w.table).All(); got != nil {
		t.Errorf("got %+v", got)
	}
}

func TestAnotherSiteOfTheBalancerIsABypassIfItHasTheSameApplication(t *testing.T) {
	reject := func(hosts ...string) fsm.Rule { return fsm.Rule{Hosts: hosts, PathPrefix: "/shop", Action: "reject"} }
	for name, c := range map[string]struct {
		rules          []fsm.Rule
		otherPath      string
		hasSecondVHost bool
		want           []string
	}{
		"open site":             {[]fsm.Rule{reject("a.example")}, "/", false, []string{"b.example"}},
		"rule lists both sites": {[]fsm.Rule{reject("a.example", "b.example")}, "/", false, nil},
		"a rule for each site":  {[]fsm.Rule{reject("a.example"), reject("b.example")}, "/", false, nil},
		"site at another path":  {[]fsm.Rule{reject("a.example")}, "/wiki", false, nil},
		"a virtual host each":   {[]fsm.Rule{reject("a.example")}, "/", true, nil},
	} {
		w := newFixture()
		w.declareSite(t, "a.example", "/", "shop")
		w.declareSite(t, "b.example", c.otherPath, "shop")
		w.joinBalancer(t, "w1", "shop", "a.example", "/shop")
		if c.hasSecondVHost {
			w.apply(t, appCommand(fsm.OpEnable, "w1", "b.example", "/shop"))
		}
		w.change(t, func(s *fsm.Settings) { s.Rules = c.rules })
		var got []string
		for _, bypass := range NewBypassSearch(w.table).All() {
			got = append(got, bypass.Host)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSearchTriesTheContextsOfTheBalancerThatARuleSelects(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"www.example"}, Path: "/", Balancer: "api"}}
		s.Rules = []fsm.Rule{{Action: "route", Balancer: "api"}, {Hosts: []string{"blog.example"}, AllowClients: []string{"10.0.0.0/8"}}}
	})
	w.startIn(t, "other", "mycluster", "localhost", "/")
	w.startIn(t, "api", "api", "localhost", "/shop")
	if found := NewBypassSearch(w.table).Of(1); len(found) != 1 || found[0].Path != "/shop" {
		t.Errorf("got %+v", found)
	}
}

func TestAnotherSiteIsABypassIfTheDefaultVirtualHostServesBoth(t *testing.T) {
	w := newFixture()
	w.declareSite(t, "a.example", "/", "shop")
	w.declareSite(t, "b.example", "/", "shop")
	w.joinBalancer(t, "w1", "shop", "localhost", "/shop")
	w.apply(t, appCommand(fsm.OpEnable, "w1", "unrelated.example", "/tools"))
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Hosts: []string{"a.example"}, PathPrefix: "/shop", Action: "reject"}}
	})
	if d := Decide(w.table, hostRequest("b.example/shop/")); d.Node == nil {
		t.Fatalf("the other site: got %s", d.describeOutcome())
	}
	if got := NewBypassSearch(w.table).All(); len(got) != 1 || got[0].Host != "b.example" {
		t.Errorf("got %+v", got)
	}
}
