package route

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestWorkerServesTheNamesThatItLists(t *testing.T) {
	for _, others := range []int{0, 2 * maxScannedGroups} { // the path has a list of virtual hosts, or an index
		w := newFixture()
		w.start(t, 1, "localhost,shop.example", 100, "/")
		for i := range others {
			w.start(t, 10+i, fmt.Sprintf("localhost,site%d.example", i), 100, "/")
		}
		unlisted := func(want string) map[string]string {
			return map[string]string{"shop.example/": "w1", "www.shop.example/": want, "192.0.2.1/": want, "localhost/": want, "default-host/": want, "/": want}
		}
		w.checkOutcomes(t, unlisted("404"))
		for _, stock := range []string{"localhost", "default-host,localhost", "default-host,localhost,example.com"} {
			w.start(t, 2, stock, 100, "/")
			w.checkOutcomes(t, unlisted("w2"))
			w.apply(t, leaveCommand("w2"))
		}
		w.start(t, 3, "*", 100, "/assets")
		w.checkOutcomes(t, map[string]string{"shop.example/assets": "w3", "other/assets": "w3"})
	}
}

func TestRuleForAHostPublishesAllWorkersOfItsBalancer(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"portal.example"}, Path: "/", Balancer: "portal"}, {Hosts: []string{"hr.example"}, Path: "/", Balancer: "hr"}}
		s.Rules = []fsm.Rule{
			{Hosts: []string{"staging.example", "hr.example"}, Action: "route", Balancer: "staging"},
			{PathPrefix: "/crm", Action: "route", Balancer: "crm"},
			{Hosts: []string{"other.example"}, Action: "route", Balancer: "mycluster"},
		}
	})
	w.start(t, 1, "localhost,shop.example", 100, "/shop")
	w.startIn(t, "stage", "staging", "localhost,shop.example", "/shop")
	w.startIn(t, "tenant", "crm", "localhost,a.example", "/crm")
	w.wantReceivers(t, map[string]string{
		"staging.example/shop": "stage", "hr.example/shop": "stage", "shop.example/shop": "w1", "other.example/shop": "404",
		"a.example/crm": "tenant", "b.example/crm": "404", "portal.example/crm": "404",
	})
}

func TestWildcardApplicationDoesNotBlockACloserListedSite(t *testing.T) {
	w := newFixture()
	w.setApplications(t, fsm.Application{Context: "/api", Hosts: []string{"*.example", "own.example"}, MinWorkers: 1},
		fsm.Application{Context: "/", Hosts: []string{"docs.example", "*.blog.example", "own.example"}})
	w.start(t, 1, "*.example", 100, "/api")
	w.start(t, 2, "docs.example,*.blog.example,own.example,unlisted.example", 100, "/")
	want := map[string]string{"docs.example/api": "w2", "a.blog.example/api": "w2", "acme.example/api": "w1",
		"own.example/api": "503", "unlisted.example/api": "503"}
	w.checkOutcomes(t, want)

	w.apply(t, fsm.Command{Op: fsm.OpExpire, Route: "w1"})
	want["acme.example/api"] = "503"
	w.checkOutcomes(t, want)
}

func TestMaintenancePageCoversAllNamesOfAListedSite(t *testing.T) {
	for _, op := range []fsm.Op{fsm.OpDrain, fsm.OpHold} {
		w := newFixture()
		w.setApplications(t, fsm.Application{Context: "/", Hosts: []string{"shop.example", "www.shop.example", "wiki.example"}})
		w.start(t, 1, "localhost,node1,shop.example,www.shop.example", 100, "/")
		w.start(t, 2, "localhost,wiki.example", 100, "/")
		w.apply(t, fsm.Command{Op: op, Alias: "shop.example", Context: "/"})
		for url, want := range map[string]bool{"www.shop.example/": true, "www.shop.example/;jsessionid=A.w1": op == fsm.OpHold,
			"wiki.example/": false} {
			if d := Decide(w.table, hostRequest(url)); (d.Why == OnHold) != want {
				t.Errorf("%s, %s: got %s", op, url, d.describeOutcome())
			}
		}
	}
}

func TestMaintenanceOfAListedNameSparesOtherTenantsAndEnvironments(t *testing.T) {
	for name, c := range map[string]struct {
		aliases string
		rules   []fsm.Rule
		want    string
	}{
		"one site":          {"a.example,b.example", nil, "503"},
		"a further tenant":  {"a.example,b.example,c.example", nil, "w1"},
		"a numbered tenant": {"a.example,b.example,shop2", nil, "w1"},
		"all hosts":         {"a.example,b.example,*", nil, "w1"},
		"staging":           {"a.example,b.example", []fsm.Rule{{Hosts: []string{"a.example"}, Action: "route", Balancer: "staging"}}, "w1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture()
			w.start(t, 1, c.aliases, 100, "/")
			w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "a.example", Context: "/"})
			w.changeSettings(t, func(s *fsm.Settings) {
				s.Rules, s.Applications = c.rules, []fsm.Application{{Context: "/", Hosts: []string{"a.example", "b.example"}}}
			})
			f := hostRequest("b.example/")
			w.table.Match(f, new(Matched))
			var d Decision
			allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
			if d.Node != w.table.Node(c.want) || (d.Why == OnHold) != (c.want == "503") || allocations > 0 {
				t.Errorf("got %s with %v allocations, want %s", d.describeOutcome(), allocations, c.want)
			}
			if _, why := w.table.UnreadyOf("w1", appid.ID{Path: "/"}, true); why != "" {
				t.Errorf("a rolling deployment would wait: %s", why)
			}
		})
	}
}

func TestWildcardRoutePublishesNoTenantUnderAnUnknownName(t *testing.T) {
	w := newFixture()
	w.change(t, func(s *fsm.Settings) {
		s.Rules = []fsm.Rule{{Hosts: []string{"*.crm.example"}, Action: "route", Balancer: "crm"}}
	})
	w.startIn(t, "a", "crm", "localhost,a.crm.example", "/")
	w.startIn(t, "b", "crm", "localhost,b.crm.example", "/")
	w.wantReceivers(t, map[string]string{"a.crm.example/": "a", "b.crm.example/": "b", "other.crm.example/": "404", ".crm.example/": "404"})
	w.startIn(t, "signup", "crm", "localhost", "/")
	w.wantReceivers(t, map[string]string{"a.crm.example/": "a", "other.crm.example/": "signup"})
}
