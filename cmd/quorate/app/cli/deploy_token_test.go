package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// teamCluster is a replica that requires tokens. The balancers shop and billing have sites, and share the host
// portal.example. The balancer legacy has none. Each has the workers NAME-1 and NAME-2 in the domain blue.
type teamCluster struct {
	*servertest.Server
	ops  tokenUser // has the admin role
	shop tokenUser // shop-ci, with the deploy role for the balancer shop
	stop map[string]func()
}

// A tokenUser sends commands and requests with one token.
type tokenUser struct {
	server *servertest.Server
	token  string
	file   string
}

func newTokenUser(t *testing.T, s *servertest.Server, token string) tokenUser {
	t.Helper()
	u := tokenUser{server: s, token: token, file: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(u.file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	return u
}

func (u tokenUser) run(command string) commandResult {
	return runAgainst(u.server, command, "--token-file", u.file)
}

func (u tokenUser) roll(t *testing.T, flags string, deploy func(worker string) bool) rollResult {
	t.Helper()
	return runRoll(t, u.server, "--token-file "+u.file+" "+flags, deploy)
}

func (u tokenUser) call(t *testing.T, request, body string) servertest.Response {
	t.Helper()
	return u.server.Call(t, request, body, "Authorization: Bearer "+u.token)
}

func startTeamCluster(t *testing.T) *teamCluster {
	t.Helper()
	s := servertest.Start(t, servertest.RequireTokens(t), "admin.manager.check_nonce=false")
	c := &teamCluster{Server: s, ops: newTokenUser(t, s, servertest.AdminToken), stop: map[string]func(){}}
	s.Call(t, "POST /api/v1/settings", `shared:
  sites:
    - {hosts: [shop.example, www.shop.example], balancer: shop}
    - {hosts: [portal.example], balancer: shop}
    - {hosts: [portal.example], path: /billing, balancer: billing}
`).Want(t, http.StatusOK)
	for _, name := range []string{"shop-1", "shop-2", "billing-1", "billing-2", "legacy-1", "legacy-2"} {
		balancer, _, _ := strings.Cut(name, "-")
		c.addWorker(t, name, balancer, "blue")
	}
	c.shop = c.addToken(t, "shop-ci", "shop")
	return c
}

func (c *teamCluster) addWorker(t *testing.T, name, balancer, domain string) {
	t.Helper()
	paths := map[string]string{"shop": "/", "billing": "/billing", "legacy": "/legacy"}
	team, _, _ := strings.Cut(name, "-")
	c.stop[name] = c.AddWorker(t, servertest.Worker{Name: name, Balancer: balancer, Domain: domain, Contexts: []string{paths[team]}})
}

func (c *teamCluster) addToken(t *testing.T, name, balancer string) tokenUser {
	t.Helper()
	added := c.ops.run("tokens add "+name+" --role deploy --balancer "+balancer).want(t, 0)
	return newTokenUser(t, c.Server, strings.TrimSpace(added.stdout))
}

// operatorState returns the parts of the replicated state that a request to the admin port can change.
// It omits what the leader changes when it deletes the record of a removed worker, which can happen at any time.
func (c *teamCluster) operatorState(t *testing.T) string {
	t.Helper()
	backup, err := raftnode.ReadApplied(strings.NewReader(c.Call(t, "GET /api/v1/backup", "").Body))
	if err != nil {
		t.Fatal(err)
	}
	s := backup.State
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes()), func(n *fsm.Node) bool { return n.Removed != 0 })
	var intents [][]any
	for _, intent := range s.Intents() {
		intents = append(intents, []any{intent.Route, intent.Hold, intent.Contexts, intent.Weight})
	}
	text, err := json.Marshal([]any{s.Settings(), nodes, intents, s.AppHolds(), s.Rollouts(), s.Rolls(), s.Tokens(), s.Hosts()})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantUnchanged fails the test if the function changes the state.
func (c *teamCluster) wantUnchanged(t *testing.T, what string, attempt func()) {
	t.Helper()
	before := c.operatorState(t)
	attempt()
	if after := c.operatorState(t); after != before {
		t.Errorf("%s has changed the state from\n%s\nto\n%s", what, before, after)
	}
}

// wantRefused checks that a command of shop-ci fails without effect, and names its balancer and the texts.
func (c *teamCluster) wantRefused(t *testing.T, command string, texts ...string) {
	t.Helper()
	c.wantUnchanged(t, command, func() { c.shop.run(command).want(t, 1, "the balancer shop").want(t, 1, texts...) })
}

// A foreignChange is a valid request that concerns another balancer than shop, or the whole cluster.
type foreignChange struct {
	route  string // as in the OpenAPI description
	name   string // the value of its wildcard
	body   string
	forOps int // the status that the admin role receives
}

// foreignChanges has at least one request for each route that changes something. The admin role sends them
// in this order, so each one finds the state that it needs.
func foreignChanges(backup string) []foreignChange {
	const (
		billing       = `{"context": "portal.example/billing"}`
		rollOfBilling = `"context": "/billing", "alias": "portal.example", "run": 7`
		workers       = `"workers": [{"route": "billing-1", "host": "127.0.0.1", "port": 1, "stage": "draining"}]`
	)
	return []foreignChange{
		{"POST /api/v1/workers/{route}/drain", "billing-1", `{"keep": 1}`, 200},
		{"POST /api/v1/workers/{route}/hold", "billing-1", billing, 200},
		{"POST /api/v1/workers/{route}/release", "billing-1", `{}`, 200},
		{"POST /api/v1/workers/{route}/weight", "billing-1", `{"percent": 50}`, 200},
		{"POST /api/v1/workers/{route}/weight", "shop-1", `{"percent": 50}`, 200},

		{"POST /api/v1/contexts/drain", "", billing, 200},
		{"POST /api/v1/contexts/hold", "", billing, 200},
		{"POST /api/v1/contexts/release", "", billing, 200},
		{"POST /api/v1/contexts/drain", "", `{"context": "/", "all_names": true}`, 200},
		{"POST /api/v1/contexts/hold", "", `{"context": "/", "all_names": true}`, 200},
		{"POST /api/v1/contexts/release", "", `{"context": "/"}`, 200},
		{"POST /api/v1/contexts/hold", "", `{"context": "localhost/legacy"}`, 200},
		{"POST /api/v1/contexts/release", "", `{"context": "localhost/legacy"}`, 200},

		{"POST /api/v1/rolls/start", "", `{` + rollOfBilling + `, ` + workers + `}`, 200},
		{"POST /api/v1/rolls/update", "", `{` + rollOfBilling + `, "failure": "stopped"}`, 200},
		{"POST /api/v1/rolls/start", "", `{` + rollOfBilling + `, "balancer": "shop"}`, 200}, // the same run
		{"POST /api/v1/rolls/end", "", `{` + rollOfBilling + `}`, 200},
		{"POST /api/v1/rolls/start", "", `{"context": "/legacy", "run": 8}`, 200}, // it would block every balancer
		{"POST /api/v1/rolls/start", "", `{"context": "/legacy", "run": 9, "replaces": 8, "balancer": "shop"}`, 200},

		{"POST /api/v1/rollouts/start", "", `{"context": "portal.example/billing", "to_workers": ["billing-2"], "manual": true}`, 200},
		{"POST /api/v1/rollouts/pause", "", billing, 200},
		{"POST /api/v1/rollouts/resume", "", billing, 200},
		{"POST /api/v1/rollouts/promote", "", billing, 200},
		{"POST /api/v1/rollouts/rollback", "", billing, 200},
		{"POST /api/v1/rollouts/finish", "", billing, 200},
		{"POST /api/v1/rollouts/set-live", "", `{"context": "portal.example/billing", "all": true}`, 200},

		{"POST /api/v1/cache/purge", "", `{"url_prefix": "portal.example/billing/"}`, 200},
		{"POST /api/v1/cache/purge", "", `{"url_prefix": "portal.example/"}`, 200},
		{"POST /api/v1/cache/purge", "", `{"url_prefix": "/"}`, 200},

		{"POST /api/v1/settings", "", `shared: {no_context_status: 410}`, 200},
		{"POST /api/v1/workers", "", `{"name": "static", "url": "http://127.0.0.1:1", "contexts": ["/static"]}`, 200},
		{"DELETE /api/v1/workers/{route}", "legacy-1", `{}`, 200},
		{"DELETE /api/v1/workers/{route}", "shop-1", `{}`, 200},
		{"POST /api/v1/tokens", "", `{"name": "second", "role": "deploy", "balancer": "shop"}`, 200},
		{"POST /api/v1/tokens/revoke", "", `{"name": "second"}`, 200},
		{"POST /api/v1/upgrade/finalize", "", `{}`, 200},
		{"POST /api/v1/reload", "", `{}`, 200},
		{"POST /api/v1/restart", "", `{}`, 409},
		{"POST /api/v1/logs/reopen", "", `{}`, 200},
		{"POST /api/v1/restore", "", backup, 200},

		// A standalone replica lacks the subjects of these, which only their handlers find out.
		{"POST /api/v1/contexts/forget", "", billing, 409},
		{"POST /api/v1/hosts/forget", "", `{"hosts": ["old.example"]}`, 404},
		{"POST /api/v1/certificates/{host}/renew", "shop.example", `{}`, 404},
		{"POST /api/v1/certificates/rotate-account-key", "", `{}`, 404},
		{"POST /api/v1/floating-ips/{address}/move", "192.0.2.1", `{}`, 404},
		{"DELETE /api/v1/replicas/{replica}", "lb2", `{}`, 404},
		{"POST /api/v1/transfer", "", `{}`, 409},
		{"POST /api/v1/init", "", `{}`, 409},
	}
}

// describedRoute is an operation of the OpenAPI description.
type describedRoute struct {
	Role         string `json:"x-quorate-role"`
	AdmitsDeploy bool   `json:"x-quorate-deploy"`
	Parameters   []struct{ Name string }
}

func (r describedRoute) hasDryRun() bool {
	return slices.ContainsFunc(r.Parameters, func(p struct{ Name string }) bool { return p.Name == "dry_run" })
}

// describedRoutes returns the operations of a replica's OpenAPI description, by their method and path.
func describedRoutes(t *testing.T, s *servertest.Server) map[string]describedRoute {
	t.Helper()
	var description struct {
		Paths map[string]map[string]describedRoute
	}
	s.Call(t, "GET /api/v1/openapi.json", "").Decode(t, http.StatusOK, &description)
	routes := map[string]describedRoute{}
	for path, methods := range description.Paths {
		for method, route := range methods {
			routes[strings.ToUpper(method)+" "+path] = route
		}
	}
	return routes
}

var routeWildcard = regexp.MustCompile(`\{\w+\}`)

func TestDeployTokenIsRefusedOnEveryChangingRoute(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	changes := foreignChanges(c.Call(t, "GET /api/v1/backup", "").Body)
	routes, changing := describedRoutes(t, c.Server), 0
	for name := range routes {
		if strings.HasPrefix(name, "GET ") {
			continue
		}
		changing++
		if !slices.ContainsFunc(changes, func(x foreignChange) bool { return x.route == name }) {
			t.Errorf("decide whether the deploy role can call %s, and add a request to foreignChanges", name)
		}
	}

	refusals := 0
	for _, change := range changes {
		route, isDescribed := routes[change.route]
		if !isDescribed {
			t.Fatalf("%s is not in the OpenAPI description", change.route)
		}
		wantRefusal := http.StatusUnauthorized
		if route.AdmitsDeploy {
			wantRefusal = http.StatusForbidden
		}
		request := routeWildcard.ReplaceAllString(change.route, change.name)
		requests := []string{request}
		if route.hasDryRun() {
			requests = []string{request + "?dry_run=true", request}
		}
		for _, request := range requests {
			c.wantUnchanged(t, request, func() {
				got := c.shop.call(t, request, change.body)
				namesWayOut := strings.Contains(got.Body, "ask an operator") || strings.Contains(got.Body, "--context shop.example/")
				if got.Status != wantRefusal || !strings.Contains(got.Body, "the balancer shop") || !namesWayOut {
					t.Errorf("%s %.200s: status %d, want %d with the balancer and a way out: %s", request, change.body, got.Status, wantRefusal, got.Body)
				}
			})
			refusals++
			if got := c.ops.call(t, request, change.body); got.Status != change.forOps {
				t.Errorf("%s %.200s with the admin role: status %d, want %d: %s", request, change.body, got.Status, change.forOps, got.Body)
			}
		}
	}
	t.Logf("figure: %d requests to %d changing routes were refused", refusals, changing)
}

func TestDeployTokenReadsWhatViewCan(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	for name, route := range describedRoutes(t, c.Server) {
		path, isQuery := strings.CutPrefix(name, "GET ")
		if !isQuery || path == api.RunDoctor.Path { // its checks take long
			continue
		}
		got := c.shop.call(t, "HEAD "+routeWildcard.ReplaceAllString(path, "billing-1"), "")
		isRefused := got.Status == http.StatusUnauthorized || got.Status == http.StatusForbidden
		if wantRefused := route.Role != "view" && route.Role != "none"; isRefused != wantRefused {
			t.Errorf("%s, which requires the role %s: status %d", name, route.Role, got.Status)
		}
	}

	const button = `data-act="drain"`
	if page := c.ops.call(t, "GET /workers", ""); !strings.Contains(page.Body, button) {
		t.Errorf("the console lacks %s for the admin role", button)
	}
	if page := c.shop.call(t, "GET /workers", ""); page.Status != http.StatusOK || strings.Contains(page.Body, button) {
		t.Errorf("the console responds to the deploy role with %d:\n%s", page.Status, page.Body)
	}

	const stop = "GET " + admin.ManagerPath + "?Cmd=STOP-APP&Range=NODE&JVMRoute=shop-1"
	c.shop.call(t, "GET "+admin.ManagerPath, "").Want(t, http.StatusOK)
	c.wantUnchanged(t, stop, func() { c.shop.call(t, stop, "").Want(t, http.StatusUnauthorized) })
	c.ops.call(t, stop, "").Want(t, http.StatusOK)
	wantHolds(t, c.Server, "", "shop-1")

	// Like the view role, it must not see the addresses of clients.
	c.shop.run("drain shop-2 --no-wait").want(t, 0)
	testenv.Eventually(t, "the drain lists a client", func() bool {
		c.Get(t, "/", "Host: shop.example", "Cookie: JSESSIONID=a.shop-2")
		return strings.Contains(c.ops.call(t, "POST /api/v1/workers/shop-2/drain", "{}").Body, `"clients"`)
	})
	c.ops.run("release shop-2").want(t, 0) // the operator has taken the drain over
	c.shop.run("drain shop-2 --no-wait").want(t, 0)
	testenv.Eventually(t, "the team's drain lists a client", func() bool {
		c.Get(t, "/", "Host: shop.example", "Cookie: JSESSIONID=a.shop-2")
		return strings.Contains(c.ops.call(t, "GET /api/v1/workers/shop-2/drain", "").Body, `"clients"`)
	})
	if got := c.shop.call(t, "POST /api/v1/workers/shop-2/drain", "{}"); got.Status != http.StatusOK || strings.Contains(got.Body, `"clients"`) {
		t.Errorf("the response to a drain is %d: %s", got.Status, got.Body)
	}
}

// wantAuthor checks that the history has events of each operation, and that shop-ci has caused them all.
func (c *teamCluster) wantAuthor(t *testing.T, ops ...string) {
	t.Helper()
	for _, op := range ops {
		output := c.shop.run("events --since 1h -o json --op "+op).want(t, 0, `"op":"`+op+`"`).stdout
		for line := range strings.Lines(output) {
			var e api.Event
			if err := json.Unmarshal([]byte(line), &e); err != nil || (e.Source != "cli:shop-ci" && e.Source != "system") {
				t.Errorf("the history has %s (%v)", line, err)
			}
		}
		if !strings.Contains(output, "cli:shop-ci") {
			t.Errorf("no %s event names the token:\n%s", op, output)
		}
	}
}

func TestDeployTokenRollsItsWorkers(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	restart := func(worker string) bool {
		c.stop[worker]()
		c.addWorker(t, worker, "shop", "blue")
		return true
	}
	c.shop.roll(t, "--context shop.example/ --dry-run", nil).wantOrder(t).want(t, 0)
	c.shop.roll(t, "--context shop.example/", restart).wantOrder(t, "shop-1", "shop-2").want(t, 0)

	c.shop.roll(t, "--context shop.example/", func(worker string) bool { return worker == "shop-1" }).want(t, 1)
	c.shop.roll(t, "--context shop.example/ --resume", restart).wantOrder(t, "shop-2").want(t, 0)

	// The loop of a script, which releases a worker before it has registered again.
	c.shop.run("drain shop-1 --keep 1 --idle 0s").want(t, 0)
	c.stop["shop-1"]()
	c.shop.run("release shop-1").want(t, 0)
	c.addWorker(t, "shop-1", "shop", "blue")
	c.shop.run("release shop-1 --wait-for shop.example/").want(t, 0)

	// The maintenance of a site leaves another team's path under its host open.
	c.shop.run("hold --context portal.example/ --page-text Sorry").want(t, 0)
	c.Get(t, "/", "Host: portal.example").Want(t, http.StatusServiceUnavailable)
	c.Get(t, "/billing/", "Host: portal.example").Want(t, http.StatusOK)
	c.shop.roll(t, "--context portal.example/", restart).wantOrder(t, "shop-1", "shop-2").want(t, 0)
	c.shop.run("release --context portal.example/").want(t, 0)
	c.Get(t, "/", "Host: portal.example").Want(t, http.StatusOK)

	wantHolds(t, c.Server, "")
	c.wantAuthor(t, fsm.EventRoll, fsm.EventDrain, fsm.EventHold, fsm.EventRelease)
}

func TestDeployTokenRunsRollouts(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	wantServedBy := func(worker string) {
		t.Helper()
		if got := c.Get(t, "/", "Host: shop.example").Header.Get("X-Worker"); got != worker {
			t.Errorf("a new session has reached %q, want %s", got, worker)
		}
	}

	// A canary release, whose worker starts after the rollout.
	c.shop.run("rollout start shop.example/ --to green --steps 50,100 --manual --no-wait").want(t, 0)
	c.addWorker(t, "shop-3", "shop", "green")
	for _, action := range []string{"promote", "pause", "resume", "promote", "status", "finish"} {
		c.shop.run("rollout "+action+" shop.example/").want(t, 0)
	}
	c.shop.run("drain shop-1 shop-2 --context shop.example/ --idle 0s").want(t, 0)
	wantServedBy("shop-3")

	// A blue/green deployment to a worker that the cluster has never seen, and its rollback.
	c.shop.run("rollout start shop.example/ --to-workers shop-4 --steps 100 --manual --no-wait").want(t, 0)
	c.addWorker(t, "shop-4", "shop", "red")
	c.shop.run("rollout promote shop.example/").want(t, 0)
	wantServedBy("shop-4")
	c.shop.run("rollout rollback shop.example/ --reason prices").want(t, 0)
	c.shop.run("hold --domain red --context shop.example/").want(t, 0)
	c.shop.run("rollout finish shop.example/").want(t, 0)
	wantServedBy("shop-3")
	c.shop.run("release --domain blue --context shop.example/").want(t, 0)

	wantHolds(t, c.Server, "", "shop-4/")
	c.wantAuthor(t, fsm.EventRollout, fsm.EventDrain, fsm.EventHold, fsm.EventRelease)
}

func TestDeployTokenStaysInItsBalancer(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)

	// A command for workers of several balancers changes none, even if its own come first.
	c.wantRefused(t, "hold shop-1 billing-1", "billing-1 is in the balancer billing")
	c.wantRefused(t, "drain --domain blue --no-wait", "--balancer shop")
	c.shop.run("drain --domain blue --balancer shop --no-wait").want(t, 0)
	c.wantRefused(t, "release shop-1 billing-1")
	c.shop.run("release --domain blue --balancer shop").want(t, 0)

	c.wantRefused(t, "hold --context /", "covers all balancers", "--context shop.example/")
	c.wantRefused(t, "hold --context PORTAL.example/billing/", "belongs to the balancer billing")
	c.wantRefused(t, "rollout start shop.example/ --to-workers billing-1 --no-wait", "billing-1 is in the balancer billing")
	for flags, want := range map[string]string{
		"--context portal.example/billing":                      "is in the balancer billing",
		"--context portal.example/billing --dry-run":            "is in the balancer billing",
		"--context shop.example/ --to-balancer other":           "ask an operator to move the workers",
		"--context /legacy --to-balancer shop":                  "ask an operator to move the workers",
		"--context shop.example/ --to-balancer other --dry-run": "ask an operator to move the workers",
	} {
		c.wantUnchanged(t, flags, func() { c.shop.roll(t, flags, nil).wantOrder(t).want(t, 1, "the balancer shop", want) })
	}

	// An operator's hold of a worker or its context can be neither ended nor replaced.
	for _, target := range []string{"shop-1", "shop-1 --context /"} {
		c.ops.run("hold "+target).want(t, 0)
		for _, command := range []string{"release", "hold", "drain --no-wait"} {
			c.wantRefused(t, command+" "+target, "was set by ops", "ask an operator")
		}
		c.ops.run("release "+target).want(t, 0)
	}

	// An operator's hold on all workers can be neither ended nor replaced. That of another token of the team can.
	c.ops.run("hold --context shop.example/").want(t, 0)
	for _, command := range []string{"release", "hold", "drain --no-wait"} {
		c.wantRefused(t, command+" --context www.shop.example/", "was set by ops", "ask an operator")
	}
	c.ops.run("release --context shop.example/").want(t, 0)
	stored := c.ops.run("tokens add on-call --role drain").want(t, 0)
	onCall := newTokenUser(t, c.Server, strings.TrimSpace(stored.stdout))
	onCall.run("hold --context shop.example/").want(t, 0)
	c.wantRefused(t, "release --context shop.example/", "was set by on-call")
	onCall.run("release --context shop.example/").want(t, 0)
	c.addToken(t, "shop-night", "shop").run("hold --context shop.example/").want(t, 0)
	c.shop.run("release --context shop.example/").want(t, 0)

	// Without a site, nothing ties an unknown name to a balancer.
	legacy := c.addToken(t, "legacy-ci", "legacy")
	legacy.run("rollout start /legacy --to-workers unknown --no-wait").want(t, 1, "the balancer legacy", "unknown is not registered")
	legacy.run("hold --context localhost/legacy").want(t, 1, "the balancer legacy", "declare a site")
	// Without --manual, the leader would start the first step during one of the comparisons below.
	legacy.run("rollout start /legacy --to-workers legacy-2 --manual --no-wait").want(t, 0)

	// A roll cannot take on another balancer's worker, or one that is unknown.
	const key = `"context": "/", "alias": "portal.example", "run": 7`
	c.shop.call(t, "POST /api/v1/rolls/start", `{`+key+`, "balancer": "shop"}`).Want(t, http.StatusOK)
	for _, name := range []string{"billing-1", "unknown"} {
		update := fmt.Sprintf(`{%s, "workers": [{"route": %q, "host": "127.0.0.1", "port": 1, "stage": "pending"}]}`, key, name)
		c.wantUnchanged(t, update, func() { c.shop.call(t, "POST /api/v1/rolls/update", update).Want(t, http.StatusForbidden) })
	}
	c.shop.call(t, "POST /api/v1/rolls/end", `{`+key+`}`).Want(t, http.StatusOK)

	// A worker that returns in another balancer is no longer the token's, but the roll can still end.
	c.shop.roll(t, "--context shop.example/", func(worker string) bool {
		c.stop[worker]()
		c.addWorker(t, worker, "legacy", "blue")
		return false
	}).wantOrder(t, "shop-1").want(t, 1)
	c.wantRefused(t, "release shop-1", "shop-1 is in the balancer legacy")
	c.shop.run("workers roll --context shop.example/ --abandon").want(t, 0)
	wantHolds(t, c.Server, "", "shop-1")
}

