package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// describeUnserved registers workers, each given as "NAME BALANCER ALIAS,ALIAS PATH,PATH", and
// describes what Unserved finds if those whose names start with "down" are unavailable.
func describeUnserved(t *testing.T, workers []string, rules ...fsm.Rule) string {
	t.Helper()
	w := newFixture()
	for i, text := range workers {
		words, config := strings.Fields(text), nodeConfig(8000+i)
		config.Balancer = words[1]
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(words[0]), Config: config},
			appCommand(fsm.OpEnable, words[0], words[2], strings.Split(words[3], ",")...), statusCommand(words[0], 100))
	}
	w.change(t, func(s *fsm.Settings) { s.Rules = rules })
	var list []string
	for _, u := range w.table.Unserved(func(x Deployment) bool { return !strings.HasPrefix(x.Node.Route, "down") }) {
		words := []string{u.Path, fmt.Sprint(u.Hosts)}
		for _, x := range u.Deployments {
			words = append(words, x.Node.Route)
		}
		for word, applies := range map[string]bool{"misrouted": u.Misrouted, "partial": u.Partial, "secondary": u.Secondary, "to=" + u.Balancer: u.Rule != ""} {
			if applies {
				words = append(words, word)
			}
		}
		slices.Sort(words[2+len(u.Deployments):])
		list = append(list, strings.Join(words, " "))
	}
	return strings.Join(list, "; ")
}

func TestUnservedSamplesTheNamesThatClientsUse(t *testing.T) {
	for _, c := range []struct {
		workers []string
		want    string
	}{
		{[]string{"down1 a default-host,localhost,down1,a.example,b.example /shop"}, "/shop [a.example] down1"},
		{[]string{"down1 a default-host,down1,localhost /shop"}, "/shop [down1] down1"},
		{[]string{"down1 a default-host,example.com,localhost /shop"}, "/shop [localhost] down1"},
		{[]string{"down1 a default-host,down1 /shop"}, "/shop [down1] down1"},
		{[]string{"down1 a default-host /shop"}, "/shop [default-host] down1"},
		{[]string{"down1 a * /shop"}, "/shop [] down1"},
		{[]string{"down1 a a.example /b,/a", "down2 a a.example /a"}, "/a [a.example] down1 down2; /b [a.example] down1"},
		{[]string{"down1 a a.example /shop", "up a a.example /shop"}, ""},
		{[]string{"down1 a down1 /shop", "up2 a up2 /shop"}, "/shop [down1] down1 partial"},
		{[]string{"down1 a down1 /shop", "down2 a down1 /other", "up2 a up2 /shop", "up3 a down1 /other"}, "/shop [down1] down1 partial"},
		{[]string{"down1 a a.example /shop", "up a b.example /shop"}, "/shop [a.example] down1 partial"},
		{[]string{"down1 a a.example,b.example /shop", "up a b.example /shop"}, "/shop [a.example] down1 partial secondary"},
		{[]string{"down1 a a.example,b.example /shop", "down2 a a.example,b.example /shop", "up a b.example /shop"}, "/shop [a.example] down1 down2 partial"},
	} {
		if got := describeUnserved(t, c.workers); got != c.want {
			t.Errorf("%q: got %q, want %q", c.workers, got, c.want)
		}
	}
}

