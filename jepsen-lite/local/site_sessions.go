package local

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// localSessions holds the sessions of one site fault.
type localSessions struct {
	record *history.Writer
	client *http.Client
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
}

// startLocalSessions keeps a session on each worker busy, through the replica of the worker's site.
// It leaves out the workers that a session ID alone does not select.
func (l *localRunner) startLocalSessions(ctx context.Context, all []*location) *localSessions {
	transport := &http.Transport{MaxIdleConnsPerHost: l.Workers + 10}
	s := &localSessions{record: l.record, client: &http.Client{Transport: transport, CheckRedirect: keepRedirect, Timeout: responseTimeout}}
	s.ctx, s.cancel = context.WithCancel(ctx)
	for _, at := range all {
		for _, w := range at.workers {
			if w.spec.OptIn == "" && w.spec.AffinityCookie == "" && w.Name != feature.Impostor {
				s.group.Go(func() { s.newSession(at.replica, w.Name, w.spec.App).Run(s.ctx, s.record) })
			}
		}
	}
	return s
}

// addOnceServed starts a session as soon as the replica serves an application that a worker has just
// deployed. The session ends with the replica's process, which may be alone in knowing of it.
func (s *localSessions) addOnceServed(r *localcluster.Replica, worker, app string) {
	process := r.Process()
	session := s.newSession(r, worker, app)
	session.HasEnded = func() bool { return r.Process() != process }
	s.group.Go(func() {
		if s.awaitServed(s.ctx, r, worker, app) == nil {
			session.Run(s.ctx, s.record)
		}
	})
}

// awaitServed waits until the replica sends a session of the worker's application to that worker.
func (s *localSessions) awaitServed(ctx context.Context, r *localcluster.Replica, worker, app string) error {
	return localcluster.Wait(ctx, r.Name+" to route to "+worker, func() error {
		got, err := s.send(r, feature.HostOf(worker), app, "", "local."+worker)
		if err == nil && got != worker {
			err = fmt.Errorf("%s responded", got)
		}
		if err != nil {
			syncutil.Sleep(ctx, 100*time.Millisecond) // poll less often than Wait does
		}
		return err
	})
}

func (s *localSessions) stop() {
	s.cancel()
	s.group.Wait()
	s.client.CloseIdleConnections()
}

func (s *localSessions) newSession(r *localcluster.Replica, worker, app string) sites.Session {
	return sites.Session{Replica: r.Name, Worker: worker, App: app, Send: func(id, session string) (string, error) {
		return s.send(r, feature.HostOf(worker), app, id, session)
	}}
}

// send sends a request of a session and returns the worker that responded. Stopping the sessions
// does not cancel it, so that it has a real outcome.
func (s *localSessions) send(r *localcluster.Replica, host, app, id, session string) (worker string, err error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+r.Traffic+app+"/", nil)
	if err != nil {
		return "", err
	}
	request.Host = host
	request.Header.Set("X-Id", id)
	request.AddCookie(&http.Cookie{Name: sessionCookie, Value: session})
	response, err := s.client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", response.StatusCode)
	}
	return response.Header.Get("X-Worker"), err
}
