//go:build check || soak

package e2e

// wildflyScenario takes a WildFly out of service in every possible way and brings it back, while
// clients with and without sessions send 100 requests per second. A Tomcat is available to serve
// all of them.
//
// When WildFly stops its services, it first suspends itself, ending with STOP-APP. It then
// undeploys, starting with DISABLE-APP, so until the next STOP-APP it again receives the requests
// of its sessions and refuses them. A load balancer can only follow these messages, so such
// refusals are counted separately.
type wildflyLeaves struct {
	report
	c             *cluster
	home          string
	traffic, mcmp []string
}

// start starts WildFly with the given listener. ports are those of an earlier instance, or nil for
// new ones.
func (k *wildflyLeaves) start(route, listener string, ports wildflyPorts) *wildfly {
	k.t.Helper()
	w := startWildFly(k.t, k.home, route, listener, k.mcmp, ports)
	k.c.waitUsable(route, "/shop")
	return w
}

// run undeploys the application, reloads the server, kills it twice and finally stops it.
func (k *wildflyLeaves) leaves(listener string, w *wildfly) {
	name := "WildFly, " + listener
	users := k.users(w)
	w.undeploy()
	for i, r := range k.c.Replicas {
		if a := k.c.workerAt(i, w.name); hasContext(a, "/shop", "") {
			k.t.Errorf("%s: after the undeploy %s has %+v", r.Name, w.name, a.Contexts)
		}
	}
	users.during(k.t, 30) // let in-flight requests finish
	before := users.answersOf(w.name)
	users.during(k.t, 100)
	if n := users.answersOf(w.name) - before; n != 0 {
		k.t.Errorf("%s answered %d requests for /shop after the undeploy", w.name, n)
	}
	w.deploy()
	users.untilUsed(k.t, w.name, true)
	k.total(name+": undeploy and redeploy", users.sendHome(), false)

	users = k.users(w)
	users.maySulk(w.name)
	w.reload()
	users.untilUsed(k.t, w.name, true)
	k.total(name+": reload", users.sendHome(), false)

	users = k.users(w)
	w.kill()
	users.during(k.t, 50)
	w = k.start(w.name, listener, nil)
	users.untilUsed(k.t, w.name, true)
	k.total(name+": kill -9, and return at another port", users.sendHome(), true)

	users = k.users(w)
	w.kill()
	users.during(k.t, 50)
	w = k.start(w.name+"-renamed", listener, w.ports)
	users.untilUsed(k.t, w.name, true)
	k.total(name+": kill -9, and return with another route", users.sendHome(), true)

	users = k.users(w)
	users.maySulk(w.name)
	if err := w.stop(); err != nil {
		k.t.Errorf("%s: %v after SIGTERM", w.name, err)
	}
	users.during(k.t, 100)
	k.total(name+": orderly stop (SIGTERM)", users.sendHome(), false)
	for i, r := range k.c.Replicas {
		if a := k.c.workerAt(i, w.name); a != nil && a.Status != "removed" {
			k.t.Errorf("%s: %s said goodbye and is %s: %s", r.Name, w.name, a.Status, a.Why)
		}
	}
}

// startCrowd starts clients and waits until w owns some of their sessions.
func (k *wildflyLeaves) users(w *wildfly) *crowd {
	k.t.Helper()
	users := sendCrowd(k.t, k.traffic, 12, 100, shopVisits)
	users.untilUsed(k.t, w.name, true)
	return users
}
