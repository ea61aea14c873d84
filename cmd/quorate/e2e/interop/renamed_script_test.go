//go:build check

package interop

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
)

// Visitors without a session load a page through one replica, and its script through the next.
func TestCheckRollThatRenamesAScriptBreaksNoPage(t *testing.T) {
	classes := appserver.BuildTomcat(t)
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	protocols := map[string]string{"w1": "AJP/1.3", "w2": "HTTP/1.1", "w3": "AJP/1.3"}
	tomcats := map[string]*appserver.Tomcat{}
	start := func(route, script string) {
		tomcats[route] = appserver.StartTomcat(t, classes, route, mcmp, "-Dprotocol="+protocols[route], "-Dscript="+script)
	}
	for route := range protocols {
		start(route, "app.1.js")
		appserver.WaitUsable(c, route, "/shop")
	}
	load := loadgen.Start(t, loadgen.Config{Targets: traffic, Rate: 20, Visit: func(client *loadgen.Client) {
		page := client.Send(loadgen.Request{Path: "/shop/script-name"})
		if page.IsServed() {
			client.NextTarget()
			client.Send(loadgen.Request{Path: "/shop/" + page.Body + "?v=3"})
		}
	}})
	load.WaitRequests(100)

	roll := func(command []string) {
		args := []string{"workers", "roll", "--context", "/shop", "--idle", "1s", "--settle", "2s", "--observe", "5s", "--"}
		if code, stdout, stderr := c.RunCLI(0, append(args, command...)...); code != 0 {
			t.Errorf("the roll has exited with %d:\n%s%s", code, stdout, stderr)
		}
	}
	c.Must(standin.Deploy(roll, func(route string) error {
		err := tomcats[route].Stop()
		start(route, "app.2.js")
		return err
	}))

	records := load.Stop()
	var lent float64
	for i := range c.Replicas {
		lent += c.Metric(i, "quorate_file_searches_total", `result="found"`)
	}
	t.Logf("figure: %d requests, %d with 404, %.0f scripts from another worker", len(records), len(records.WithStatus(http.StatusNotFound)), lent)
	if lent == 0 {
		t.Error("no script came from another worker")
	}
}
