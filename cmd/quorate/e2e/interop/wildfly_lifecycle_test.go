//go:build check || soak

package interop

import (
	"github.com/quorate/quorate/test/appserver"
)

// wildflyScenario takes a WildFly out of service in every possible way and brings it back, while
// clients with and without sessions send 100 requests per second. A Tomcat is available to serve
// all of them.
//
// When WildFly stops its services, it first suspends itself and sends STOP-APP. It refuses the
// requests that are still on their way to it, so these refusals are counted separately.
type wildflyScenario struct {
	appserver.Scenario
	home string
}

// start starts WildFly with the given listener. Pass the ports of an earlier instance to reuse
// them, or nil to allocate new ports.
func (k *wildflyScenario) start(route, listener string, ports appserver.WildFlyPorts) *appserver.WildFly {
	k.T.Helper()
	w := appserver.StartWildFly(k.T, k.home, route, listener, k.MCMP, ports)
	appserver.WaitUsable(k.Cluster, route, "/shop")
	return w
}

// run undeploys the application, reloads the server, kills it twice and finally stops it.
func (k *wildflyScenario) run(listener string, w *appserver.WildFly) {
	name := "WildFly, " + listener
	k.CheckRedeploy(name, w)

	users := k.StartBrowsers(w)
	appserver.TolerateRefusedSessions(users, w.Name)
	w.Reload()
	users.WaitSession(w.Name)
	k.AddRequests(name+": reload", users.Stop())

	k.CheckKill(name, "return at another port", w, func() appserver.Server {
		w = k.start(w.Name, listener, nil)
		return w
	})
	k.CheckKill(name, "return with another route", w, func() appserver.Server {
		w = k.start(w.Name+"-renamed", listener, w.Ports)
		return w
	})
	k.CheckGracefulStop(name, w)
}
