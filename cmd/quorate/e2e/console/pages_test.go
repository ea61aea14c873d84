//go:build check

package console

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/console"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// consolePages returns the name and path of every console page for a cluster set up by
// populateCluster. The historical views show the log index given as the argument.
func consolePages(before uint64) [][2]string {
	moment := strconv.FormatUint(before, 10)
	return [][2]string{
		{"overview", "/"},
		{"workers", "/workers"},
		{"groups", "/workers?by=context"},
		{"worker", "/workers/app-1"},
		{"applications", "/applications"},
		{"application", "/application?path=/shop"},
		{"requests", "/requests"},
		{"in-flight", "/requests?in_flight=true"},
		{"top", "/requests?top=time"},
		{"unknown-request", "/requests/01KAWT5Z3B8Q0M6N2V9XH4R7CD"},
		{"rules", "/rules"},
		{"rollouts", "/rollouts"},
		{"certificates", "/certificates"},
		{"floating-ips", "/floating-ips"},
		{"why", "/why?url=/news"},
		{"time", "/time"},
		{"past", "/workers?at=" + moment},
		{"compare", "/compare?from=" + moment},
		{"settings", "/settings"},
		{"setting", "/settings/change?key=shared.rules"},
		{"undo", "/settings/undo?index=" + moment},
		{"drain", "/act?do=drain&worker=app-1"},
		{"draining", "/act?do=drain&worker=app-2"},
		{"add", "/act?do=add"},
		{"lead", "/act?do=lead"},
		{"purge", "/act?do=purge"},
	}
}

func TestCheckConsolePages(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	at := c.FollowerIndex()
	admin := c.Replicas[at].Admin
	b := startBrowser(t)
	b.openAndAudit("first", admin, "/")

	pages := consolePages(populateCluster(c))
	for pattern := range console.New(console.Config{}).Pages() {
		path := strings.NewReplacer("GET ", "", "{$}", "", "{route}", "", "{id}", "").Replace(pattern)
		if !strings.HasPrefix(path, "/console.") && !slices.ContainsFunc(pages, func(p [2]string) bool { return strings.HasPrefix(p[1], path) }) {
			t.Errorf("nobody looks at %s", pattern)
		}
	}
	for _, p := range pages {
		b.openAndAudit(p[0], admin, p[1])
	}
	b.open(admin, "/workers")
	b.click("Drain… app-1")
	b.waitText("No other worker serves")
	b.audit("dialog")

	state, says := "degraded", "is unreachable"
	for i := range c.Replicas {
		if i != at {
			c.KillReplica(i)
			b.open(admin, "/")
			b.waitText(says)
			b.openAndAudit(state, admin, "/")
			state, says = "no-leader", "No quorum"
		}
	}
	b.openAndAudit("no-leader-drain", admin, "/act?do=drain&worker=app-1")
}

// populateCluster starts traffic and workers, and puts each worker into a different state. It
// returns an earlier log index at which all workers were available.
func populateCluster(c *e2ekit.Cluster) (before uint64) {
	c.T.Helper()
	c.StartWorker("app-1", "/shop", "/api").Load.Store(72)
	c.StartWorker("app-2", "/shop", "/api").Load.Store(85)
	c.StartWorker("app-3", "/shop", "/news").Load.Store(40)
	lost := c.StartWorker("app-4", "/news")
	traffic, _ := c.Addresses()
	loadgen.Start(c.T, loadgen.Config{Targets: traffic, Clients: 20, Rate: 100, Sessions: true, Failover: true, MayFail: true, Visit: func(user *loadgen.Client) {
		path := []string{"/shop/", "/shop/", "/api/"}[(user.ID+user.Visits)%3]
		if user.Visits%40 == 39 {
			path = "/shop/?do=status&code=500"
		}
		user.Send(loadgen.Request{Path: path})
	}}).WaitRequests(300)
	rules := filepath.Join(c.Dir, "rules.yaml")
	c.WriteFile(rules, "shared: {rules: [{path_prefix: /shop/admin, allow_clients: [10.0.0.0/8]}, {path_prefix: /shop, compress: true, response_headers: {set: {X-Frame-Options: DENY}}}]}")
	c.Must(expectOutput(c, 0, "compress", "config", "apply", rules))
	before = c.Status(0).Replica.AppliedIndex
	lost.Kill()
	c.Must(expectOutput(c, 0, "app-2 is draining", "drain", "app-2", "--no-wait", "--reason", "version 2"))
	c.Must(expectOutput(c, 0, "app-3 held", "hold", "app-3", "--reason", "new disk"))
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "app-4 to be missed", func() error { return c.CheckWorkerStatus("app-4", "unreachable") })
	return before
}