func TestUnservedOmitsWhatRulesHideFromAllClients(t *testing.T) {
	const unserved = "/shop [a.example] down"
	reject := fsm.Rule{PathPrefix: "/shop", Action: "reject"}
	for _, c := range []struct {
		name  string
		rules []fsm.Rule
		want  string
	}{
		{"rejected", []fsm.Rule{reject}, ""},
		{"files", []fsm.Rule{{Action: "files", Root: "/srv"}}, ""},
		{"files, then workers", []fsm.Rule{{Action: "files", Root: "/srv", Fallback: "workers"}}, unserved},
		{"start page redirected", []fsm.Rule{{Path: "/shop/", Action: "redirect", To: "/x"}}, unserved},
		{"some clients allowed", []fsm.Rule{{AllowClients: []string{"10.0.0.0/8"}}}, unserved},
		{"one host rejected", []fsm.Rule{{Hosts: []string{"a.example"}, Action: "reject"}}, "/shop [b.example] down"},
		{"host pattern rejected", []fsm.Rule{{Hosts: []string{"a.*"}, HostPatterns: true, Action: "reject"}}, "/shop [b.example] down"},
		{"open to a network", []fsm.Rule{{Clients: []string{"10.0.0.0/8"}, Action: "route"}, reject}, unserved},
		{"open to a cookie", []fsm.Rule{{When: when(fsm.Condition{Cookie: "beta"}), Action: "route"}, reject}, unserved},
		{"closed without a cookie", []fsm.Rule{{When: when(fsm.Condition{Cookie: "beta", Not: true}), Action: "reject"}, {Action: "route"}}, unserved},
		{"a rule lists another host", []fsm.Rule{{Hosts: []string{"c.example"}, Compress: new(true)}}, unserved},
		{"open to one path", []fsm.Rule{{Path: "/shop/x", Action: "route"}, reject}, unserved},
		{"open to another path", []fsm.Rule{{PathPrefix: "/sho", Action: "route"}, reject}, ""},
		{"opened too late", []fsm.Rule{reject, {Methods: []string{"POST"}, Action: "route"}}, ""},
		{"POST escapes", []fsm.Rule{{Methods: []string{"GET"}, Action: "reject"}, {Methods: []string{"POST"}, Action: "route"}}, unserved},
		{"HTTP escapes", []fsm.Rule{{Scheme: "https", Action: "reject"}, {Scheme: "http", Action: "route"}}, unserved},
		{"port rejected first", []fsm.Rule{{Ports: []int{81}, Action: "reject"}, {Ports: []int{81}, Action: "route"}, reject}, ""},
		{"network rejected first", []fsm.Rule{{Clients: []string{"10.0.0.0/8"}, Action: "reject"}, {Clients: []string{"10.0.0.0/8"}, Action: "route"}, reject}, ""},
		{"published under another prefix", []fsm.Rule{{PathPrefix: "/store", ReplacePrefix: "/shop"}, reject}, unserved},
		{"published with all others", []fsm.Rule{{PathPrefix: "/all", ReplacePrefix: "/"}, reject}, unserved},
		{"published under another host", []fsm.Rule{{Hosts: []string{"c.example"}, Action: "route", Balancer: "a"}, reject}, "/shop [c.example] down to=a"},
	} {
		if got := describeUnserved(t, []string{"down a a.example,b.example /shop"}, c.rules...); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestUnservedFindsRulesThatSelectTheWrongBalancer(t *testing.T) {
	workers := []string{"up1 blue a.example /shop,/shop2/api", "up2 green a.example /green", "down red a.example /shop"}
	testers := when(fsm.Condition{Cookie: "beta"})
	const misrouted = "/shop [a.example] up1 down misrouted partial to=green"
	for _, c := range []struct {
		name string
		rule fsm.Rule
		want string
	}{
		{"has the application", fsm.Rule{PathPrefix: "/shop", Balancer: "blue"}, ""},
		{"has no available worker", fsm.Rule{PathPrefix: "/shop", Balancer: "red"}, "/shop [a.example] down to=red"},
		{"only for testers", fsm.Rule{When: testers, Balancer: "red"}, "/shop [a.example] down partial to=red"},
		{"lacks the application", fsm.Rule{PathPrefix: "/shop", Balancer: "green", When: testers}, misrouted},
		{"lacks it for a host", fsm.Rule{PathPrefix: "/shop", Hosts: []string{"a.example"}, Balancer: "green", When: testers}, misrouted},
		{"lacks the enclosing application", fsm.Rule{PathPrefix: "/shop/cart", Balancer: "green", When: testers}, misrouted},
		{"lacks the replacement", fsm.Rule{PathPrefix: "/store", ReplacePrefix: "/shop", Balancer: "green"}, misrouted},
		{"lacks the rewritten path", fsm.Rule{PathPrefix: "/store", RewritePath: "/shop/x", Balancer: "green"}, misrouted},
		{"lacks a nested application", fsm.Rule{PathPrefix: "/shop2", Balancer: "green"}, "/shop2/api [a.example] up1 misrouted to=green"},
		{"lacks a nested one for a host", fsm.Rule{PathPrefix: "/shop2", Hosts: []string{"a.example"}, Balancer: "green"}, "/shop2/api [a.example] up1 misrouted to=green"},
		{"covers no application", fsm.Rule{PathPrefix: "/sho", Balancer: "green"}, ""},
		{"confines clients to its applications", fsm.Rule{Balancer: "green"}, ""},
		{"confines a host to its applications", fsm.Rule{Hosts: []string{"a.example"}, Balancer: "green"}, ""},
	} {
		c.rule.Action = "route"
		if got := describeUnserved(t, workers, c.rule); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestUnservedListsRequiredApplicationsWithoutWorkers(t *testing.T) {
	for _, hosts := range [][]string{nil, {"a.example"}} {
		w := newFixture()
		w.configureShop(t, fsm.Application{MinWorkers: 2, Hosts: hosts})
		got := w.table.Unserved(func(Deployment) bool { return true })
		if len(got) != 1 || got[0].Path != "/shop" || got[0].MinWorkers != 2 || !slices.Equal(got[0].Hosts, hosts) {
			t.Errorf("%q: got %+v", hosts, got)
		}
	}
}

func TestUnservedDoesNotCountAVersionThatARolloutWithholds(t *testing.T) {
	w := startRollout(t, 1)
	for _, want := range []int{1, 0} {
		if got := w.table.Unserved(func(x Deployment) bool { return x.Node.Route == "w1" }); len(got) != want {
			t.Errorf("%s: got %+v", w.state.Rollout("/shop"), got)
		}
		w.act(t, fsm.RolloutPromote)
	}
}

func TestUnservedListsALimitedNumberOfHosts(t *testing.T) {
	var hosts []string
	var rules []fsm.Rule
	for i := range maxSampleHosts + 1 {
		hosts = append(hosts, fmt.Sprintf("%c.example", 'a'+i))
		rules = append(rules, fsm.Rule{Hosts: []string{hosts[i]}, Action: "route"})
	}
	want := fmt.Sprintf("/shop %v down", hosts[:maxSampleHosts])
	if got := describeUnserved(t, []string{"down a " + strings.Join(hosts, ",") + " /shop"}, rules...); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnservedHostIsNotSecondaryOnceItIsListed(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example,b.example", 100, "/shop")
	w.start(t, 2, "b.example", 100, "/shop")
	w.configureShop(t, fsm.Application{Hosts: []string{"a.example"}})
	if got := w.table.Unserved(func(x Deployment) bool { return x.Node.Route == "w2" }); len(got) != 1 || got[0].Secondary {
		t.Errorf("got %+v", got)
	}
}
