package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// workerFaults affect workers. Such a fault is healed only when every replica routes to the workers
// again.
var workerFaults = []Fault{
	{Name: "kill-worker", Text: "a worker crashes and restarts on another port", inject: (*localRunner).killWorker},
	{Name: "freeze-worker", Text: "a worker is suspended for up to 4 s with its connections open", inject: (*localRunner).freezeWorker},
	{Name: "drop-posts", Text: "a worker processes each POST but closes the connection without responding", inject: (*localRunner).dropPosts},
	{Name: "swap-workers", Text: "two workers crash and restart with each other's addresses", inject: (*localRunner).swapWorkers},
	{Name: "swap-sites", Text: "the same for the only workers of two sites, which accept connections for 6 s before they register",
		inject: (*localRunner).swapSites, unsupported: requireOneVersion},
	{Name: "swap-sites-and-kill", Text: "the same, but one or all replicas crash with the workers, and restart before them",
		inject: (*localRunner).swapSitesWithReplicas, unsupported: requireOneVersion},
	{Name: "remove-worker", Text: "a running worker is removed and re-registers automatically", inject: (*localRunner).removeWorker},
	{Name: "storm", Text: "all workers crash and re-register simultaneously", inject: (*localRunner).restartAllWorkers},
}

// restartWorkers kills the workers at the given indexes of l.workers, restarts each at its new
// address, and waits until every replica routes to them. An empty address selects a free port.
func (l *localRunner) restartWorkers(ctx context.Context, at []int, address func(i int) string) error {
	began := time.Now()
	var names []string
	var listen []string
	for _, i := range at {
		names = append(names, l.workers[i].Name)
		listen = append(listen, address(i))
	}
	for _, i := range at {
		l.workers[i].Kill()
	}
	err := l.randomDelay(ctx)()
	var back []*worker
	for k, i := range at {
		if err != nil {
			break
		}
		var w *worker
		if w, err = l.replaceWorker(l.workers[i], workerStart{listen: listen[k]}); err == nil {
			back = append(back, w)
		}
	}
	if err == nil {
		err = l.awaitRoutable(ctx, back...)
	}
	for _, name := range names {
		l.record.Add(history.Operation{Kind: history.Down, Who: name, Began: began, Ended: time.Now()})
	}
	return err
}

func anyAddress(int) string { return "" }

func (l *localRunner) killWorker(ctx context.Context) (string, error) {
	i := l.rng.IntN(len(l.workers))
	return l.workers[i].Name, l.restartWorkers(ctx, []int{i}, anyAddress)
}

func (l *localRunner) swapWorkers(ctx context.Context) (string, error) {
	two := l.rng.Perm(len(l.workers))[:2]
	who := l.workers[two[0]].Name + " and " + l.workers[two[1]].Name
	other := map[int]int{two[0]: two[1], two[1]: two[0]}
	return who, l.restartWorkers(ctx, two, func(i int) string { return l.workers[other[i]].Address.String() })
}

func (l *localRunner) restartAllWorkers(ctx context.Context) (string, error) {
	all := l.rng.Perm(len(l.workers))
	return "all workers", l.restartWorkers(ctx, all, anyAddress)
}

func (l *localRunner) freezeWorker(ctx context.Context) (string, error) {
	w, began := l.workers[l.rng.IntN(len(l.workers))], time.Now()
	lasts := time.Duration(100+l.rng.IntN(3900)) * time.Millisecond
	w.Freeze()
	err := checkUnresponsive(w.Worker, lasts)
	w.Thaw()
	if err == nil {
		err = l.awaitRoutable(ctx, w)
	}
	l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, What: history.Frozen, Began: began, Ended: time.Now()})
	return w.Name, err
}

// checkUnresponsive sends a request to a worker and returns nil if there is no response within the
// given time.
func checkUnresponsive(w *localcluster.Worker, lasts time.Duration) error {
	hc := localcluster.NewUser(w.Address.String())
	defer hc.HangUp()
	if err := hc.Connect(); err != nil {
		return err
	}
	hc.Conn.SetDeadline(time.Now().Add(lasts))
	_, _, err := hc.Exchange(http.MethodGet, "GET /shop/plain HTTP/1.1\r\nHost: "+feature.Host+"\r\n\r\n")
	if localcluster.IsTimeout(err) {
		return nil
	}
	return fmt.Errorf("the worker was not unresponsive: %v", err)
}

// postDropper is the state of a worker that does not respond to POST requests.
type postDropper struct {
	worker string
	posts  atomic.Int64 // number of requests dropped so far
}

// dropPosts makes a worker close the connection after each POST without responding. The worker may
// have processed the request, so it must not be retried.
func (l *localRunner) dropPosts(ctx context.Context) (string, error) {
	d, began := &postDropper{worker: l.workers[l.rng.IntN(len(l.workers))].Name}, time.Now()
	lasts := time.Duration(500+l.rng.IntN(1000)) * time.Millisecond
	l.dropping.Store(d)
	err := localcluster.Wait(ctx, "a POST", func() error {
		if d.posts.Load() == 0 {
			return errors.New(d.worker + " has not received a POST")
		}
		return nil
	})
	if err == nil {
		err = syncutil.Sleep(ctx, lasts)
	}
	l.dropping.Store(nil)
	l.record.Add(history.Operation{Kind: history.Cut, Who: history.Replicas, Via: d.worker, Began: began, Ended: time.Now()})
	return d.worker, err
}

func (l *localRunner) removeWorker(ctx context.Context) (string, error) {
	w := l.workers[l.rng.IntN(len(l.workers))]
	if !l.sendOrder(ctx, l.rng, removeOrder(w.Name)) {
		return w.Name, errors.New("the command was not acknowledged")
	}
	return w.Name, l.awaitRoutable(ctx, w)
}
