package whatif

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/test/statetest"
)

// withServers returns s with one worker for each "BALANCER ALIASES..." between semicolons. Each list of aliases is
// a virtual host with the context /. The workers are named w1, w2 and so on.
func withServers(t *testing.T, s *fsm.State, workers string) *fsm.State {
	for i, text := range strings.Split(workers, ";") {
		words := strings.Fields(text)
		if len(words) == 0 {
			continue
		}
		route := fsm.JVMRoute(fmt.Sprint("w", i+1))
		s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Balancer: words[0], Type: "http", Host: "127.0.0.1", Port: 8000 + i}})
		for _, aliases := range words[1:] {
			s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: strings.Split(aliases, ","), Contexts: []fsm.Path{"/"}})
		}
	}
	return s
}

// A hazardCase is a change of sites and rules. want is a part of its first hazard, or "" if it has none.
type hazardCase struct {
	workers, before, after  string
	rulesBefore, rulesAfter []fsm.Rule
	want                    string
}

func runHazardCases(t *testing.T, cases map[string]hazardCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			before := withSites(t, withServers(t, statetest.Newest(t), c.workers), c.before, c.rulesBefore)
			var got []string
			for _, h := range siteHazards(before, withSites(t, before, c.after, c.rulesAfter)) {
				got = append(got, h.Field+": "+strings.TrimPrefix(h.Detail, "after this change, ")+". "+h.Hint)
			}
			if c.want == "" && len(got) > 0 {
				t.Errorf("got %q, want none", got)
			}
			if c.want != "" && (len(got) == 0 || !strings.Contains(got[0], c.want)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func ruleList(list ...fsm.Rule) []fsm.Rule { return list }

func on(hosts string, r fsm.Rule) fsm.Rule {
	r.Hosts = strings.Split(hosts, ",")
	return r
}

var (
	redirect = fsm.Rule{PathPrefix: "/", Action: "redirect", To: "https://moved.example/"}
	reject   = fsm.Rule{PathPrefix: "/", Action: "reject"}
	setHost  = fsm.Rule{PathPrefix: "/", RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Host", Value: "a.example"}}}}
	office   = fsm.Rule{PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}}
	login    = fsm.Rule{PathPrefix: "/admin", Auth: fsm.Auth{Type: "basic", File: "/etc/users"}}
)

func below(prefix string, r fsm.Rule) fsm.Rule {
	r.PathPrefix = prefix
	return r
}

func TestSitesOfOneBalancerMustNotMix(t *testing.T) {
	const teams, a, both = "web a.example; web b.example", "web a.example /", "web a.example /; web b.example /"
	runHazardCases(t, map[string]hazardCase{
		"adoption":                 {workers: teams, after: both, want: "shared.sites[1]: the requests for b.example also reach w1, which has the alias a.example"},
		"the second site":          {workers: teams, before: a, after: both, want: "balancer of its own"},
		"a shared default alias":   {workers: "web localhost,a.example; web localhost,b.example", after: both, want: "also reach w1"},
		"a wildcard alias":         {workers: "web a.example; web *.b.example", after: a + "; web x.b.example /", want: "also reach w1"},
		"a wildcard site":          {workers: "web a.example; web x.b.example", after: a + "; web *.b.example /", want: "also reach w1"},
		"beside virtual hosts":     {workers: "web a.example; web a.example b.example", before: a, after: both, want: "also reach w1"},
		"a third team joins a mix": {workers: teams + "; web c.example", before: both, after: both + "; web c.example /", want: "also reach w3"},

		"workers without aliases":     {workers: "web localhost; web localhost", before: a, after: both},
		"nobody has the second alias": {workers: "web a.example; web a.example", before: a, after: both},
		"a roll adds an alias":        {workers: "web a.example; web a.example,b.example", before: a, after: both},
		"a worker for all hosts":      {workers: "web a.example; web *", before: a, after: both},
		"separate virtual hosts":      {workers: "web localhost a.example; web localhost b.example", after: both},
		"separate balancers":          {workers: "web a.example; blog b.example", after: a + "; blog b.example /"},
		"one site":                    {workers: teams, after: "web a.example,b.example /"},
		"an old mix is reordered":     {workers: teams, before: both, after: "web b.example /;" + a},
		"an old mix is renamed":       {workers: teams, before: both, after: "web new.example,a.example /; web b.example /"},
		"an old mix and another site": {workers: teams, before: both, after: "web 0.example /;" + both},
	})
}

func TestHostsMustNotReachTheDefaultVirtualHost(t *testing.T) {
	const tomcat, a, added = "web localhost a.example", "web a.example /", "web a.example,www.a.example /"
	const www = "www.a.example"
	runHazardCases(t, map[string]hazardCase{
		"an added name":          {workers: tomcat, before: a, after: added, want: "shared.sites[0]: the requests for www.a.example reach the default virtual host of w1"},
		"the rule in the remedy": {workers: tomcat, before: a, after: "web www.a.example,a.example /", want: `{hosts: ["www.a.example"], request_headers: {set: {Host: a.example}}}`},
		"an added wildcard":      {workers: tomcat, before: a, after: "web a.example,*.a.example /", want: "*.a.example reach"},
		"one worker lacks it":    {workers: tomcat + "," + www + ";" + tomcat, before: a, after: added, want: "of w2"},
		"a rule for one path":    {workers: tomcat, before: a, after: added, rulesAfter: ruleList(on(www, below("/api", setHost))), want: "default virtual host"},
		"the rule is deleted":    {workers: tomcat, before: added, after: added, rulesBefore: ruleList(on(www, setHost)), want: "default virtual host"},
		"beside an old hazard":   {workers: tomcat, before: added, after: "web a.example,www.a.example,m.a.example /", want: "m.a.example reach"},

		"the alias comes first":        {workers: tomcat + ",WWW.a.example", before: a, after: added},
		"a wildcard alias":             {workers: tomcat + ",*.a.example", before: a, after: added},
		"one virtual host":             {workers: "web a.example", before: a, after: added},
		"the site has localhost":       {workers: "web localhost,a.example b.example", before: a, after: added},
		"the site has default-host":    {workers: "web default-host,a.example b.example", before: a, after: added},
		"a redirect":                   {workers: tomcat, before: a, after: added, rulesAfter: ruleList(on(www, redirect))},
		"a rejection":                  {workers: tomcat, before: a, after: added, rulesAfter: ruleList(on(www, reject))},
		"a rule sets the Host":         {workers: tomcat, before: a, after: added, rulesAfter: ruleList(on(www, setHost))},
		"an old hazard is reordered":   {workers: tomcat, before: added, after: "blog b.example /; web www.a.example,a.example /"},
		"a name of a known wildcard":   {workers: tomcat, before: "web a.example,*.a.example /", after: added},
		"a site without virtual hosts": {workers: tomcat, before: a, after: a + "; web b.example /"},
	})
}

func TestNewHostsMustNotEscapeAccessRules(t *testing.T) {
	const a, added, replaced = "web a.example /", "web a.example,www.a.example /", "web www.a.example /"
	const host, www = "a.example", "www.a.example"
	guarded := ruleList(on(host, office))
	adding := func(want string, list ...fsm.Rule) hazardCase {
		return hazardCase{before: a, after: added, rulesBefore: list, rulesAfter: list, want: want}
	}
	byCondition := office
	byCondition.When = []fsm.Condition{{Field: "host", Equals: host}}
	byBalancer := office
	byBalancer.When = []fsm.Condition{{Field: "registered_balancer", Equals: "web"}}
	byRegex, byMethod := reject, reject
	byRegex.PathRegex = `\.(env|git)$`
	byMethod.Methods = []string{"DELETE"}
	toBalancer := office
	toBalancer.Action, toBalancer.Balancer = "route", "tools"
	runHazardCases(t, map[string]hazardCase{
		"an allowlist":            adding("shared.rules[0]: shared.rules[0].allow_clients restricts /admin of a site, but not under its new host www.a.example", guarded...),
		"a login":                 adding(".auth restricts /admin", on(host, login)),
		"a certificate":           adding(".client_certificate restricts /", on(host, fsm.Rule{PathPrefix: "/", ClientCertificate: "required"})),
		"a fixed refusal":         adding(".action restricts /admin", on(host, below("/admin", fsm.Rule{Action: "respond", Status: 403}))),
		"a rejected path":         adding(".action restricts /manager", on(host, below("/manager", reject))),
		"a rejected pattern":      adding(".action restricts /.env", on(host, byRegex)),
		"a rejected method":       adding(".action restricts /", on(host, byMethod)),
		"a condition on the host": adding("allow_clients", byCondition),
		"only the login remains":  adding("shared.rules[1].allow_clients", login, on(host, office)),
		"a wildcard":              {before: a, after: "web a.example,*.a.example /", rulesBefore: guarded, rulesAfter: guarded, want: "new host *.a.example"},
		"a replaced name":         {before: a, after: replaced, rulesBefore: guarded, rulesAfter: ruleList(on(host, redirect), on(host, office)), want: "shared.rules[1]: "},
		"a site with a path":      {before: "web a.example /wiki", after: "web a.example,b.example /wiki", rulesBefore: ruleList(on(host, below("/", office))), rulesAfter: ruleList(on(host, below("/", office))), want: "restricts /wiki"},
		"a listed host leaves *":  {before: a, after: added, rulesBefore: ruleList(on("*", office)), rulesAfter: ruleList(on("*", office), on(www, setHost)), want: "allow_clients"},
		"another balancer's name": {before: a + "; blog www.a.example /", after: added, rulesBefore: guarded, rulesAfter: guarded, want: "new host www.a.example"},
		"one of two new names":    {before: a, after: "web b.example,c.example /", rulesBefore: guarded, rulesAfter: ruleList(on("b.example", office)), want: "new host c.example"},

		"a rule for all hosts":       adding("", office),
		"a rejected host":            adding("", on(host, reject)),
		"a rule for another host":    adding("", on("b.example", office)),
		"a rule to another balancer": adding("", on(host, toBalancer)),
		"a rule by balancer":         {workers: "web localhost", before: a, after: added, rulesBefore: ruleList(byBalancer), rulesAfter: ruleList(byBalancer)},
		"the rule is extended":       {before: a, after: added, rulesBefore: guarded, rulesAfter: ruleList(on(host+","+www, office))},
		"the rule moves":             {before: a, after: replaced, rulesBefore: guarded, rulesAfter: ruleList(on(www, office))},
		"the rule is deleted":        {before: a, after: replaced, rulesBefore: guarded, rulesAfter: ruleList(on(host, redirect))},
		"the name is redirected":     {before: a, after: added, rulesBefore: guarded, rulesAfter: ruleList(on(host, office), on(www, redirect))},
		"the name gets a login":      {before: a, after: added, rulesBefore: guarded, rulesAfter: ruleList(on(host, office), on(www, login))},
		"a separate site":            {before: a, after: a + "; web b.example /", rulesBefore: guarded, rulesAfter: guarded},
		"a rename and a new site":    {before: a, after: "web b.example /;" + replaced, rulesBefore: guarded, rulesAfter: ruleList(on(host+","+www, office))},
		"an old name was open":       {before: added, after: "web a.example,www.a.example,m.a.example /", rulesBefore: guarded, rulesAfter: guarded},
		"the path of another site":   {before: a + "; ops a.example /admin", after: added + "; ops a.example /admin", rulesBefore: guarded, rulesAfter: guarded},
		"an empty cluster":           {after: added, rulesAfter: guarded},
	})
}

func TestMismatchesThatAreNotRefusedGetAWarning(t *testing.T) {
	const teams, both = "web a.example; web b.example", "web a.example /; web b.example /"
	empty := statetest.Newest(t)
	running := withServers(t, empty, teams)
	mixed := withServers(t, withSites(t, empty, both, nil), teams)
	for name, c := range map[string]struct {
		before            *fsm.State
		hazards, warnings int
	}{
		"the change adds the workers": {empty, 0, 2},
		"no change":                   {mixed, 0, 2},
		"the workers are running":     {running, 2, 0},
	} {
		if got := siteHazards(c.before, mixed); len(got) != c.hazards {
			t.Errorf("%s: got the hazards %v, want %d", name, got, c.hazards)
		}
		if got := mismatchWarnings(between(c.before, mixed)); len(got) != c.warnings {
			t.Errorf("%s: got the warnings %q, want %d", name, got, c.warnings)
		}
	}
}

// The number of allocations stands for the work.
func TestMismatchesScaleLinearly(t *testing.T) {
	cost := func(size int) float64 {
		var workers, sites []string
		for i := range size {
			workers = append(workers, fmt.Sprintf("web localhost s%d.example", i))
			sites = append(sites, fmt.Sprintf("web s%d.example,www.s%d.example /", i, i))
		}
		s := withServers(t, statetest.Newest(t), strings.Join(workers, ";"))
		table := proxy.TableOf(withSites(t, s, strings.Join(sites, ";"), nil))
		return testing.AllocsPerRun(1, func() {
			if got := len(Mismatches(table)); got != size {
				t.Errorf("got %d mismatches, want %d", got, size)
			}
		})
	}
	if small, large := cost(100), cost(400); large > 5*small {
		t.Errorf("%v allocations for 100 sites, but %v for 400", small, large)
	}
}

func TestConditionOnTheBalancerIsNotSuggestedBesideARewrite(t *testing.T) {
	for _, target := range []string{"", "/app"} {
		list := ruleList(on("a.example", office), fsm.Rule{PathPrefix: "/", Action: "route", ReplacePrefix: target})
		before := withSites(t, statetest.Newest(t), "web a.example /", list)
		got := siteHazards(before, withSites(t, before, "web a.example,b.example /", list))
		if len(got) != 1 || strings.Contains(got[0].Hint, "registered_balancer") != (target == "") {
			t.Errorf("with replace_prefix %q: got %+v", target, got)
		}
	}
}

func TestUnrelatedVirtualHostChangesNoHazard(t *testing.T) {
	for workers, want := range map[string]int{
		"shop localhost tools.example":                           0,
		"shop localhost,a.example tools.example; shop b.example": 2, // each receives the other's requests
	} {
		s := withSites(t, withServers(t, statetest.Newest(t), workers), "shop a.example /; shop b.example /", nil)
		if got := Mismatches(proxy.TableOf(s)); len(got) != want {
			t.Errorf("%s: got %+v, want %d mismatches", workers, got, want)
		}
	}
}

func TestNewHostIsCheckedForPathsThatClientsMustEncode(t *testing.T) {
	office := []string{"10.0.0.0/8"}
	cases := map[string]hazardCase{}
	for name, rules := range map[string][]fsm.Rule{
		"a semicolon": {on("a.example", fsm.Rule{PathPrefix: "/a;v", AllowClients: office})},
		"a backslash": {{EncodedBackslash: "keep"}, on("a.example", fsm.Rule{PathRegex: `^/a\\b`, AllowClients: office})},
	} {
		cases[name] = hazardCase{before: "shop a.example /", after: "shop a.example,b.example /", rulesBefore: rules, rulesAfter: rules, want: "not under its new host b.example"}
	}
	runHazardCases(t, cases)
}
