package local

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// operatorFaults are the procedures of an operator whose right result is known only if nothing else
// happens meanwhile. A restore, for example, rightly reverts a worker that no replica can reach.
var operatorFaults = []Fault{
	{Name: "reload", Text: "all replicas reload a file with other timeouts, which replaces their worker connections", inject: (*localRunner).reloadChanged},
	{Name: "drain-registered", Text: "an application's only registered worker is drained, so that at most static workers remain", inject: (*localRunner).drainRegistered},
	{Name: "restore", Text: "a backup with other settings and a hold is restored while the held application is redeployed", inject: (*localRunner).restoreDuringRedeployment},
	{Name: "restore-moved", Text: "a backup is restored after a worker has registered another port, but before its first STATUS", inject: (*localRunner).restoreAfterMove},
	{Name: "undo", Text: "two pipelines change the settings and a token is revoked while the leader is killed; a revert and a restore follow",
		inject: (*localRunner).changeAndUndo, unsupported: requireOneVersion},
	{Name: "lose-application", Text: "an application's only worker crashes and is removed; the outage is forgotten and restored", inject: (*localRunner).loseApplication},
	{Name: "stop-site", Text: "the only worker of a host name shuts down; the name is forgotten and restored", inject: (*localRunner).stopSite, unsupported: requireOneVersion},
	{Name: "change-alias", Text: "two workers add a host name in turn, and remove it again, while leaders are killed", inject: (*localRunner).changeAlias, unsupported: requireOneVersion},
	{Name: "lose-balancer", Text: "a site's worker starts without its balancer, and `serve_without_site` is set and unset, while leaders are killed",
		inject: (*localRunner).loseBalancer, unsupported: requireFeature(feature.DeclaredSites)},
	{Name: "switch-primary", Text: "no database passes its health check for a while, and then the other one does",
		inject: (*localRunner).switchPrimary, unsupported: requireFeature(feature.Databases)},
}

func (l *localRunner) reloadChanged(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	files := map[*localcluster.Replica]string{}
	for _, r := range l.replicas {
		text, err := os.ReadFile(r.File)
		if err != nil {
			return "all", err
		}
		files[r] = string(text)
	}
	var errs []error
	for _, change := range []string{"upstream: {response_timeout: 90s}\n", ""} {
		for _, r := range l.replicas {
			errs = append(errs, os.WriteFile(r.File, []byte(files[r]+change), 0o600), l.sendOrderTo(ctx, r, reloadOrder))
		}
		errs = append(errs, l.randomDelay(ctx)())
	}
	// The target is not "all", because a reload must not excuse a replica that lags behind.
	return "the configuration", errors.Join(errs...)
}

func (l *localRunner) drainRegistered(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	w := l.registeredWorkerOf(feature.API)
	err := l.insist(ctx, l.rng, intentOrder("drain", w.Name, ""))
	if err == nil {
		l.inspectAfterDelay(ctx, w)
	}
	return w.Name, errors.Join(err, l.insist(ctx, l.rng, intentOrder("release", w.Name, "")))
}

// backUp takes a backup, and returns a function that restores it. The operator must be paused.
func (l *localRunner) backUp(ctx context.Context) (restore func() error, err error) {
	r, settings := l.replicas[l.rng.IntN(len(l.replicas))], l.operator.settings
	o := history.Operation{Kind: history.Order, Who: "operator", What: "backup", Via: r.Name, Began: time.Now(), Outcome: history.OK}
	backup, err := r.Backup(ctx)
	if err != nil {
		return nil, err
	}
	o.Ended = time.Now()
	l.record.Add(o)
	return func() error {
		l.operator.settings = settings
		return l.insist(ctx, l.rng, order{"restore", api.RestoreBackup.Request(api.RestoreRequest{Backup: backup})})
	}, nil
}

func (l *localRunner) restoreDuringRedeployment(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	w := l.randomShopWorker()
	release := intentOrder("release", w.Name, feature.Shop)
	defer func() { err = errors.Join(err, l.insist(ctx, l.rng, release)) }()
	if err := l.insist(ctx, l.rng, intentOrder("hold", w.Name, feature.Shop)); err != nil {
		return w.Name, err
	}
	restore, err := l.backUp(ctx)
	if err != nil {
		return w.Name, err
	}
	l.changeSettings(ctx, l.rng)
	err = l.insist(ctx, l.rng, release)
	w.MCMP.Undeploy(ctx, "", feature.Shop) // a worker repairs a failed message in its next status period
	err = errors.Join(err, restore())
	w.MCMP.Deploy(ctx, "", feature.Shop)
	if err == nil {
		l.inspectAfterDelay(ctx, w)
	}
	return w.Name, err
}

func (l *localRunner) restoreAfterMove(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	old := l.randomShopWorker()
	restore, err := l.backUp(ctx)
	if err != nil {
		return old.Name, err
	}
	crashed := time.Now()
	old.Kill()
	if err := l.awaitUnreachable(ctx, old); err != nil {
		return old.Name, err
	}
	registered, restored := make(chan struct{}), make(chan struct{})
	w, err := l.replaceWorker(old, workerStart{beforeStatus: sync.OnceFunc(func() {
		close(registered)
		<-restored
	})})
	if err != nil {
		return old.Name, err
	}
	<-registered // the worker's timeouts limit this wait
	err = errors.Join(syncutil.Sleep(ctx, reportDelay), restore())
	close(restored)
	l.awaitReturn(ctx, crashed, w)
	return w.Name, err
}

// awaitUnreachable waits until every replica knows that none of them can reach a worker.
func (l *localRunner) awaitUnreachable(ctx context.Context, w *worker) error {
	return localcluster.Wait(ctx, w.Name+" to be unreachable", func() error {
		syncutil.Sleep(ctx, 100*time.Millisecond)
		for _, r := range l.replicas {
			if k, err := r.Worker(ctx, w.Name); err != nil {
				return err
			} else if k == nil || k.Status != "unreachable" {
				return fmt.Errorf("%s does not report that", r.Name)
			}
		}
		return nil
	})
}

func (l *localRunner) loseApplication(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	old, crashed := l.registeredWorkerOf(feature.Solo), time.Now()
	old.Kill()
	lost := l.forgetAndRestoreOutage(ctx, old)
	w, err := l.replaceWorker(old, workerStart{})
	if err == nil {
		l.awaitReturn(ctx, crashed, w)
	}
	return old.Name, errors.Join(lost, err)
}

// forgetAndRestoreOutage causes an outage by removing a crashed worker, ends it, and restores it.
func (l *localRunner) forgetAndRestoreOutage(ctx context.Context, w *worker) error {
	if err := l.awaitUnreachable(ctx, w); err != nil {
		return err
	}
	if !l.sendOrder(ctx, l.rng, removeOrder(w.Name)) {
		return errors.New("the removal was not acknowledged")
	}
	restore, err := l.backUp(ctx)
	if err != nil {
		return err
	}
	if !l.sendOrder(ctx, l.rng, order{"forget " + w.spec.App, api.ForgetOutage.Request(api.ForgetOutageRequest{Context: w.spec.App})}) {
		return errors.New("forgetting the outage was not acknowledged")
	}
	if err := restore(); err != nil {
		return err
	}
	l.inspect(ctx, w)
	return nil
}
