package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

// wantPage checks for each host whether its requests for / get the maintenance page "Back soon".
func wantPage(t *testing.T, s *servertest.Server, hosts map[string]bool) {
	t.Helper()
	for host, want := range hosts {
		if got := s.Get(t, "/", "Host: "+host); (got.Body == "Back soon") != want {
			t.Errorf("%s: got %d %q; the maintenance page is expected: %t", host, got.Status, got.Body, want)
		}
	}
}

func holdShop(t *testing.T, s *servertest.Server, texts ...string) {
	t.Helper()
	runAgainst(s, "hold --context shop.example/", "--page-text=Back soon").want(t, 0, texts...)
}

func TestMaintenanceCoversAllNamesOfOneSite(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	stop := s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Alias: "shop.example,www.shop.example,*.shop.example,localhost"})
	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Alias: "blog.shop.example,localhost"})
	runAgainst(s, "hold --context /").want(t, 1, "specify one: blog.shop.example/, shop.example/", "--all-names")
	runAgainst(s, "hold w1 --context shop.example/ --all-names").want(t, 2)
	runAgainst(s, "hold --context shop.example/ --dry-run").want(t, 0, "www.shop.example")

	holdShop(t, s, "It also covers *.shop.example, www.shop.example.")
	held := map[string]bool{"shop.example": true, "WWW.shop.example:80": true, "m.shop.example": true, "blog.shop.example": false, "192.0.2.1": false}
	wantPage(t, s, held)
	runAgainst(s, "status").want(t, 0, "shop.example/ on all workers (also *.shop.example, www.shop.example)")
	runAgainst(s, "events").want(t, 0, "also for *.shop.example, www.shop.example")
	runAgainst(s, "why http://www.shop.example/").want(t, 0, "/ on shop.example and its other host names is held")
	runAgainst(s, "release w1 --wait").want(t, 0, "w1 is released and ready", "shop.example/ on all workers is still held")

	stop()
	runAgainst(s, "hold --context www.shop.example/ --all-names").want(t, 0, "shop.example/ on all workers held")
	wantPage(t, s, held)
	runAgainst(s, "hold --context blog.shop.example/").want(t, 0)
	runAgainst(s, "release --context /").want(t, 1, "specify one")
	runAgainst(s, "release --context www.shop.example/ --all-names").want(t, 0, "released", "Still held or draining: blog.shop.example/")
	wantPage(t, s, map[string]bool{"shop.example": false, "www.shop.example": false})

	runAgainst(s, "release --context /").want(t, 0, "released")
	clitest.WantText(t, s.Status(t).Workers.Holds, "[]")
}

func TestMaintenanceCoversAWorkerForAllHostsUnlessItIsShared(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	standby := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer standby.Close()
	runAgainst(s, "workers add standby --context / --alias * --url "+standby.URL).want(t, 0)
	holdShop(t, s)
	wantPage(t, s, map[string]bool{"shop.example": true, "other.example": false})

	stop := s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Alias: "shop.example"})
	holdShop(t, s)
	wantPage(t, s, map[string]bool{"shop.example": true, "192.0.2.1": true})
	stop()
	wantPage(t, s, map[string]bool{"shop.example": true, "192.0.2.1": true})

	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Alias: "blog.example"})
	wantPage(t, s, map[string]bool{"blog.example": false})
	holdShop(t, s)
	wantPage(t, s, map[string]bool{"shop.example": true, "blog.example": false, "192.0.2.1": false})
}

func TestMaintenanceSparesTheNamesOfOtherSites(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		shared string
		other  string // the aliases of another worker
		covers bool
	}{
		"one site":           {shared: "use_alias: false", covers: true},
		"part of the site":   {shared: "use_alias: false", other: "b.example", covers: true},
		"another site":       {shared: "use_alias: false", other: "b.example,c.example"},
		"a listed tenant":    {shared: "use_alias: false, applications: [{context: /, hosts: [shop.example]}]"},
		"a rule for staging": {shared: "rules: [{hosts: [shop.example], action: route, balancer: staging}]"},
		"a declared site":    {shared: "sites: [{hosts: [b.example], balancer: b}]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := servertest.Start(t)
			s.Call(t, "POST /api/v1/settings?force=true", "shared: {"+c.shared+"}").Want(t, http.StatusOK)
			s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Alias: "shop.example,b.example"})
			if c.other != "" {
				s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Alias: c.other})
			}
			holdShop(t, s, map[bool]string{true: "It also covers b.example.", false: "The workers still serve b.example"}[c.covers])
			wantPage(t, s, map[string]bool{"shop.example": true, "b.example": c.covers, "192.0.2.1": c.covers})
		})
	}
}

func TestMaintenanceOfTheDefaultSiteSparesNamedOnes(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/"}, Alias: "default-host,localhost"})
	s.AddWorker(t, servertest.Worker{Name: "w2", Contexts: []string{"/"}, Alias: "blog.example,localhost"})
	runAgainst(s, "hold --context /").want(t, 1, "specify one: blog.example/, localhost/")
	runAgainst(s, "hold --context localhost/", "--page-text=Back soon").want(t, 0)
	wantPage(t, s, map[string]bool{"intranet.example": true, "blog.example": false})
	runAgainst(s, "release --context locahlost/").want(t, 1, "quorate status")

	runAgainst(s, "hold --context / --all-names", "--page-text=Back soon").want(t, 0)
	wantPage(t, s, map[string]bool{"intranet.example": true, "blog.example": true})
}

func TestOnlyADeclaredApplicationCanBeHeldBeforeItRegisters(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	runAgainst(s, "hold --context /shop").want(t, 1, "no application is deployed", "shared.applications")
	s.Call(t, "POST /api/v1/settings", "shared: {applications: [{context: /shop}]}").Want(t, http.StatusOK)
	runAgainst(s, "hold --context /shop/").want(t, 0, "/shop on all workers held")

	s.Call(t, "POST /api/v1/settings", "shared: {applications: []}").Want(t, http.StatusOK)
	runAgainst(s, "release --context /shop").want(t, 0, "released")
}
