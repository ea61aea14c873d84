package company

import (
	"slices"
	"strings"
)

// The operations in this file follow workers.md and data-centers.md.

// A setter drains, holds or releases something that x belongs to.
type setter func(w *world, x *instance, m mode, waits bool)

func withdraw(set setter) operation {
	return func(w *world, x *instance, o options) { set(w, x, o.mode(), false) }
}

func release(set setter) operation {
	return func(w *world, x *instance, o options) { set(w, x, inService, o.waits) }
}

// setMode runs a drain, hold or release. If it takes effect, updateModel is called.
func (w *world) setMode(m mode, target string, waits bool, updateModel func()) {
	words := appendIf([]string{m.command(), target}, m == drained, "--no-wait")
	output, err := w.quorate(appendIf(words, waits, "--wait --timeout 1ns")...)
	// A wait can fail after the release, a zone can have nothing to release, and no release changes the live version.
	isExpected := func(text string) bool { return strings.Contains(err.Error(), text) }
	if err != nil && !slices.ContainsFunc([]string{"not ready after", "no worker was released", "because the live version is"}, isExpected) {
		w.expectSuccess(err)
		return
	}
	updateModel()
	for _, n := range w.workers {
		if !strings.Contains(output, n.name+" released, and accepts new sessions") {
			continue
		}
		w.counts[checkedClaim]++
		mayAccept := func(x *instance) bool {
			if x.app.maintenance != inService && !w.isDeclared && len(w.aliasesOf(x.app.site)) > 1 {
				w.except(maintenanceOfOneName)
				return true
			}
			return x.isDeployed && x.restriction().least == inService && !x.isWithheld()
		}
		if !slices.ContainsFunc(n.instances, mayAccept) {
			w.fail("a release reports a false success", "%s", output)
		}
	}
}

func (w *world) setWorker(x *instance, m mode, waits bool) {
	if x.worker.isRunning {
		w.setMode(m, x.worker.name, waits, func() { w.setOrders(x.worker, m) })
	}
}

// setOrders replaces the worker's mode. A release includes what operators have set for its applications.
func (w *world) setOrders(n *worker, m mode) {
	if m != inService && n.byZone.most == m { // the command only waits for the drain of the zone
		if n.byZone.least != m || n.own.most != inService {
			n.own, n.byZone = restriction{inService, m}, exactly(m)
		}
		return
	}
	n.own, n.byZone = exactly(m), exactly(inService)
	if m == inService {
		for _, x := range n.instances {
			x.own = exactly(inService)
		}
	}
}

func (w *world) setDomain(x *instance, m mode, waits bool) {
	if !x.worker.isRunning {
		return
	}
	w.setMode(m, "--domain "+x.worker.domain, waits, func() {
		for _, n := range w.workers {
			switch {
			case n.domain != x.worker.domain:
			case n.isRunning:
				w.setOrders(n, m)
			case m == inService:
				w.allow(absentDuringRelease, &n.own, exactly(m))
				w.allow(absentDuringRelease, &n.byZone, exactly(m))
				for _, y := range n.instances {
					w.allow(absentDuringRelease, &y.own, exactly(m))
				}
			}
		}
	})
}

func (w *world) setZone(x *instance, m mode, waits bool) {
	if !x.worker.isRunning {
		return
	}
	w.setMode(m, "--zone "+x.worker.zone, waits, func() {
		for _, n := range w.workers {
			switch {
			case n.zone != x.worker.zone:
			case m == inService:
				n.byZone = exactly(m)
			case !n.isRunning:
			case n.own.least > inService:
				n.own = n.own.and(exactly(m))
			default:
				n.byZone = n.byZone.and(exactly(m))
				if n.own.most > inService {
					n.own.most = max(n.own.most, m)
				}
			}
		}
	})
}

func (w *world) setContext(x *instance, m mode, waits bool) {
	if x.isDeployed {
		w.setMode(m, x.worker.name+" --context "+w.selectorOf(x.app), waits, func() { x.own = exactly(m) })
	}
}

// setVersion acts on an application in a domain.
func (w *world) setVersion(x *instance, m mode, waits bool) {
	if !x.isDeployed {
		return
	}
	a := x.app
	target := appendIf([]string{"--domain", x.worker.domain, "--context", w.selectorOf(a)}, w.twinOf(a) != nil, "--balancer "+a.balancer)
	w.setMode(m, strings.Join(target, " "), waits, func() {
		for _, y := range a.instances {
			switch {
			case y.worker.domain != x.worker.domain:
			case y.isDeployed:
				y.own = exactly(m)
			case m == inService:
				w.allow(absentDuringRelease, &y.own, exactly(m))
			}
		}
	})
}

// setApplication acts on all workers. A bare path stands for all applications at that path.
func (w *world) setApplication(x *instance, m mode, _ bool) {
	if !x.isDeployed {
		return
	}
	selector := w.selectorOf(x.app)
	if w.hasNames && !w.isDeclared {
		selector = x.app.String()
	}
	w.setMode(m, "--context "+selector, false, func() {
		for _, a := range w.apps {
			if a == x.app || a.path == selector {
				a.maintenance = m
			}
		}
	})
}

func (w *world) toggleWeight(x *instance, _ options) {
	n, weight := x.worker, "0%"
	if !n.isRunning {
		return
	}
	if n.isStandby {
		weight = "100%"
	}
	_, err := w.quorate("workers weight", n.name, weight)
	w.expectSuccess(err)
	n.isStandby = !n.isStandby
}
