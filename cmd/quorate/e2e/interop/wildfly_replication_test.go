//go:build check

package interop

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// Follows "With replicated sessions" in docs/deploying.md. An ordinary roll would wait for 30 minutes
// at each worker.
func TestCheckRollWithReplicatedSessions(t *testing.T) {
	testenv.SkipIfShort(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"shared.applications[0].context=/shop",
		"shared.applications[0].session_timeout=30m", "shared.applications[0].health_check.path=/shop/health"}})
	c.StartAll()
	k := &deployScenario{T: t, c: c, visits: appserver.ShopRequests}
	defer k.Print()
	k.traffic, k.mcmp = c.Addresses()
	members := []string{e2ekit.FreeAddress(t), e2ekit.FreeAddress(t)}
	running := map[string]*appserver.WildFly{
		"blue1": {Home: k.installClusteredWildFly(members[0], members)},
		"blue2": {Home: k.installClusteredWildFly(members[1], members)},
	}
	k.stop = func(route string) error { return running[route].Stop() }
	k.start = func(route string) {
		running[route] = appserver.StartWildFly(t, running[route].Home, route, "ajp", k.mcmp, running[route].Ports)
	}
	k.startAll("blue1", "blue2")
	waitHealthChecks(c, "blue1", "blue2") // a roll starts with a worker that has not passed its check

	idle := make([]*loadgen.Client, 20)
	for i := range idle {
		idle[i] = e2ekit.NewBrowser()
		defer idle[i].Close()
	}
	// Each visit uses another replica, because an idle connection does not outlast the roll.
	visit := func(number int) {
		for _, u := range idle {
			response := u.SendTo(k.traffic[number], appserver.ShopRequests[0])
			if _, count := response.Count(); response.Err != nil || count != number {
				t.Errorf("visit %d of an idle user: %+v, %v", number, response, response.Err)
			}
		}
	}
	visit(1)
	// These users always have a request in flight.
	slow := loadgen.Request{Method: http.MethodGet, Path: "/shop/slow?ms=2000"}
	busy := e2ekit.StartBrowsers(t, k.traffic, 8, 100, []loadgen.Request{slow, appserver.ShopRequests[0], slow})
	began := time.Now()
	k.deploy("short sessions", "blue1 blue2", true, func(command []string) {
		t.Log(k.run(0, append(strings.Fields("workers roll --context /shop --idle 0s --deadline 10m --"), command...)...))
	})
	k.Add("the roll", "%s", textfmt.Seconds(time.Since(began)))
	total := busy.Stop()
	k.AddRequests("busy sessions", total)
	if len(total.Lost()) > 0 {
		t.Errorf("%d busy sessions were lost", len(total.Lost()))
	}
	visit(2)
}

// waitHealthChecks waits until every replica knows that all applications of the workers work.
func waitHealthChecks(c *e2ekit.Cluster, routes ...string) {
	c.T.Helper()
	for i, r := range c.Replicas {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, "the health checks of "+r.Name, func() error {
			for _, route := range routes {
				w := c.WorkerAt(i, route)
				if w == nil {
					return fmt.Errorf("%s is not registered", route)
				}
				for _, x := range w.Contexts {
					if !x.Obstacles.Works() || x.Health != nil {
						return fmt.Errorf("%s: %+v", route, x)
					}
				}
			}
			return nil
		})
	}
}

// installClusteredWildFly returns the home of a server with a distributable /shop. JGroups listens at
// the given address, and finds the members over TCP, without multicast.
func (k *deployScenario) installClusteredWildFly(address string, members []string) string {
	home, war := appserver.UnpackWildFly(k.T), k.T.TempDir()
	k.c.Must(os.Mkdir(filepath.Join(war, "WEB-INF"), 0o755))
	k.c.WriteFile(filepath.Join(war, "WEB-INF", "web.xml"), `<web-app xmlns="https://jakarta.ee/xml/ns/jakartaee" version="6.0"><distributable/></web-app>`)
	appserver.BuildWar(k.T, home, "shop", war, appserver.ShopSource)

	file := filepath.Join(home, "standalone", "configuration", "standalone-ha.xml")
	text, err := os.ReadFile(file)
	k.c.Must(err)
	host, port, err := net.SplitHostPort(address)
	k.c.Must(err)
	names, bindings := appserver.OutboundBindings("member", members)
	k.c.WriteFile(file, appserver.ReplaceOnce(k.T, string(text), [][2]string{
		{`stack="udp"`, `stack="tcp"`},
		{`<socket-protocol type="MPING" socket-binding="jgroups-mping"/>`, fmt.Sprintf(`<socket-discovery-protocol type="TCPPING" socket-bindings=%q/>`, names)},
		{`${jboss.bind.address.private:127.0.0.1}`, host},
		{`port="7600"`, fmt.Sprintf("port=%q", port)},
		bindings,
	}...))
	return home
}
