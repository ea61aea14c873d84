package local

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/workload"
)

// statusPeriod returns the interval between a worker's STATUS messages. It grows with the number of
// workers, so that they do not overload the replicas.
func (l *localRunner) statusPeriod() time.Duration {
	return max(1, time.Duration(l.Workers)/30) * time.Second
}

// newWorker starts a web server that can register like mod_cluster's Java client. An empty listen
// address selects a free port.
func (l *localRunner) newWorker(name, listen, app string) (*localcluster.Worker, error) {
	if listen == "" {
		var err error
		if listen, err = localcluster.FreeAddress(0); err != nil {
			return nil, err
		}
	}
	var balancers []string
	via := map[string]string{} // replica name by MCMP address
	for _, r := range l.cluster.Replicas {
		balancers = append(balancers, r.MCMP)
		via[r.MCMP] = r.Name
	}
	return localcluster.NewWorker(localcluster.WorkerConfig{
		Name: name, Network: l.network, Contexts: []string{app}, Listen: listen, Balancers: balancers, Period: l.statusPeriod(), Timeout: 2 * time.Second,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := l.dialReplica(ctx, name, via[address], address)
			if err != nil {
				return nil, err
			}
			return workload.Tap(conn, via[address], l.record), nil
		},
		Arrived: func(r *http.Request) func() {
			o := history.Operation{Kind: history.Arrival, Who: name, ID: r.Header.Get("X-Id"), Began: time.Now()}
			return func() {
				if o.ID != "" {
					o.Ended = time.Now()
					l.record.Add(o)
				}
				if d := l.dropping.Load(); d != nil && d.worker == name && r.Method == http.MethodPost {
					d.posts.Add(1)
					panic(http.ErrAbortHandler) // discards the response, which is still buffered
				}
			}
		},
	})
}

// checkRoutable returns nil if every running replica routes requests to all the given workers.
func (l *localRunner) checkRoutable(ctx context.Context, workers ...*localcluster.Worker) error {
	for _, r := range l.cluster.Running() {
		list, err := r.Workers(ctx)
		if err != nil {
			return err
		}
		places := map[string]int{}
		for i := range list {
			places[list[i].Route] = i
		}
		for _, w := range workers {
			i, registered := places[w.Name]
			if !registered {
				return fmt.Errorf("%s does not know %s", r.Name, w.Name)
			}
			switch k := list[i]; {
			case k.Port != w.Address.Port:
				return fmt.Errorf("%s has %s at port %d instead of %d", r.Name, w.Name, k.Port, w.Address.Port)
			case k.Load < 1:
				return fmt.Errorf("%s has no load factor for %s", r.Name, w.Name)
			case len(k.Contexts) != 1 || k.Contexts[0].Status != "ENABLED":
				return fmt.Errorf("%s has the applications %v of %s", r.Name, k.Contexts, w.Name)
			case !k.Reachable[r.Name]:
				return fmt.Errorf("%s cannot reach %s", r.Name, w.Name)
			}
		}
	}
	return nil
}

func (l *localRunner) awaitRoutable(ctx context.Context, workers ...*localcluster.Worker) error {
	return localcluster.Wait(ctx, "the workers to be available on all replicas", func() error {
		err := l.checkRoutable(ctx, workers...)
		if err != nil { // poll less often with many workers, because listing them is expensive
			syncutil.Sleep(ctx, time.Duration(l.Workers)*time.Millisecond)
		}
		return err
	})
}
