package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// What happens to workers. Each counts only when every replica uses the workers again.
var workerFaults = []Fault{
	{Name: "kill-worker", Text: "a worker crashes and restarts on another port", strike: (*lab).killWorker},
	{Name: "freeze-worker", Text: "a worker is suspended for up to 4 s with its connections open", strike: (*lab).freezeWorker},
	{Name: "drop-posts", Text: "a worker processes each POST but closes the connection without responding", strike: (*lab).dropPosts},
	{Name: "swap-workers", Text: "two workers crash and restart with each other's addresses", strike: (*lab).swapWorkers},
	{Name: "remove-worker", Text: "a running worker is removed and re-registers automatically", strike: (*lab).removeWorker},
	{Name: "storm", Text: "all workers crash and re-register simultaneously", strike: (*lab).storm},
}

// restart ends workers, starts each at its new address, and waits until every replica uses them.
// They are given by their places in l.workers; the address "" is any.
func (l *lab) restart(ctx context.Context, at []int, address func(i int) string) error {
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
	err := l.moment(ctx)()
	var back []*localcluster.Worker
	for k, i := range at {
		if err != nil {
			break
		}
		var w *localcluster.Worker
		if w, err = l.newWorker(names[k], listen[k], "/shop"); err == nil {
			w.Register()
			l.workers[i] = w
			back = append(back, w)
		}
	}
	if err == nil {
		err = l.untilUsed(ctx, back...)
	}
	for _, name := range names {
		l.record.Add(history.Operation{Kind: history.Down, Who: name, Began: began, Ended: time.Now()})
	}
	return err
}

func anywhere(int) string { return "" }

func (l *lab) killWorker(ctx context.Context) (string, error) {
	i := l.fate.IntN(len(l.workers))
	return l.workers[i].Name, l.restart(ctx, []int{i}, anywhere)
}

func (l *lab) swapWorkers(ctx context.Context) (string, error) {
	two := l.fate.Perm(len(l.workers))[:2]
	who := l.workers[two[0]].Name + " and " + l.workers[two[1]].Name
	other := map[int]int{two[0]: two[1], two[1]: two[0]}
	return who, l.restart(ctx, two, func(i int) string { return l.workers[other[i]].Address.String() })
}

func (l *lab) storm(ctx context.Context) (string, error) {
	all := l.fate.Perm(len(l.workers))
	return "all workers", l.restart(ctx, all, anywhere)
}

func (l *lab) freezeWorker(ctx context.Context) (string, error) {
	w, began := l.workers[l.fate.IntN(len(l.workers))], time.Now()
	lasts := time.Duration(100+l.fate.IntN(3900)) * time.Millisecond
	w.Freeze()
	err := silent(w, lasts)
	w.Thaw()
	if err == nil {
		err = l.untilUsed(ctx, w)
	}
	l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, Began: began, Ended: time.Now()})
	return w.Name, err
}

// silent asks a worker, and returns nil if it has not answered after so long.
func silent(w *localcluster.Worker, lasts time.Duration) error {
	me := localcluster.NewUser(w.Address.String())
	defer me.HangUp()
	if err := me.Connect(); err != nil {
		return err
	}
	me.Conn.SetDeadline(time.Now().Add(lasts))
	_, _, err := me.Exchange(http.MethodGet, "GET /shop/plain HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if localcluster.IsTimeout(err) {
		return nil
	}
	return fmt.Errorf("the worker was not unresponsive: %v", err)
}

// drop is a worker that answers no POST.
type drop struct {
	worker string
	posts  atomic.Int64 // so far
}

// dropPosts has a worker close the connections of POST requests. It may have done what they want, so nobody
// may send them again.
func (l *lab) dropPosts(ctx context.Context) (string, error) {
	d, began := &drop{worker: l.workers[l.fate.IntN(len(l.workers))].Name}, time.Now()
	lasts := time.Duration(500+l.fate.IntN(1000)) * time.Millisecond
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

func (l *lab) removeWorker(ctx context.Context) (string, error) {
	w := l.workers[l.fate.IntN(len(l.workers))]
	if !l.order(ctx, l.fate, "remove "+w.Name, http.MethodDelete, "/api/v1/workers/"+w.Name, "") {
		return w.Name, errors.New("the command was not acknowledged")
	}
	return w.Name, l.untilUsed(ctx, w)
}
