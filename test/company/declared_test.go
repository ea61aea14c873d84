package company

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy/route"
)

// startWithSites starts a cluster with sites of the form BALANCER=HOST,HOST.
func startWithSites(t *testing.T, sites ...string) *cluster {
	c := startCluster(t)
	c.reset(layout{})
	c.setSites(sites...)
	return c
}

func (c *cluster) setSites(sites ...string) {
	c.changeSettings(func(s *fsm.Settings) {
		s.Sites, s.ServeWithoutSite = nil, true
		for _, text := range sites {
			balancer, hosts, _ := strings.Cut(text, "=")
			s.Sites = append(s.Sites, fsm.Site{Hosts: strings.Split(hosts, ","), Path: "/", Balancer: balancer})
		}
	})
}

func (c *cluster) changeSettings(change func(*fsm.Settings)) {
	s := *c.state().Settings()
	change(&s)
	c.must(c.applySettings(&s))
}

// startMessages returns the messages of a worker named BALANCER-DOMAIN that has the root context.
func startMessages(worker string, aliases ...string) []fsm.Command {
	balancer, domain, _ := strings.Cut(worker, "-")
	config := fsm.NodeConfig{Type: "http", Host: worker, Port: 8080, Balancer: balancer, Domain: domain,
		Sticky: true, Cookie: defaultCookie, PathParam: "jsessionid", MaxAttempts: 1}
	return []fsm.Command{
		{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(worker), Config: &config},
		{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: fsm.JVMRoute(worker), Aliases: aliases, Contexts: []fsm.Path{"/"}},
		{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: fsm.JVMRoute(worker), Load: 100},
	}
}

func (c *cluster) startWorker(worker string, aliases ...string) {
	c.mustApply(startMessages(worker, aliases...)...)
}

func (c *cluster) stopWorker(worker string) {
	c.send(worker, fsm.Command{Op: fsm.OpRemove, Whole: true})
}

func (c *cluster) decide(host string, cookies ...string) route.Decision {
	path, _ := route.ParsePath("/", route.PathOptions{})
	return route.Decide(c.table, new(route.NewFacts(host, path, cookies)))
}

// wantWorkers checks which workers the visitors of a host reach, in alphabetical order.
func (c *cluster) wantWorkers(host, want string, cookies ...string) {
	c.t.Helper()
	var names []string
	for range 8 {
		if d := c.decide(host, cookies...); d.Node != nil {
			d.Begin()
			d.End()
			names = append(names, d.Node.Route)
		}
	}
	slices.Sort(names)
	if got := strings.Join(slices.Compact(names), " "); got != want {
		c.t.Errorf("%s reaches %q, want %q", host, got, want)
	}
}

// wantOutput runs a command that must succeed without a warning.
func (c *cluster) wantOutput(line, want string) {
	c.t.Helper()
	output, err := c.run(line)
	if err != nil || !strings.Contains(output, want) || strings.Contains(output, "warning") {
		c.t.Errorf("quorate %s: got %q, %v; want %q", line, output, err, want)
	}
}

func (c *cluster) wantError(line, want string) {
	c.t.Helper()
	output, err := c.run(line)
	if err == nil || !strings.Contains(err.Error(), want) {
		c.t.Errorf("quorate %s: got %q, %v; want an error with %q", line, output, err, want)
	}
}

