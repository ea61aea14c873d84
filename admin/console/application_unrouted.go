package console

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// An unroutedContext is a context that shared.sites keeps requests from, on the workers of one balancer.
type unroutedContext struct {
	unroutedKey
	workers []string
}

type unroutedKey struct{ Path, Hosts, Balancer, Why string }

// WorkerNames returns an abbreviated list of the workers.
func (u *unroutedContext) WorkerNames() string { return textfmt.Some(u.workers, 3) }

func unroutedContextsOn(workers []api.Worker) (list []*unroutedContext) {
	known := map[unroutedKey]*unroutedContext{}
	for _, w := range workers {
		for _, u := range w.Unrouted {
			key := unroutedKey{u.Path, textfmt.Some(u.Aliases, 5), w.Balancer, u.Why}
			if known[key] == nil {
				known[key] = &unroutedContext{unroutedKey: key}
				list = append(list, known[key])
			}
			known[key].workers = append(known[key].workers, w.Route)
		}
	}
	return list
}
