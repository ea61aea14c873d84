//go:build check

package upgrades

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

type setUpWorker struct{ name, balancer, alias, contexts string }

// A changingSetUp works with 0.8.0, and needs an upgrade step to give its clients the same result after the finalization.
type changingSetUp struct {
	workers        []setUpWorker
	before, remedy string   // shared settings; $WEB is an empty directory
	urls           []string // what a client requests in turn
	servedBy       string   // the workers that must serve the requests
	header         string   // a header that the responses must have, or ""
	change         string   // a part of what `upgrade finalize` prints
	isOnlyListed   bool     // no request changes, so the command is not refused
}

const (
	apiSite   = "sites: [{hosts: [api.example], balancer: api}], "
	toAPI     = "hosts: [shop.example], path_prefix: /api, action: route, balancer: api"
	ofAPI     = "when: [{field: registered_balancer, equals: api}]"
	joinBeta  = "{when: [{query: beta, equals: '1'}], action: route, balancer: beta}"
	hsts      = "response_headers: {set: {Strict-Transport-Security: max-age=60}}"
	adminRule = "{hosts: [shop.example], path_prefix: /admin, allow_clients: [10.0.0.0/8]}"
)

var changingSetUps = map[string]changingSetUp{
	"a name that the site lacks": {
		workers: []setUpWorker{{"a", "", "shop.example", "/shop"}, {"b", "", "shop.example", "/shop"}},
		urls:    []string{"www.shop.example/shop/", "localhost/shop/", "203.0.113.10/shop/"}, servedBy: "a b",
		change: "serves only the names that it lists (shop.example)", remedy: "use_alias: false",
	},
	"aliases are the machines' names": {
		workers: []setUpWorker{{"web01", "", "web01.corp.example", "/shop"}, {"web02", "", "web02.corp.example", "/shop"}},
		urls:    []string{"shop.example/shop/"}, servedBy: "web01 web02",
		change: "serves only the names that it lists (web0", remedy: "use_alias: false",
	},
	"one worker lists its machine's name": {
		workers: []setUpWorker{{"a", "", "", "/shop"}, {"b", "", "node7", "/shop"}},
		urls:    []string{"shop.example/shop/"}, servedBy: "a b",
		change: "b serves only the names that it lists (node7)", remedy: "use_alias: false",
	},
	"a rule publishes a restricted balancer": {
		workers: []setUpWorker{{"a", "api", "", "/api"}},
		before:  apiSite + "rules: [{" + toAPI + "}, {" + ofAPI + ", allow_clients: [10.0.0.0/8]}]",
		urls:    []string{"shop.example/api/"}, servedBy: "a",
		change: "shared.rules[1] will also apply",
		remedy: apiSite + "rules: [{" + toAPI + ", allow_clients: [all]}, {" + ofAPI + ", allow_clients: [10.0.0.0/8]}]",
	},
	"a rule publishes a balancer that rejects a path": {
		workers: []setUpWorker{{"a", "api", "", "/api"}},
		before:  apiSite + "rules: [{" + toAPI + "}, {" + ofAPI + ", path_prefix: /api/actuator, action: reject}]",
		urls:    []string{"shop.example/api/actuator/"}, servedBy: "a",
		change: "limit the rejection by hosts",
		remedy: apiSite + "rules: [{" + toAPI + "}, {hosts: [api.example], path_prefix: /api/actuator, action: reject}]",
	},
	"a rule names one of a balancer's hosts": {
		workers: []setUpWorker{{"a", "shop", "", "/shop"}},
		before:  "rules: [{hosts: [shop.example], action: route, balancer: shop}]",
		urls:    []string{"www.shop.example/shop/"}, servedBy: "a",
		change: "the balancer shop gets only the requests of shared.rules[0]",
		remedy: "rules: [{hosts: [shop.example, www.shop.example], action: route, balancer: shop}]",
	},
	"a rule names one of a balancer's applications": {
		workers: []setUpWorker{{"a", "production", "", "/shop /crm"}},
		before:  "rules: [{path_prefix: /shop, action: route, balancer: production}]",
		urls:    []string{"shop.example/crm/"}, servedBy: "a",
		change: "the balancer production gets only the requests of shared.rules[0]",
		remedy: "rules: [{action: route, balancer: production}]",
	},
	"a link starts a beta session": {
		workers: []setUpWorker{{"a", "", "", "/shop"}, {"b", "beta", "", "/shop"}},
		before:  "rules: [" + joinBeta + "]",
		urls:    []string{"shop.example/shop/?beta=1", "shop.example/shop/"}, servedBy: "b",
		change: "the balancer beta gets only the requests of shared.rules[0]",
		remedy: "rules: [" + joinBeta + ", {when: [{cookie: JSESSIONID, regex: '[.]b$'}], action: route, balancer: beta}]",
	},
	"the last route has a response header": {
		workers: []setUpWorker{{"a", "", "", "/"}, {"b", "api", "", "/api"}},
		before:  "rules: [{" + toAPI + "}, {action: route, " + hsts + "}]",
		urls:    []string{"shop.example/api/"}, servedBy: "b", header: "Strict-Transport-Security",
		change: "shared.rules[1] will no longer apply response_headers",
		remedy: "rules: [{" + toAPI + "}, {action: route}, {" + hsts + "}]",
	},
	"files with a fallback have a response header": {
		workers: []setUpWorker{{"a", "", "", "/"}},
		before:  "rules: [{action: files, root: $WEB, fallback: workers, " + hsts + "}]",
		urls:    []string{"shop.example/api/"}, servedBy: "a", header: "Strict-Transport-Security",
		change: "shared.rules[0] will no longer apply response_headers",
		remedy: "rules: [{action: files, root: $WEB, fallback: workers}, {" + hsts + "}]",
	},
	"an allowlist of one name, beside open ones": {
		workers: []setUpWorker{{"a", "", "", "/"}},
		before:  "rules: [" + adminRule + "]",
		urls:    []string{"203.0.113.10/admin/"}, servedBy: "a",
		change: "shared.rules[0].allow_clients restricts /admin", isOnlyListed: true,
		remedy: "rules: [" + adminRule + ", {hosts: ['*'], path_prefix: /admin, allow_clients: [all]}]",
	},
}

