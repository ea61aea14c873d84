package local

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// forum is a site whose clients use its host name, whether or not its workers register that.
var forum = portal{"forum.test", "forum1", "forum2"}

// changeAlias adds a host name to the forum's workers, one after the other, and removes it again. While one
// is drained, the other must receive the visitors. The leader is killed in between.
func (l *localRunner) changeAlias(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	if err := l.awaitCaughtUp(ctx); err != nil {
		return forum.host, err
	}
	settings, _, err := api.GetSettings.Call(ctx, l.cluster.Running()[0], api.AtRequest{})
	if err != nil {
		return forum.host, err
	}
	requiresAlias := slices.ContainsFunc(settings.Keys, func(k api.SharedKey) bool { return strings.HasSuffix(k.Key, "use_alias") && k.Value == "true" })
	requiresAlias = requiresAlias || l.features.Has(feature.DeclaredSites)
	names, workers := []string{forum.oldWorker, forum.newWorker}, make([]*worker, 2)
	defer func() {
		err = errors.Join(err, l.removePortals(ctx, slices.DeleteFunc(workers, func(w *worker) bool { return w == nil })))
	}()
	for i, name := range names {
		workers[i], err = l.startForumWorker(ctx, name, "default-host")
		if err != nil {
			return name, err
		}
	}
	aliases := []string{forum.host, forum.host, "default-host", "default-host"}
	lastStep := len(aliases) - 1
	forget := order{"forget " + forum.host, api.ForgetHosts.Request(api.ForgetHostsRequest{Hosts: []string{forum.host}})}
	for step, alias := range aliases {
		i := step % 2
		workers[i], err = l.restartDrained(ctx, workers[i], alias)
		if err == nil && l.rng.IntN(3) == 0 {
			_, err = l.killLeader(ctx)
		}
		if err == nil {
			err = l.awaitCaughtUp(ctx)
		}
		if err != nil {
			return names[i], err
		}
		if step == lastStep { // the name would otherwise stay remembered, and get 404
			if err := l.insist(ctx, l.rng, forget); err != nil {
				return forum.host, err
			}
			if err := l.awaitCaughtUp(ctx); err != nil {
				return forum.host, err
			}
		}
		if other := workers[1-i]; !requiresAlias || other.spec.Host == forum.host {
			l.visitPortal(ctx, forum, other.Name)
		}
		if err := l.insist(ctx, l.rng, intentOrder("release", names[i], "")); err != nil {
			return names[i], err
		}
	}
	return forum.host, nil
}

func (l *localRunner) startForumWorker(ctx context.Context, name, alias string) (*worker, error) {
	w, err := l.newWorker(feature.Worker{Name: name, App: portalPath, Host: alias}, false, workerStart{})
	if err != nil {
		return nil, err
	}
	w.Register()
	return w, l.awaitRoutable(ctx, w)
}

// restartDrained drains a worker and restarts it with another alias. It returns the incarnation that is
// running, if there is one.
func (l *localRunner) restartDrained(ctx context.Context, w *worker, alias string) (*worker, error) {
	if err := l.insist(ctx, l.rng, intentOrder("drain", w.Name, "")); err != nil {
		return w, err
	}
	leaving := time.Now()
	err := w.Leave(ctx)
	l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, What: history.InOrder, Began: leaving, Ended: time.Now()})
	if err != nil {
		return nil, err
	}
	return l.startForumWorker(ctx, w.Name, alias)
}
