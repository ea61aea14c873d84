package local

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
)

// stoppedSite is the only worker of a site that runs briefly. No other worker has its host name.
var stoppedSite = feature.Worker{Name: "sso1", App: "/login", Host: "sso.test"}

// stopSite leaves a remembered host name, which is requested after this and every later fault.
func (l *localRunner) stopSite(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	w, err := l.newWorker(stoppedSite, false, workerStart{})
	if err != nil {
		return stoppedSite.Name, err
	}
	w.Register()
	err = l.awaitRoutable(ctx, w)
	leaving := time.Now()
	err = errors.Join(err, w.Leave(ctx))
	l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, What: history.InOrder, Began: leaving, Ended: time.Now()})
	if err != nil {
		return w.Name, err
	}
	l.visitStoppedSite(ctx)
	err = l.forgetAndRestoreHost(ctx)
	l.operator.hasStoppedSite = err == nil
	return w.Name, err
}

func (l *localRunner) forgetAndRestoreHost(ctx context.Context) error {
	restore, err := l.backUp(ctx)
	if err != nil {
		return err
	}
	forget := order{"forget " + stoppedSite.Host, api.ForgetHosts.Request(api.ForgetHostsRequest{Hosts: []string{stoppedSite.Host}})}
	if !l.sendOrder(ctx, l.rng, forget) {
		return errors.New("forgetting the host name was not acknowledged")
	}
	if err := restore(); err != nil {
		return err
	}
	return l.awaitCaughtUp(ctx)
}

// awaitCaughtUp waits until all running replicas have applied the changes so far.
func (l *localRunner) awaitCaughtUp(ctx context.Context) error {
	return localcluster.Wait(ctx, "all replicas to apply the change", runner.CaughtUp(l.cluster.Running, stateReader(ctx)))
}

// visitStoppedSite asks each running replica for another site's path under the stopped site's name.
// Unlike a survey, it does not retry, because a single forwarded request is a leak.
func (l *localRunner) visitStoppedSite(ctx context.Context) {
	for _, r := range l.cluster.Running() {
		o := l.requestSite(ctx, r, stoppedSite.Host, feature.Shop, "")
		o.Kind = history.StoppedSite
		l.record.Add(o)
	}
}

// requestSite sends one request with an optional cookie, and returns an operation without a kind.
func (l *localRunner) requestSite(ctx context.Context, r *localcluster.Replica, host, app, cookie string) history.Operation {
	o := history.Operation{Who: "visitor", What: "GET " + host + app + "/", Via: r.Name, Began: time.Now(), Outcome: history.OK}
	if cookie != "" {
		o.What += " with " + cookie
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	response, err := l.visit(ctx, oneTimeClient, r, host, app+"/", cookie)
	if err != nil {
		o.Outcome, o.Note = history.Unknown, err.Error()
	}
	if response != nil {
		o.Worker = response.Header.Get("X-Worker")
	}
	o.Ended = time.Now()
	return o
}
