//go:build check

package e2e

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/console"
)

// consolePages returns the name and path of every page of a cluster set up by populateCluster.
// before is a log index for the historical views.
func consolePages(before uint64) [][2]string {
	moment := strconv.FormatUint(before, 10)
	return [][2]string{
		{"overview", "/"},
		{"workers", "/workers"},
		{"groups", "/workers?by=context"},
		{"worker", "/workers/app-1"},
		{"applications", "/applications"},
		{"why", "/why?url=/news"},
		{"time", "/time"},
		{"past", "/workers?at=" + moment},
		{"compare", "/compare?from=" + moment},
		{"settings", "/settings"},
		{"setting", "/settings/change?key=shared.rules"},
		{"drain", "/act?do=drain&worker=app-1"},
		{"draining", "/act?do=drain&worker=app-2"},
		{"add", "/act?do=add"},
		{"lead", "/act?do=lead"},
	}
}

func TestCheckConsolePages(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	at := c.follower()
	admin := c.Replicas[at].Admin
	b := startBrowser(t)
	b.look("first", admin, "/")

	pages := consolePages(c.inhabit())
	for pattern := range console.New(console.Config{}).Pages() {
		path := strings.NewReplacer("GET ", "", "{$}", "", "{route}", "").Replace(pattern)
		if !strings.HasPrefix(path, "/console.") && !slices.ContainsFunc(pages, func(p [2]string) bool { return strings.HasPrefix(p[1], path) }) {
			t.Errorf("nobody looks at %s", pattern)
		}
	}
	for _, p := range pages {
		b.look(p[0], admin, p[1])
	}
	b.open(admin, "/workers")
	b.click("Drain… app-1")
	b.sees("No other worker serves")
	b.judge("dialog")

	state, says := "degraded", "is unreachable"
	for i := range c.Replicas {
		if i != at {
			c.kill(i)
			b.open(admin, "/")
			b.sees(says)
			b.look(state, admin, "/")
			state, says = "no-leader", "No quorum"
		}
	}
	b.look("no-leader-drain", admin, "/act?do=drain&worker=app-1")
}

// populateCluster starts traffic and workers, and puts each worker into a different state. It
// returns an earlier log index at which all workers were available.
func (c *cluster) inhabit() (before uint64) {
	c.t.Helper()
	c.worker("app-1", "/shop", "/api").Load.Store(72)
	c.worker("app-2", "/shop", "/api").Load.Store(85)
	c.worker("app-3", "/shop", "/news").Load.Store(40)
	lost := c.worker("app-4", "/news")
	traffic, _ := c.addresses()
	waitRequests(c.t, startUsers(c.t, usersConfig{Targets: traffic, Rate: 100, Session: true, Move: true, Retry: true, Paths: func(user, n int) string {
		if n%40 == 39 {
			return "/shop/?do=status&code=500"
		}
		return []string{"/shop/", "/shop/", "/api/"}[(user+n)%3]
	}}), 300)
	before = c.status(0).Replica.AppliedIndex
	lost.Kill()
	c.must(c.obeys(0, "app-2 is draining", "drain", "app-2", "--no-wait", "--reason", "version 2"))
	c.must(c.obeys(0, "app-3 held", "hold", "app-3", "--reason", "new disk"))
	waitFor(c.t, patience, "app-4 to be missed", func() error { return c.allSay("app-4", "unreachable") })
	return before
}
