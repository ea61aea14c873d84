package company

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// addWorker starts the next worker of a team's domain.
func (w *world) addWorker(t team, domain string, apps []*application) *worker {
	number := 1
	for w.findInstance(t.workerName(domain, number), t.sites[0]) != nil {
		number++
	}
	zone := zones[(number+slices.Index(domains, domain))%len(zones)]
	n := &worker{name: t.workerName(domain, number), domain: domain, zone: zone, team: t}
	for _, a := range apps {
		x := &instance{app: a, worker: n}
		n.instances, a.instances = append(n.instances, x), append(a.instances, x)
	}
	w.workers = append(w.workers, n)
	w.register(n)
	return n
}

func (w *world) register(n *worker) {
	config := fsm.NodeConfig{Type: "http", Host: n.name, Port: 8080, Balancer: n.team.balancer, Domain: n.domain, Zone: n.zone,
		Sticky: true, StickyForce: w.isForced, Cookie: n.team.cookie, PathParam: "jsessionid", MaxAttempts: 1}
	w.cluster.send(n.name, fsm.Command{Op: fsm.OpConfig, Config: &config})
	n.isRunning = true
	for _, x := range n.instances {
		w.enable(x)
	}
	w.cluster.send(n.name, fsm.Command{Op: fsm.OpStatus, Load: 100})
}

func (w *world) unregister(n *worker) {
	w.cluster.send(n.name, fsm.Command{Op: fsm.OpRemove, Whole: true})
	n.isRunning = false
	for _, x := range n.instances {
		x.isDeployed = false
	}
}

func (w *world) sendFor(x *instance, op fsm.Op) {
	w.cluster.send(x.worker.name, fsm.Command{Op: op, Aliases: w.aliasesOf(x.app.site), Contexts: []fsm.Path{fsm.Path(x.app.path)}})
}

func (w *world) enable(x *instance) {
	w.sendFor(x, fsm.OpEnable)
	x.isDeployed, x.isOutdated = true, false
}

func (w *world) grow(x *instance, _ options) {
	var apps []*application
	for _, other := range x.worker.instances {
		apps = append(apps, other.app)
	}
	n := w.addWorker(x.worker.team, x.worker.domain, apps)
	w.note("%s joins", n.name)
}

func (w *world) stop(x *instance, _ options) {
	if x.worker.isRunning {
		w.note("%s stops", x.worker.name)
		w.unregister(x.worker)
	}
}

func (w *world) start(x *instance, _ options) {
	if x.worker.isRunning {
		w.note("%s crashes and restarts", x.worker.name)
	} else {
		w.note("%s starts", x.worker.name)
	}
	w.register(x.worker)
}

func (w *world) undeploy(x *instance, _ options) {
	if x.isDeployed {
		w.note("%s undeploys %s", x.worker.name, w.selectorOf(x.app))
		w.sendFor(x, fsm.OpRemove)
		x.isDeployed = false
	}
}

func (w *world) deploy(x *instance, _ options) {
	if x.worker.isRunning {
		w.note("%s deploys %s", x.worker.name, w.selectorOf(x.app))
		w.sendFor(x, fsm.OpStop)
		w.enable(x)
	}
}
