package sim

import (
	"context"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// recordBeliefs waits for every replica to store what each running worker believes, and records the
// last comparison.
func (sr *simRunner) recordBeliefs(ctx context.Context) {
	sites.RecordBeliefs(ctx, sr.record, statusPeriod, sr.compareBeliefs)
}

// compareBeliefs returns a comparison for each replica and running worker.
func (sr *simRunner) compareBeliefs() (list []sites.Belief) {
	for _, w := range sr.runningWorkers() {
		for _, r := range sr.replicas {
			list = append(list, compareStored(r, w))
		}
	}
	return list
}

// compareStored compares a worker with its record in a replica's state.
func compareStored(r *Replica, w *worker) sites.Belief {
	stored := r.Node().State().State.Node(fsm.JVMRoute(w.name))
	return sites.Belief{Worker: w.name, Replica: r.Name, Believed: w.describeBelief(), Stored: describeStored(stored)}
}

// describeBelief describes what the worker runs. A path is enabled if any of its versions runs.
func (w *worker) describeBelief() string {
	running := map[string]bool{}
	for _, c := range w.contexts {
		path, _, _ := strings.Cut(c.Path, "##")
		running[path] = running[path] || !c.Stopped
	}
	var contexts []string
	for path, runs := range running {
		status := fsm.Stopped
		if runs {
			status = fsm.Enabled
		}
		contexts = append(contexts, path+" "+status.String())
	}
	return sites.DescribeRegistration(w.address, contexts)
}

func describeStored(n *fsm.Node) string {
	if n == nil || n.Removed != 0 {
		return sites.Unregistered
	}
	if n.New {
		return sites.NoLoadFactor
	}
	var contexts []string
	for _, v := range n.AsRegistered().VHosts {
		for _, c := range v.Contexts {
			contexts = append(contexts, string(c.Path)+" "+c.Status.String())
		}
	}
	return sites.DescribeRegistration(addressOf(n), contexts)
}
