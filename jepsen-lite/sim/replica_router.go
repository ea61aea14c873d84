package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// router maintains a replica's routing table, as package proxy does.
type router struct {
	net   *memnet.Process
	born  time.Time
	table atomic.Pointer[route.Table]

	// awaited has the nodes that have refused a health check's connection, and have sent no STATUS
	// since. It stands in for the restart gates, but does not affect routing.
	awaited sync.Map

	mu       sync.Mutex // serializes changes to table
	follower route.Updater
}

func newRouter(net *memnet.Process, s *fsm.State) *router {
	r := &router{net: net, born: time.Now()}
	r.table.Store(route.Compile(s, route.Options{}))
	return r
}

func (r *router) updateTable(next func(*route.Table) (*route.Table, []fsm.JVMRoute)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t, _ := next(r.table.Load()); t != nil {
		r.table.Store(t)
	}
}

func (r *router) apply(a raftnode.Applied, _ fsm.Entry, results []fsm.Result) {
	r.updateTable(func(t *route.Table) (*route.Table, []fsm.JVMRoute) { return r.follower.Apply(t, a.State, results) })
}

func (r *router) reset(a raftnode.Applied) {
	r.updateTable(func(t *route.Table) (*route.Table, []fsm.JVMRoute) { return r.follower.Reset(t, a.State) })
}

func (r *router) override(c fsm.Command) {
	r.updateTable(func(t *route.Table) (*route.Table, []fsm.JVMRoute) { return r.follower.Override(t, c) })
}

func (r *router) agreed(worker fsm.JVMRoute) {
	r.updateTable(func(t *route.Table) (*route.Table, []fsm.JVMRoute) { return r.follower.Agreed(t, worker) })
}

// checkWorker connects to a worker and records in the table whether it is reachable.
func (r *router) checkWorker(ctx context.Context, worker string) error {
	t := r.table.Load()
	n := t.Node(worker)
	if n == nil {
		return fmt.Errorf("check %s: not registered", worker)
	}
	c := n.Record().Config
	err := r.connect(ctx, c.Host, c.Port)
	t.SetSuspect(n, err != nil)
	if errors.Is(err, syscall.ECONNREFUSED) {
		r.awaited.Store(n, true)
	}
	return err
}

// checkAfterStatus is checkWorker for a worker that has just sent STATUS.
func (r *router) checkAfterStatus(ctx context.Context, worker fsm.JVMRoute) error {
	r.awaited.Delete(r.table.Load().Node(string(worker)))
	return r.checkWorker(ctx, string(worker))
}

func (r *router) isAwaited(n *route.Node) bool {
	_, ok := r.awaited.Load(n)
	return ok
}

// runHealthChecks checks the workers every 5 s until ctx is done, as the proxy does. Static workers
// and those of other sites send no STATUS message that would cause a check.
func (r *router) runHealthChecks(ctx context.Context) error {
	for syncutil.Sleep(ctx, 5*time.Second) == nil {
		var checks sync.WaitGroup
		for _, n := range r.table.Load().Nodes() {
			checks.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				_ = r.checkWorker(ctx, n.Route) // the result is in the table
			})
		}
		checks.Wait()
	}
	return nil
}

func (r *router) connect(ctx context.Context, host string, port int) error {
	conn, err := r.net.Dial(ctx, hostPort(host, port))
	if err != nil {
		return err
	}
	return conn.Close()
}

func (r *router) inFlight(worker fsm.JVMRoute, p fsm.Path) int {
	return int(r.table.Load().InFlight(worker, p))
}

func (r *router) isReachable(worker fsm.JVMRoute) bool {
	n := r.table.Load().Node(string(worker))
	return n != nil && !n.Suspect()
}

// report returns the status that the replica shares with its peers.
func (r *router) report() raftnode.Report {
	rep := raftnode.Report{Ready: true}
	t := r.table.Load()
	for _, n := range t.Nodes() {
		if n.Suspect() {
			rep.Unreachable = append(rep.Unreachable, fsm.JVMRoute(n.Route))
		}
	}
	for _, f := range t.InFlightAll() {
		rep.InFlight = append(rep.InFlight, raftnode.InFlight{Route: f.Route, Context: f.Path, Requests: f.Requests})
	}
	return rep
}