func TestDeployTokenNeedsOneValidBalancer(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	for flags, want := range map[string]string{
		"--role deploy":                  "--role deploy requires --balancer",
		"--role drain --balancer shop":   "--balancer requires --role deploy",
		"--role deploy --balancer a,b":   "must be one word",
		"--role pipeline --balancer one": "must be view, deploy, drain or admin",
	} {
		c.ops.run("tokens add ci "+flags).want(t, 2, want)
		var stdout, stderr strings.Builder
		code := run(strings.Fields("tokens generate ci "+flags), strings.NewReader(""), &stdout, &stderr)
		if code != 2 || !strings.Contains(stderr.String(), want) {
			t.Errorf("tokens generate %s: exit code %d: %s", flags, code, &stderr)
		}
	}
	for _, fields := range []string{`"role": "deploy"`, `"role": "admin", "balancer": "shop"`, `"role": "deploy", "balancer": "a b"`} {
		c.ops.call(t, "POST /api/v1/tokens", `{"name": "ci", `+fields+`}`).Want(t, http.StatusBadRequest)
	}

	c.ops.run("tokens add typo --role deploy --balancer shpo").want(t, 0, "no worker or site has the balancer shpo")
	c.stop["billing-1"]()
	for _, balancer := range []string{"Billing", "legacy"} {
		if added := c.ops.run("tokens add "+balancer+"-ci --role deploy --balancer "+balancer).want(t, 0); added.stderr != "" {
			t.Errorf("for the balancer %s: %s", balancer, added.stderr)
		}
	}
	c.ops.run("tokens list").want(t, 0, "deploy (shop)", "deploy (billing)")
	c.ops.run("events --since 1h").want(t, 0, "shop-ci added with the deploy role for the balancer shop")
}
