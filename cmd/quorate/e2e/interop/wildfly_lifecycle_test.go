//go:build check || soak

package interop

import (
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// wildflyScenario takes a WildFly out of service in every possible way and brings it back, while
// clients with and without sessions send 100 requests per second. A Tomcat is available to serve
// all of them.
//
// When WildFly stops its services, it first suspends itself and sends STOP-APP. It then undeploys
// and sends DISABLE-APP, which routes its sessions to it again until the next STOP-APP. WildFly
// refuses those requests. A load balancer cannot avoid this, so these refusals are counted
// separately.
type wildflyScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	home          string
	traffic, mcmp []string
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
	users := k.startCrowd(w)
	w.undeploy()
	for i, r := range k.c.Replicas {
		if a := k.c.WorkerAt(i, w.name); hasContext(a, "/shop", "") {
			k.T.Errorf("%s: after the undeploy %s has %+v", r.Name, w.name, a.Contexts)
		}
	}
	users.WaitRequests(k.T, 30) // let in-flight requests finish
	before := users.ResponsesFrom(w.name)
	users.WaitRequests(k.T, 100)
	if n := users.ResponsesFrom(w.name) - before; n != 0 {
		k.T.Errorf("%s answered %d requests for /shop after the undeploy", w.name, n)
	}
	w.deploy()
	users.WaitUsed(k.T, w.name, true)
	k.AddStats(name+": undeploy and redeploy", users.Stop(), false)

	users = k.startCrowd(w)
	users.Allow503(w.name)
	w.reload()
	users.WaitUsed(k.T, w.name, true)
	k.AddStats(name+": reload", users.Stop(), false)

	users = k.startCrowd(w)
	w.kill()
	users.WaitRequests(k.T, 50)
	w = k.start(w.name, listener, nil)
	users.WaitUsed(k.T, w.name, true)
	k.AddStats(name+": kill -9, and return at another port", users.Stop(), true)

	users = k.startCrowd(w)
	w.kill()
	users.WaitRequests(k.T, 50)
	w = k.start(w.name+"-renamed", listener, w.ports)
	users.WaitUsed(k.T, w.name, true)
	k.AddStats(name+": kill -9, and return with another route", users.Stop(), true)

	users = k.startCrowd(w)
	users.Allow503(w.name)
	if err := w.stop(); err != nil {
		k.T.Errorf("%s: %v after SIGTERM", w.name, err)
	}
	users.WaitRequests(k.T, 100)
	k.AddStats(name+": orderly stop (SIGTERM)", users.Stop(), false)
	for i, r := range k.c.Replicas {
		if a := k.c.WorkerAt(i, w.name); a != nil && a.Status != "removed" {
			k.T.Errorf("%s: %s said goodbye and is %s: %s", r.Name, w.name, a.Status, a.Why)
		}
	}
}

// startCrowd starts clients and waits until w owns some of their sessions.
func (k *wildflyScenario) startCrowd(w *wildfly) *e2ekit.Crowd {
	k.T.Helper()
	users := e2ekit.StartCrowd(k.T, k.traffic, 12, 100, shopVisits)
	users.WaitUsed(k.T, w.name, true)
	return users
}
