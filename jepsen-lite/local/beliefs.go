package local

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// registeringWorkers returns the workload's workers that register themselves or have an agent.
func (l *localRunner) registeringWorkers() []*worker {
	return slices.DeleteFunc(l.allWorkers(), func(w *worker) bool { return w.spec.Static })
}

// recordBeliefs waits for every replica to store what each of the workers believes, and records the
// last comparison.
func (l *localRunner) recordBeliefs(ctx context.Context, workers []*worker) {
	sites.RecordBeliefs(ctx, l.record, l.statusPeriod(), func() []sites.Belief { return l.compareBeliefs(ctx, workers) })
}

// compareBeliefs returns a comparison for each replica and each of the workers.
func (l *localRunner) compareBeliefs(ctx context.Context, workers []*worker) (list []sites.Belief) {
	for _, r := range l.replicas {
		stored, err := r.Workers(ctx)
		for _, w := range workers {
			b := sites.Belief{Worker: w.Name, Replica: r.Name, Believed: w.describeBelief(), Stored: describeStored(stored, w.Name)}
			if err != nil {
				b.Stored = "unknown: " + err.Error()
			}
			list = append(list, b)
		}
	}
	return list
}

func (w *worker) describeBelief() string {
	contexts := []string{w.spec.App + " " + fsm.Enabled.String()}
	if w.release != "" {
		contexts = append(contexts, w.release+" "+fsm.Enabled.String())
	}
	return sites.DescribeRegistration(w.advertisedAddress(), contexts)
}

// describeStored describes the named worker in a replica's list of workers.
func describeStored(list []api.Worker, name string) string {
	i := slices.IndexFunc(list, func(w api.Worker) bool { return w.Route == name })
	if i < 0 {
		return sites.Unregistered
	}
	w := list[i]
	if w.Load < 1 { // no worker of the workload reports such a load factor
		return sites.NoLoadFactor
	}
	var contexts []string
	for _, c := range w.Contexts {
		contexts = append(contexts, c.Path+" "+c.Status)
	}
	return sites.DescribeRegistration(net.JoinHostPort(w.Host, strconv.Itoa(w.Port)), contexts)
}
