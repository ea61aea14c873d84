package company

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// restartReplica reads a snapshot, and compiles a new table. No visitor may notice.
func (w *world) restartReplica(*instance, options) {
	w.note("the replica restarts from a snapshot")
	w.cluster.table, w.cluster.updater = route.Compile(w.cluster.snapshot(), route.Options{}), route.Updater{}
}

// wait lets the cluster forget the workers that have stopped. Their visitors close their browsers.
func (w *world) wait(*instance, options) {
	w.note("ten minutes pass")
	w.browsers = slices.DeleteFunc(w.browsers, func(s session) bool { return !s.on.worker.isRunning })
	for range 2 { // the record of a worker expires first, and then its domain
		w.cluster.now = w.cluster.now.Add(5*time.Minute + time.Second)
		w.cluster.mustApply(fsm.Command{Op: fsm.OpTick})
	}
}

func (w *world) finalize(*instance, options) {
	if w.isUpgrading {
		w.note("quorate upgrade finalize")
		w.cluster.mustApply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
		w.isUpgrading = false
	}
}

// A backup holds the state, and copies of the model at that time.
type backup struct {
	state     *fsm.State
	apps      map[*application]application
	workers   map[*worker]orders
	instances map[*instance]instance
	renamings int
}

func (w *world) takeBackup(*instance, options) {
	w.note("quorate backup state.qb")
	w.backup = &backup{w.cluster.snapshot(), map[*application]application{}, map[*worker]orders{}, map[*instance]instance{}, w.renamings}
	for _, a := range w.apps {
		saved := *a
		if a.canary != nil {
			saved.canary = new(*a.canary)
		}
		w.backup.apps[a] = saved
		for _, x := range a.instances {
			w.backup.instances[x], w.backup.workers[x.worker] = *x, x.worker.orders
		}
	}
}

// restore follows the table in backup.md.
func (w *world) restore(*instance, options) {
	if w.backup == nil {
		return
	}
	w.note("quorate restore state.qb")
	plan := w.cluster.state().PlanRestore(w.backup.state, func(r fsm.JVMRoute) bool {
		return slices.ContainsFunc(w.workers, func(n *worker) bool { return n.isRunning && n.name == string(r) })
	})
	for _, entry := range fsm.Parts(plan.Commands) {
		w.cluster.mustApply(entry...)
	}
	w.renamings = w.backup.renamings
	for _, n := range w.workers {
		if !w.hasBecomeLive(n) {
			n.orders = w.backup.workers[n]
		}
		if record := w.cluster.state().Node(fsm.JVMRoute(n.name)); !n.isRunning && record != nil && record.Removed == 0 {
			w.unregister(n) // stands for the automatic removal
		}
	}
	for _, a := range w.apps {
		w.restoreApplication(a)
	}
	w.backup = nil
}

// restoreApplication leaves the versions alone: either they are those of the backup, or a later result stays.
func (w *world) restoreApplication(a *application) {
	saved := w.backup.apps[a]
	a.maintenance = saved.maintenance
	for _, x := range a.instances {
		if !w.hasBecomeLive(x.worker) {
			x.own = w.backup.instances[x].own
		}
	}
}

func (w *world) hasBecomeLive(n *worker) bool {
	return slices.ContainsFunc(n.instances, func(x *instance) bool {
		saved := w.backup.apps[x.app]
		return x.isDeployed && x.loss() == inService && saved.lossOf(x) > inService
	})
}
