//go:build check

package console

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// During a partial outage, the first screen of the overview names the failing applications and the
// reasons. After a replica fails, the charts mark their data as partial.
func TestCheckConsoleShowsOutage(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"cluster.raft_multiplier=5"}})
	c.StartAll()
	admin := c.Replicas[c.LeaderIndex()].Admin
	b := startBrowser(t)
	b.openAndAudit("empty", admin, "/")

	c.StartWorker("app-1", "/shop", "/search")
	c.StartWorker("app-2", "/shop", "/search")
	c.StartWorker("app-3", "/shop", "/api")
	lost := c.StartWorker("app-4", "/shop", "/news")
	var failing atomic.Bool
	traffic, _ := c.Addresses()
	loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 60, Failover: true, MayFail: true, Visit: func(user *loadgen.Client) {
		path := []string{"/shop/", "/shop/", "/search/", "/api/", "/news/"}[(user.ID+user.Visits)%5]
		if path == "/api/" && failing.Load() {
			path += "?do=status&code=500"
		}
		user.Send(loadgen.Request{Path: path})
	}})
	b.waitText("Clients are being served", "All applications are healthy", "Peak:")
	b.audit("healthy")

	failing.Store(true)
	lost.Kill()
	b.waitText("Some clients are not being served", "/news is down. /api is failing. /shop is degraded.")
	b.waitRow("/news", "Down", "app-4 is unreachable")
	b.waitRow("/api", "Failing", "of the application's requests fail, most recently on app-3")
	if !mustEvalJS[bool](b, "() => document.getElementById('grid').getBoundingClientRect().bottom < innerHeight") {
		t.Error("the health grid is not on the first screen")
	}
	b.audit("outage")

	// A failed request and its explanation are two clicks away.
	clickFirst := func(selector string) {
		mustEvalJS[bool](b, "s => { document.querySelector(s).click(); return true }", selector)
	}
	// The status can report the application a few seconds before the traffic figures have its errors.
	const errorsLink = `#grid [data-key="/api"] a.errors`
	e2ekit.WaitFor(t, e2ekit.Timeout, "the link to the failed requests", func() error {
		if !mustEvalJS[bool](b, "s => document.querySelector(s) !== null", errorsLink) {
			return errors.New("no link")
		}
		return nil
	})
	clickFirst(errorsLink)
	b.waitRow("GET /api/", "500", "app-3")
	b.audit("outage-requests")
	clickFirst("#requests tbody th a")
	b.waitText("500 from app-3", "the worker's own response", "Routing", "app-4 became unreachable")
	b.audit("outage-request")
	id := mustEvalJS[string](b, "() => location.pathname.split('/').pop()")
	b.open(admin, "/why?url="+id)
	b.waitText("500 from app-3")
	b.open(admin, "/application?path=/api")
	b.waitText("Errors per second", "Peak:")
	b.audit("outage-application")

	// Hostile text is shown as text, and truncated.
	conn, err := net.Dial("tcp", traffic[0])
	c.Must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "GET /x<img/src=x/onerror=alert(1)>;jsessionid=PLANTED/%s?PLANTED HTTP/1.1\r\nHost: <b>%[1]s\r\n\r\n", strings.Repeat("y", 8000))
	_, err = conn.Read(make([]byte, 1))
	c.Must(err)
	b.open(admin, "/requests?status=4xx")
	b.waitText("GET /x<img/src=x/onerror=alert(1)>/yyy", "y…")
	b.audit("hostile-requests")
	clickFirst("#requests tbody th a")
	b.waitText("from quorate", "/x<img")
	b.audit("hostile-request")
	if mustEvalJS[bool](b, "() => !!document.querySelector('main img') || /PLANTED|y{256}/.test(document.documentElement.outerHTML)") {
		t.Error("the page has markup, a secret or all of the text")
	}
	b.open(admin, "/")

	c.KillReplica(c.FollowerIndex())
	b.waitText("the shaded intervals lack the traffic of", "the last minute's figures lack the traffic of")
	b.audit("outage-partial")
	for name, path := range map[string]string{"applications": "/applications", "workers": "/workers", "worker": "/workers/app-3"} {
		b.openAndAudit("outage-"+name, admin, path)
	}

	b.open(admin, "/workers/app-1")
	b.click("Set weight…")
	b.fill("Weight in percent", "10")
	b.waitText("quorate workers weight app-1 10%")
	b.audit("weight")
	b.click("Set weight")
	b.waitText("The weight of app-1 was set to 10%")
	b.open(admin, "/")
	b.waitRow("/search", "app-1 is at 10% weight")

	b.open(admin, "/act?do=remove&worker=app-4")
	b.click("Remove")
	b.waitText("app-4 was removed")
	b.open(admin, "/")
	b.waitRow("/news", "Down", "its last worker, app-4")
	b.audit("outage-recorded")
	b.click("Forget… /news")
	b.click("Forget")
	b.waitText("/news was forgotten")
	b.waitTextGone("/news is down")
}

// The verdict no longer counts the requests that found no worker, once there is one again.
func TestCheckConsoleShowsOneErrorRateForAnApplication(t *testing.T) {
	t.Parallel()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	fail := func(requests, status int) {
		for range requests {
			e2ekit.CheckResponseStatus(t, c, "/shop/?do=status&code=500", status)
		}
	}
	c.Must(expectOutput(c, 0, "draining", "drain", "app-1", "--no-wait"))
	fail(30, http.StatusServiceUnavailable)
	c.Must(expectOutput(c, 0, "released", "release", "app-1"))
	fail(70, http.StatusInternalServerError)
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/")
	b.waitRow("/shop", "100% of the application's requests fail", "100% errors")
}
