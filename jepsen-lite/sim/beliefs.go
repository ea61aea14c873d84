package sim

import (
	"context"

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
		believed := w.describeBelief()
		for _, r := range sr.replicas {
			stored := r.Node().State().State.Node(fsm.JVMRoute(w.name))
			list = append(list, sites.Belief{Worker: w.name, Replica: r.Name, Believed: believed, Stored: describeStored(stored)})
		}
	}
	return list
}

func (w *worker) describeBelief() string {
	var contexts []string
	for _, c := range w.contexts {
		status := fsm.Enabled
		if c.Stopped {
			status = fsm.Stopped
		}
		contexts = append(contexts, c.Path+" "+status.String())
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
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			contexts = append(contexts, string(c.Path)+" "+c.Status.String())
		}
	}
	return sites.DescribeRegistration(addressOf(n), contexts)
}
