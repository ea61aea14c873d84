//go:build check || soak

package interop

// wildflyScenario takes a WildFly out of service in every possible way and brings it back, while
// clients with and without sessions send 100 requests per second. A Tomcat is available to serve
// all of them.
//
// When WildFly stops its services, it first suspends itself and sends STOP-APP. It then undeploys
// and sends DISABLE-APP, which routes its sessions to it again until the next STOP-APP. WildFly
// refuses those requests. A load balancer cannot avoid this, so these refusals are counted
// separately. They affect the sessions that have not failed over between the two messages. That time
// depends on the order of the undeployments, and is shorter if fewer replicas respond.
type wildflyScenario struct {
	serverScenario
	home string
}

// start starts WildFly with the given listener. Pass the ports of an earlier instance to reuse
// them, or nil to allocate new ports.
func (k *wildflyScenario) start(route, listener string, ports wildflyPorts) *wildfly {
	k.T.Helper()
	w := startWildFly(k.T, k.home, route, listener, k.mcmp, ports)
	waitUsable(k.c, route, "/shop")
	return w
}

// run undeploys the application, reloads the server, kills it twice and finally stops it.
func (k *wildflyScenario) run(listener string, w *wildfly) {
	name := "WildFly, " + listener
	k.checkRedeploy(name, w)

	users := k.startBrowsers(w)
	tolerateRefusedSessions(users, w.name)
	w.reload()
	users.WaitSession(w.name)
	k.AddRequests(name+": reload", users.Stop())

	k.checkKill(name, "return at another port", w, func() appServer {
		w = k.start(w.name, listener, nil)
		return w
	})
	k.checkKill(name, "return with another route", w, func() appServer {
		w = k.start(w.name+"-renamed", listener, w.ports)
		return w
	})
	k.checkGracefulStop(name, w)
}