func (w setUpWorker) start(t *testing.T, c *e2ekit.Cluster) {
	_, mcmp := c.Addresses()
	registration := func(cfg *client.Config) {
		cfg.Node.Balancer = cmp.Or(w.balancer, cfg.Node.Balancer)
		cfg.Hosts[0].Aliases = strings.Fields(w.alias)
	}
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: w.name, Contexts: strings.Fields(w.contexts), Balancers: mcmp, Registration: registration}).Register()
	c.AwaitWorkersUp(w.name)
}

// visit requests the URLs in a new session.
func (s changingSetUp) visit(c *loadgen.Client) {
	check := func(r loadgen.Record) error {
		if !strings.Contains(s.servedBy, r.Worker) || r.Moved {
			return fmt.Errorf("served by %s", r.Worker)
		}
		if s.header != "" && r.Header.Get(s.header) == "" {
			return fmt.Errorf("%s is missing", s.header)
		}
		return nil
	}
	c.EndSession()
	for _, url := range s.urls {
		host, path, _ := strings.Cut(url, "/")
		c.Send(loadgen.Request{Host: host, Path: "/" + path, Check: check})
	}
}

// A rolling upgrade from 0.8.0 changes no response. The finalization names what it would change, and after the
// remedy it changes no response either.
func TestCheckFinalizationNamesEachChangeOfTheRouting(t *testing.T) {
	t.Parallel()
	old := e2ekit.BuildCommit(t, e2ekit.Schema9Release)
	for name, s := range changingSetUps {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			web := t.TempDir()
			c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"traffic.allowed_directories=" + web}})
			apply := func(settings string) {
				e2ekit.AwaitCLI(t, c, "config apply --prune "+c.WriteShared("%s", strings.ReplaceAll(settings, "$WEB", web)), 0)
			}
			for _, r := range c.Replicas {
				r.Command = func(cmd *exec.Cmd) { cmd.Path = old }
			}
			c.StartAll()
			if s.before != "" {
				apply(s.before)
			}
			for _, w := range s.workers {
				w.start(t, c)
			}
			targets, _ := c.Addresses()
			load := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 9, Rate: 100, Failover: true, Sessions: true, Visit: s.visit})
			awaitAllWorkers := func() {
				load.WaitRequests(100)
				for _, worker := range strings.Fields(s.servedBy) {
					load.WaitUsed(worker)
				}
			}
			for i := range c.Replicas {
				awaitAllWorkers()
				c.UpgradeReplica(i)
			}
			awaitAllWorkers()
			if s.isOnlyListed {
				e2ekit.AwaitCLI(t, c, "upgrade finalize --dry-run", 0, s.change)
			} else {
				e2ekit.AwaitCLI(t, c, "upgrade finalize --dry-run", 1, s.change, "requests)")
				c.WantOutput("upgrade finalize", 1, s.change)
			}

			apply(s.remedy)
			e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput)
			c.CheckSameState()
			awaitAllWorkers()
			t.Logf("figure: %s: %s", name, load.Stop())
		})
	}
}
