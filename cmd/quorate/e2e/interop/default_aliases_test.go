//go:build check

package interop

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testenv"
)

// A stock Tomcat registers only localhost, and a stock WildFly also default-host. Clients reach both
// under any name, also while each worker and each replica restarts in turn.
func TestCheckDefaultAliasesServeEveryHostName(t *testing.T) {
	testenv.SkipIfShort(t)
	classes, home := appserver.BuildTomcat(t), appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	c := e2ekit.StartCluster(t)
	traffic, mcmp := c.Addresses()
	report := e2ekit.Report{T: t}
	defer report.Print()
	cat := appserver.StartTomcat(t, classes, "tomcat", mcmp)
	fly := appserver.StartWildFly(t, home, "wildfly", "http", mcmp, nil)
	appserver.WaitUsable(c, "tomcat", "/shop")
	appserver.WaitUsable(c, "wildfly", "/shop")

	underLoad := func(what string, targets []string, step func()) {
		crowds := map[string]*loadgen.Load{}
		for _, host := range []string{"shop.example", "127.0.0.1", "localhost"} {
			crowds[host] = e2ekit.StartBrowsers(t, targets, 4, 40, []loadgen.Request{{Method: "GET", Path: "/shop/", Host: host, NoCookie: true}})
		}
		step()
		for host, crowd := range crowds {
			crowd.WaitUsed("tomcat")
			crowd.WaitUsed("wildfly")
			report.AddRequests(what+", Host: "+host, crowd.Stop())
		}
	}
	underLoad("Tomcat restarts", traffic, func() {
		c.Must(cat.Stop())
		appserver.StartTomcat(t, classes, "tomcat", mcmp)
		appserver.WaitUsable(c, "tomcat", "/shop")
	})
	underLoad("WildFly restarts", traffic, func() {
		c.Must(fly.Stop())
		// No worker has this alias now.
		crowd := e2ekit.StartBrowsers(t, traffic, 3, 40, []loadgen.Request{{Method: "GET", Path: "/shop/", Host: "default-host", NoCookie: true}})
		crowd.WaitUsed("tomcat")
		report.AddRequests("WildFly is stopped, Host: default-host", crowd.Stop())
		appserver.StartWildFly(t, home, "wildfly", "http", mcmp, fly.Ports)
		appserver.WaitUsable(c, "wildfly", "/shop")
	})
	for i, r := range c.Replicas {
		others := []string{traffic[(i+1)%3], traffic[(i+2)%3]}
		underLoad(r.Name+" restarts", others, func() {
			c.StopReplica(i)
			c.StartReplica(i)
			c.AwaitHealthy(0, 1, 2)
		})
	}
	if _, out, errs := c.RunCLI(0, "hosts"); !strings.Contains(out, "No host names are remembered") {
		t.Errorf("quorate hosts:\n%s%s", out, errs)
	}
}

// Follows "Changing host names" in docs/sites.md with default settings.
func TestCheckRollsAddAndRemoveAnAlias(t *testing.T) {
	testenv.SkipIfShort(t)
	const host = "shop.example"
	classes, running := appserver.BuildTomcat(t), map[string]*appserver.Tomcat{}
	k := newDeployScenario(t)
	defer k.Print()
	k.visits = slices.Clone(appserver.ShopRequests)
	for i := range k.visits {
		k.visits[i].Host = host
	}
	var options []string
	k.start = func(route string) { running[route] = appserver.StartTomcat(t, classes, route, k.mcmp, options...) }
	k.stop = func(route string) error { return running[route].Stop() }
	k.startAll("blue1", "blue2", "blue3")
	for _, options = range [][]string{{"-Daliases=" + host}, nil} {
		k.roll()
		if out := k.run(0, "hosts"); strings.Contains(out, host) != (options != nil) {
			t.Errorf("quorate hosts after a roll with %q:\n%s", options, out)
		}
	}
}
