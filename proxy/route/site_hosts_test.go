package route

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// shopWithRules returns a table with a site of the balancer shop, and that site. Commas separate the hosts.
func shopWithRules(t *testing.T, hosts string, list ...fsm.Rule) (*Table, *fsm.Site) {
	w := newFixture()
	w.declareSite(t, hosts, "/", "shop")
	w.declareSite(t, "a.example,new.example", "/wiki", "wiki")
	w.change(t, func(s *fsm.Settings) { s.Rules = list })
	return w.table, &w.state.Settings().Sites[0]
}

func TestForwardsHostUnlessARuleInterferes(t *testing.T) {
	for name, c := range map[string]struct {
		rule fsm.Rule
		want bool
	}{
		"route":            {fsm.Rule{Action: "route"}, true},
		"own balancer":     {fsm.Rule{Action: "route", Balancer: "shop"}, true},
		"another host":     {fsm.Rule{Hosts: []string{"b.example"}, Action: "reject"}, true},
		"only the root":    {fsm.Rule{Path: "/", Action: "reject"}, true},
		"rejected":         {fsm.Rule{Hosts: []string{"a.example"}, Action: "reject"}, false},
		"another balancer": {fsm.Rule{Action: "route", Balancer: "wiki"}, false},
		"Host is replaced": {fsm.Rule{RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Host", Value: "b.example"}}}}, false},
	} {
		table, site := shopWithRules(t, "a.example", c.rule)
		if got := table.ForwardsHost(site, "a.example"); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestAddedHostBypassesTheRestrictionsOfItsSite(t *testing.T) {
	type list = []fsm.Rule
	allow := func(hosts, path, clients string) fsm.Rule {
		return fsm.Rule{Hosts: strings.Fields(hosts), Path: path, AllowClients: []string{clients}}
	}
	admin := allow("a.example b.example", "/admin", "10.0.0.0/8")
	adminOfA := allow("a.example", "/admin", "10.0.0.0/8")
	adminOfAll := allow("a.example b.example new.example", "/admin", "10.0.0.0/8")
	reject := func(host string) fsm.Rule { return fsm.Rule{Hosts: []string{host}, Action: "reject"} }
	redirect := func(host string) fsm.Rule {
		return fsm.Rule{Hosts: []string{host}, Action: "redirect", To: "https://c.example/"}
	}
	certificate := func(hosts ...string) fsm.Rule { return fsm.Rule{Hosts: hosts, ClientCertificate: "required"} }
	adminWith := func(action, balancer, fallback string) fsm.Rule {
		r := admin
		r.Action = action
		r.Balancer = balancer
		r.Fallback = fallback
		if action == "files" {
			r.Root = "/srv"
		}
		return r
	}
	const first, second = "0 allow_clients new.example/admin", "1 allow_clients new.example/admin"
	for name, c := range map[string]struct {
		before, after list // after is nil if the rules stay the same
		want          string
	}{
		"unchanged rule":             {list{admin}, nil, first},
		"rule has moved":             {list{admin}, list{reject("c.example"), admin}, second},
		"rule lists the new host":    {list{admin}, list{adminOfAll}, ""},
		"rule for all hosts":         {list{allow("", "/admin", "none")}, nil, ""},
		"rule is deleted":            {list{admin}, list{}, ""},
		"rule is shadowed":           {list{admin}, list{allow("", "/admin", "all"), admin}, ""},
		"rule was shadowed":          {list{allow("", "/admin", "all"), admin}, list{admin}, ""},
		"rule of another site":       {list{allow("a.example b.example", "/wiki/admin", "none")}, nil, ""},
		"an old host was open":       {list{adminOfA}, nil, ""},
		"an old host was redirected": {list{adminOfA, redirect("b.example")}, nil, first},
		"old hosts are redirected":   {list{admin}, list{redirect("a.example"), redirect("b.example"), allow("a.example b.example", "", "all"), admin}, "3 allow_clients new.example/admin"},
		"new host is redirected":     {list{admin}, list{admin, redirect("new.example")}, ""},
		"new host is routed":         {list{admin}, list{admin, {Hosts: []string{"new.example"}, Action: "route"}}, first},
		"new host is rejected":       {list{admin}, list{admin, reject("new.example")}, ""},
		"new host has its own key":   {list{admin}, list{admin, certificate("new.example")}, ""},
		"all hosts have another key": {list{admin, certificate()}, nil, first},
		"same key in a later rule":   {list{admin, allow("", "/admin", "none")}, nil, ""},
		"own balancer":               {list{adminWith("route", "shop", "")}, nil, first},
		"another balancer":           {list{adminWith("route", "wiki", "")}, nil, ""},
		"files":                      {list{adminWith("files", "", "")}, nil, ""},
		"files, then workers":        {list{adminWith("files", "", "workers")}, nil, first},
	} {
		if c.after == nil {
			c.after = c.before
		}
		table, old := shopWithRules(t, "a.example,b.example", c.before...)
		next, site := shopWithRules(t, "a.example,b.example,new.example", c.after...)
		var got []string
		for _, b := range table.BypassesByHosts(old, next, site, []string{"new.example"}) {
			got = append(got, fmt.Sprintf("%d %s %s%s", b.Rule, b.Key, b.Host, b.Path))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
