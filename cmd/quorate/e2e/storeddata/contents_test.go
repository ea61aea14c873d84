//go:build e2e

package storeddata

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A content is one thing that the fixtures contain.
type content struct {
	name   string
	since  uint16 // the first schema version whose fixtures have it
	create func(*recorder)
	isIn   func(*fsm.State) bool

	followsSnapshot bool // it is created after the snapshot, so only the log has it
	isNotRestored   bool // a restore skips it on purpose
}

// contents lists the contents in the order of their creation. Existing fixtures are never recorded
// again, so a new row needs the schema version of the next release.
var contents = []content{
	{
		name: "shared settings and rules", since: 1,
		create: func(r *recorder) {
			r.apply("no_context_status: 410, rules: [{path_prefix: /old, action: redirect, status: 301, to: /shop}]")
		},
		isIn: func(s *fsm.State) bool {
			rules := s.Settings().Rules
			return s.Settings().NoContextStatus == 410 && len(rules) == 1 && rules[0].To == "/shop"
		},
	},
	{
		name: "registered workers", since: 1,
		create: func(r *recorder) {
			r.register("blue-1", "blue", "localhost", "/shop", "/search")
			r.register("green-1", "green", "localhost", "/shop", "/search")
			r.register("wiki-1", "", "wiki.example", "/wiki", "/docs")
			r.register("wiki-2", "", "wiki.example", "/wiki", "/docs")
		},
		isIn: func(s *fsm.State) bool {
			hasShop := contextOf(s, "blue-1", "/shop").Status == fsm.Enabled && contextOf(s, "green-1", "/shop").Status == fsm.Enabled
			return hasShop && nodeOf(s, "green-1").Config.Domain == "green" && nodeOf(s, "wiki-2").Context("wiki.example", "/wiki") != nil
		},
	},
	{
		name: "a held worker", since: 1,
		create: func(r *recorder) { r.run("hold wiki-2 --reason disk") },
		isIn: func(s *fsm.State) bool {
			h := nodeOf(s, "wiki-2").Hold
			return h.Mode == fsm.HoldAll && h.Reason == "disk"
		},
	},
	{
		name: "the hold of a worker that has left", since: 1,
		create: func(r *recorder) {
			r.register("spare-1", "", "localhost", "/search")
			r.run("hold spare-1 --reason repair")
			r.send("REMOVE-APP", "/*", "JVMRoute=spare-1")
		},
		isIn: func(s *fsm.State) bool {
			return nodeOf(s, "spare-1").Route == "" && s.EffectiveIntent("spare-1").Hold.Reason == "repair"
		},
	},
	{
		name: "a static worker", since: 3,
		create: func(r *recorder) {
			r.run("workers add api-1 --context /api --load 40 --url http://" + r.startServer().Listener.Addr().String())
		},
		isIn: func(s *fsm.State) bool {
			n := nodeOf(s, "api-1")
			return n.Config.Fixed && n.Load == 40 && contextOf(s, "api-1", "/api").Status == fsm.Enabled
		},
	},
	{
		name: "a maintenance page", since: 3,
		create: func(r *recorder) { r.run("hold --context /docs --page " + r.writeFile("page.html", "Back soon")) },
		isIn: func(s *fsm.State) bool {
			return slices.ContainsFunc(s.AppHolds(), func(h fsm.AppHold) bool { return h.Path == "/docs" && h.Page == "Back soon" })
		},
	},
	{
		name: "a weight", since: 4,
		create: func(r *recorder) { r.run("workers weight wiki-1 30%") },
		isIn:   func(s *fsm.State) bool { return s.WeightOf("wiki-1") == 30 },
	},
	{
		name: "the settings of an application", since: 4,
		create: func(r *recorder) { r.apply("applications: [{context: /wiki, slow_start: 30s}]") },
		isIn:   func(s *fsm.State) bool { return s.Application("/wiki", nil, "").SlowStart == 30_000 },
	},
	{
		name: "an outage", since: 4,
		create: func(r *recorder) {
			r.register("pay-1", "", "localhost", "/pay").Close()
			r.awaitState("the outage", func(s *fsm.State) bool { return len(s.OutagesAt("/pay")) > 0 })
		},
		isIn: func(s *fsm.State) bool { return len(s.OutagesAt("/pay")) == 1 },
	},
	{
		name: "a version that has lost a rollout", since: 5,
		create: func(r *recorder) {
			r.run("rollout start /shop --to green --steps 100 --manual --no-wait")
			r.run("rollout promote /shop")
			r.run("rollout finish /shop")
		},
		isIn: func(s *fsm.State) bool {
			blue, green := contextOf(s, "blue-1", "/shop"), contextOf(s, "green-1", "/shop")
			isOut := blue.Hold.IsByRollout() || blue.NotLive == fsm.HoldDrain // before and after the finalization
			return isOut && max(green.Hold.Mode, green.NotLive) == fsm.HoldNone
		},
	},
	{
		name: "an unfinished rollout", since: 5,
		create: func(r *recorder) {
			r.run("rollout start /search --to green --steps 25,100 --manual --no-wait")
			r.run("rollout promote /search")
			r.run("rollout pause /search")
		},
		isIn: func(s *fsm.State) bool {
			r := s.Rollout("/search")
			return r != nil && r.Domain == "green" && r.Step == 1
		},
	},
	{
		name: "a token", since: 5, isNotRestored: true,
		create: func(r *recorder) { r.run("tokens add alice --role view") },
		isIn:   func(s *fsm.State) bool { return len(s.Tokens()) == 1 && s.Tokens()[0].Name == "alice" },
	},
	{
		name: "the host name of a running site", since: 1,
		create: func(*recorder) {}, // wiki-1 has registered it
		isIn:   func(s *fsm.State) bool { return s.Schema() < 6 || s.HasHost("wiki.example") },
	},
	{
		name: "the host name of a stopped site", since: 6,
		create: func(r *recorder) {
			r.register("blog-1", "", "blog.example", "/blog")
			r.send("REMOVE-APP", "/*", "JVMRoute=blog-1")
		},
		isIn: func(s *fsm.State) bool { return s.HasHost("blog.example") },
	},
	{
		name: "zones", since: 6,
		create: func(r *recorder) { r.apply("zones: [{name: dc1, networks: [127.0.0.0/8]}]") },
		isIn:   func(s *fsm.State) bool { return len(s.Settings().Zones) == 1 && s.Settings().Zones[0].Name == "dc1" },
	},
	{
		name: "a declared site", since: 8,
		create: func(r *recorder) {
			r.apply("sites: [{hosts: [portal.example], balancer: portal}]")
			r.run("workers add portal-1 --balancer portal --url http://" + r.startServer().Listener.Addr().String())
		},
		isIn: func(s *fsm.State) bool { return nodeOf(s, "portal-1").Context("portal.example", "/") != nil },
	},
	{
		name: "the domain of an affinity cookie", since: 9,
		create: func(r *recorder) {
			r.apply("applications: [{context: /wiki, slow_start: 30s, affinity_cookie: ROUTE, affinity_cookie_domain: wiki.example}]")
		},
		isIn: func(s *fsm.State) bool { return s.Application("/wiki", nil, "").CookieDomain == "wiki.example" },
	},
	{
		name: "a live version", since: 10,
		create: func(*recorder) {}, // the rollout of /shop has named it
		isIn:   func(s *fsm.State) bool { return len(s.LiveVersionsAt("/shop")) == 1 },
	},
	{
		name: "a TCP worker", since: 10,
		create: func(r *recorder) {
			r.run("workers add db-1 --balancer db --url tcp://" + r.startServer().Listener.Addr().String())
		},
		isIn: func(s *fsm.State) bool { return nodeOf(s, "db-1").Config.IsTCP() },
	},
	{
		name: "the idle time of a drain", since: 10,
		create: func(r *recorder) { r.run("drain blue-1 --context /shop --idle 7m --no-wait") },
		isIn:   func(s *fsm.State) bool { return contextOf(s, "blue-1", "/shop").Hold.Idle == 7*60_000 },
	},
	{
		name: "plain round-robin", since: 10,
		create: func(r *recorder) {
			r.apply("applications: [{context: /wiki, slow_start: 30s, affinity_cookie: ROUTE, affinity_cookie_domain: wiki.example, balancing: round_robin}]")
		},
		isIn: func(s *fsm.State) bool { return s.Application("/wiki", nil, "").IgnoresLag },
	},
	{
		name: "a drained context", since: 1, followsSnapshot: true,
		create: func(r *recorder) { r.run("drain wiki-2 --context /wiki --no-wait") },
		isIn:   func(s *fsm.State) bool { return contextOf(s, "wiki-2", "/wiki").Hold.Mode == fsm.HoldDrain },
	},
	{
		name: "a stopped context and a load factor", since: 1, followsSnapshot: true,
		create: func(r *recorder) {
			r.send("STOP-APP", "/", "JVMRoute=wiki-2&Alias=wiki.example&Context=/docs")
			r.send("STATUS", "/", "JVMRoute=wiki-1&Load=100")
		},
		isIn: func(s *fsm.State) bool {
			return contextOf(s, "wiki-2", "/docs").Status == fsm.Stopped && nodeOf(s, "wiki-1").Load == 100
		},
	},
}

// contentsOf returns the contents of a release's fixtures.
func contentsOf(r release) []content {
	return slices.DeleteFunc(slices.Clone(contents), func(c content) bool { return c.since > r.schema })
}

// checkContents returns an error that names the contents that s lacks, if any.
func checkContents(s *fsm.State, want []content) error {
	var missing []string
	for _, c := range want {
		if !c.isIn(s) {
			missing = append(missing, c.name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the state lacks %s", strings.Join(missing, "; "))
	}
	return nil
}

// nodeOf returns a registered worker, or the zero value.
func nodeOf(s *fsm.State, route fsm.JVMRoute) *fsm.Node {
	if n := s.Node(route); n != nil && n.Removed == 0 {
		return n
	}
	return new(fsm.Node)
}

// contextOf returns a context of a registered worker, or the zero value.
func contextOf(s *fsm.State, route fsm.JVMRoute, path fsm.Path) *fsm.Context {
	if c := nodeOf(s, route).Context("", path); c != nil {
		return c
	}
	return new(fsm.Context)
}

func TestEmptyStateHasNoContent(t *testing.T) {
	empty, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	for _, c := range contents {
		if c.isIn(empty) {
			t.Errorf("the check of %s cannot fail", c.name)
		}
	}
}
