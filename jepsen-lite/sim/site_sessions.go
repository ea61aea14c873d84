package sim

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// sessionInterval is the time between two requests of a local session.
const sessionInterval = 250 * time.Millisecond

// startLocalSessions keeps a session on each worker busy, through the replica of the worker's site,
// until the returned function is called.
func (sr *simRunner) startLocalSessions(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	for _, s := range sr.sites() {
		for _, w := range s.workers {
			if w.balancer == testBalancer {
				continue // only requests with the testers' cookie reach this worker
			}
			path := w.contexts[0].Path
			group.Go(func() { sr.runLocalSession(ctx, s.replica, w.name, path) })
		}
	}
	return func() {
		cancel()
		group.Wait()
	}
}

func (sr *simRunner) runLocalSession(ctx context.Context, r *Replica, worker, path string) {
	name, session := "user-of-"+worker, "local."+worker
	for syncutil.Sleep(ctx, sessionInterval) == nil {
		o := history.Operation{Kind: history.LocalSession, Who: name, Via: r.Name, What: "GET " + path + "/", Session: session, Began: time.Now(), Outcome: history.OK}
		o.ID = fmt.Sprintf("%s-%d", name, o.Began.UnixMilli())
		answer, err := r.forward(clientRequest{method: "GET", host: "localhost", target: path + "/", cookie: "JSESSIONID=" + session,
			request: request{id: o.ID, takes: time.Millisecond, session: session}})
		if err != nil {
			o.Outcome, o.Note = history.Refused, err.Error()
		}
		o.Worker, o.Ended = history.SessionWorker(answer), time.Now()
		sr.record.Add(o)
	}
}
