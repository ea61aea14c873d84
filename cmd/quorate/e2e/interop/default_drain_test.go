//go:build check

package interop

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

// Without any setting, a roll waits for users who read a page for five minutes, although the only replica has
// restarted since their last request. Meanwhile, a Tomcat whose application has no sessions drains in a minute.
func TestCheckRollKeepsUsersWhoPause(t *testing.T) {
	testenv.SkipIfShort(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	traffic, mcmp := c.Addresses()
	classes := appserver.BuildTomcat(t)
	tomcats := map[string]*appserver.Tomcat{}
	for route, context := range map[string]string{"shop1": "/shop", "shop2": "/shop", "api1": "/api"} {
		tomcats[route] = appserver.StartTomcatWith(t, classes, route, context, mcmp)
		appserver.WaitUsable(c, route, context)
	}

	login := loadgen.Request{Method: http.MethodGet, Path: "/shop/session"}
	users := map[string]*loadgen.Client{} // by worker
	testenv.Eventually(t, "a user on each Tomcat", func() bool {
		u := e2ekit.NewBrowser()
		defer u.Close()
		if response := u.SendTo(traffic[0], login); response.IsServed() {
			users[response.Worker] = u
		}
		return len(users) == 2
	})
	if status, _, err := e2ekit.Get(traffic[0], "/api/", ""); status != http.StatusOK {
		t.Fatalf("/api/: status %d, %v", status, err)
	}
	c.StopReplica(0)
	c.StartReplica(0)
	c.AwaitHealthy(0)
	for route := range tomcats {
		appserver.WaitUsable(c, route)
	}

	stateless := make(chan string)
	go func() {
		_, stdout, stderr := c.RunCLI(0, "drain", "api1", "--timeout", "2m")
		stateless <- stdout + stderr
	}()
	var output string
	began := time.Now()
	c.Must(standin.Deploy(func(command []string) {
		_, _, output = c.RunCLI(0, append([]string{"workers", "roll", "--context", "/shop", "--drain-timeout", "5m", "--"}, command...)...)
	}, func(route string) error {
		tomcats[route].Do("reload /shop")
		return nil
	}))
	if time.Since(began) < 5*time.Minute || !strings.Contains(output, "must be idle for 30m, because /shop has sessions") {
		t.Errorf("the roll ended after %s:\n%s", time.Since(began), output)
	}
	for route, u := range users {
		response := u.SendTo(traffic[0], login)
		if _, visits := response.Count(); visits != 2 || response.Worker != route {
			t.Errorf("the user of %s got %d from %s: %s", route, response.Status, response.Worker, response.Body)
		}
		u.Close()
	}
	if got := <-stateless; !strings.Contains(got, "api1 drained after") || !strings.Contains(got, "idle for 1m, no requests") {
		t.Errorf("the drain without sessions: %s", got)
	}
}
