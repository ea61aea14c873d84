package sim

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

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
			if w.balancer == testBalancer || w.name == feature.Impostor {
				continue // a session ID alone does not select this worker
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
	sites.Session{
		Replica: r.Name, Worker: worker, App: path,
		HasEnded: func() bool { return only != acrossRestarts && only != r.process.Load() },
		Send: func(id, session string) (string, error) {
			answer, err := r.forward(clientRequest{method: "GET", host: feature.HostOf(worker), target: path + "/", cookie: "JSESSIONID=" + session,
				id: id, takes: time.Millisecond, session: session})
			return history.SessionWorker(answer), err
		},
	}.Run(ctx, sr.record)
}
