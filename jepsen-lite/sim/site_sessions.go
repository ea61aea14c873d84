package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// sessionInterval is the time between two requests of a local session.
const sessionInterval = 250 * time.Millisecond

// localSessions holds the sessions of one site fault.
type localSessions struct {
	sr     *simRunner
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
}

// startLocalSessions keeps a session on each worker busy, through the replica of the worker's site.
func (sr *simRunner) startLocalSessions(ctx context.Context) *localSessions {
	l := &localSessions{sr: sr}
	l.ctx, l.cancel = context.WithCancel(ctx)
	for _, s := range sr.sites() {
		for _, w := range s.workers {
			if w.balancer == testBalancer {
				continue // only requests with the testers' cookie reach this worker
			}
			path := w.contexts[0].Path
			l.group.Go(func() { sr.runLocalSession(l.ctx, s.replica, w.name, path, acrossRestarts) })
		}
	}
	return l
}

// addOnceDeployed starts a session as soon as the replica serves an application that a worker has
// just deployed. The session ends with the replica's process, which may be alone in knowing of it.
func (l *localSessions) addOnceDeployed(r *Replica, worker, path string) {
	p := r.process.Load()
	isDeployed := func() error {
		n := p.router.table.Load().Record(fsm.JVMRoute(worker))
		if n == nil || n.Context("", fsm.Path(path)) == nil || n.Context("", fsm.Path(path)).Status != fsm.Enabled {
			return errors.New("not deployed yet")
		}
		return nil
	}
	l.group.Go(func() {
		if l.sr.poll(l.ctx, stepTimeout, isDeployed) == nil {
			l.sr.runLocalSession(l.ctx, r, worker, path, p)
		}
	})
}

func (l *localSessions) stop() {
	l.cancel()
	l.group.Wait()
}

// acrossRestarts is the argument of runLocalSession for a session that outlasts the replica's process.
var acrossRestarts *process

// runLocalSession sends the requests of a session until ctx is done, or the replica has a process
// other than the given one.
func (sr *simRunner) runLocalSession(ctx context.Context, r *Replica, worker, path string, only *process) {
	name, session := "user-of-"+worker, "local."+worker
	for syncutil.Sleep(ctx, sessionInterval) == nil && (only == acrossRestarts || only == r.process.Load()) {
		o := history.Operation{Kind: history.LocalSession, Who: name, Via: r.Name, What: "GET " + path + "/", Session: session, Began: time.Now(), Outcome: history.OK}
		o.ID = fmt.Sprintf("%s%s-%d", name, path, o.Began.UnixMilli())
		answer, err := r.forward(clientRequest{method: "GET", host: "localhost", target: path + "/", cookie: "JSESSIONID=" + session,
			request: request{id: o.ID, takes: time.Millisecond, session: session}})
		if err != nil {
			o.Outcome, o.Note = history.Refused, err.Error()
		}
		o.Worker, o.Ended = history.SessionWorker(answer), time.Now()
		sr.record.Add(o)
	}
}