func TestSelectorsSelectExactlyTheDeclaredSite(t *testing.T) {
	for _, useAlias := range []string{"auto", "true", "false"} {
		t.Run(useAlias, func(t *testing.T) {
			c := startWithSites(t, "shop=www.shop.example,shop.example,*.shop.example", "rest=*.example")
			c.changeSettings(func(s *fsm.Settings) { s.UseAlias = useAlias })
			c.startWorker("rest-blue", "localhost")
			c.startWorker("impostor-blue", "www.shop.example", "shop.example", "de.shop.example")
			c.startWorker("any-blue", "*")
			c.wantError("hold --domain blue --context shop.example/", "no worker has")
			c.wantError("rollout start shop.example/ --to green --no-wait", "no worker has")
			c.wantError("workers roll --dry-run --context shop.example/ -- SCRIPT", "no worker has")

			c.startWorker("shop-blue", "localhost")
			c.startWorker("shop-green", "localhost")
			c.wantOutput("workers roll --dry-run --context de.shop.example/ -- SCRIPT", "to shop-blue, shop-green.")
			c.wantOutput("hold --domain blue --context shop.example/", "www.shop.example/ of shop-blue held")
			c.wantWorkers("other.example", "rest-blue")
			c.wantOutput("release shop-blue --context de.shop.example/", "released")
			c.wantOutput("hold --context *.shop.example/", "www.shop.example/ on all workers held")
			c.wantOutput("release --context shop.example/", "released: 2 workers accept")
			c.wantOutput("hold --context de.shop.example/", "de.shop.example/ on all workers held")
			c.wantWorkers("de.shop.example", "")
			c.wantWorkers("fr.shop.example", "shop-blue shop-green")

			id := appid.Parse("www.shop.example/")
			if got := fmt.Sprint(clusterstatus.DrainedWorkers(c.state(), "", id)); got != "[shop-blue shop-green]" {
				t.Errorf("a drain waits for %s", got)
			}

			c.wantOutput("rollout start shop.example/ --balancer impostor --to green --manual --no-wait", "impostor")
			c.wantError("rollout rollback shop.example/", "no rollout")
			c.wantError("rollout status shop.example/", "no rollout")
			c.wantOutput("rollout start de.shop.example/ --to green --manual --no-wait", "www.shop.example/")
			c.wantOutput("rollout status shop.example/", "www.shop.example/")
			c.wantOutput("rollout rollback shop.example/", "www.shop.example/")
			c.wantWorkers("shop.example", "shop-blue")
		})
	}
}

func TestDrainOfASiteDoesNotWaitForOtherRequests(t *testing.T) {
	c := startWithSites(t, "shop=shop.example,www.shop.example")
	c.changeSettings(func(s *fsm.Settings) { s.UseAlias = "false" })
	c.startWorker("shop-blue", "localhost")
	c.startWorker("any-blue", "*")
	for _, host := range []string{"www.shop.example", "other.example"} {
		d := c.decide(host)
		d.Begin()
		t.Cleanup(func() { d.End() })
	}
	c.wantOutput("drain --no-wait --context www.shop.example/", "")
	if got := c.table.DrainingHosts(0); len(got) != 1 || got[0].Requests != 1 {
		t.Errorf("got %+v, want one request", got)
	}
}

func TestDrainWaitsForTheBalancerThatARuleSelects(t *testing.T) {
	c := startWithSites(t, "shop=shop.example")
	c.changeSettings(func(s *fsm.Settings) { s.Rules = []fsm.Rule{{PathPrefix: "/", Action: "route", Balancer: "login"}} })
	c.startWorker("login-blue", "*")
	d := c.decide("shop.example")
	d.Begin()
	defer d.End()
	c.mustApply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Alias: "shop.example", Context: "/"})
	if got := c.table.DrainingHosts(0); len(got) != 1 || got[0].Requests != 1 {
		t.Errorf("got %+v, want one request", got)
	}
}

func TestOutageOfASiteUnderASharedHostIsNamedByItsURL(t *testing.T) {
	c := startWithSites(t, "home=portal.example")
	c.changeSettings(func(s *fsm.Settings) {
		s.Sites = append(slices.Clone(s.Sites), fsm.Site{Hosts: []string{"portal.example"}, Path: "/wiki", Balancer: "wiki"})
		s.Rules = []fsm.Rule{{PathPrefix: "/wiki", ReplacePrefix: "/"}}
	})
	c.startWorker("home-blue", "localhost")
	c.startWorker("wiki-blue", "localhost")
	drop := fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "wiki-blue"}
	drop.MarkUnreachable()
	c.mustApply(drop)

	problems := c.fullStatus(nil).Problems
	if len(problems) != 1 || problems[0].Application != "portal.example/wiki" || !strings.Contains(problems[0].Detail, "its last worker") {
		t.Errorf("got %+v, want the outage of portal.example/wiki", problems)
	}
	if got := stateview.OutagesOf(c.state()); len(got) != 1 || got[0].SitePath != "/wiki" {
		t.Errorf("got the outages %+v", got)
	}
	refusal := c.post("/api/v1/contexts/forget", `{"context": "portal.example/wiki"}`)
	if refusal != "" || len(c.state().Outages()) > 0 {
		t.Errorf("the outage is not forgotten: %s", refusal)
	}
}
