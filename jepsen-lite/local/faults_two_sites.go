package local

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// portalPath is the context path of both portals.
const portalPath = "/portal"

// portal is one of two sites that have the same path, and run only during rollOutTwoSites.
type portal struct{ host, oldWorker, newWorker string }

var portals = [2]portal{{"git.test", "git-old", "git-new"}, {"wiki.test", "wiki-old", "wiki-new"}}

func (p portal) String() string { return p.host + portalPath }

// rollOutTwoSites starts a rollout for each portal, rolls back one and finishes both. The leader is killed in
// between. Each change must affect only the portal that it names.
func (l *localRunner) rollOutTwoSites(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	good, bad := portals[0], portals[1]
	if l.rng.IntN(2) == 0 {
		good, bad = bad, good
	}
	workers, err := l.startPortals(ctx)
	defer func() { err = errors.Join(err, l.removePortals(ctx, workers)) }()
	if err != nil {
		return good.host, err
	}
	start := func(p portal) order {
		return order{"start " + p.String(), api.StartRollout.Request(api.RolloutRequest{Context: p.String(), ToWorkers: []string{p.newWorker},
			Steps: []int{100}, Interval: new(float64), MinRequests: new(int)})}
	}
	action := func(p portal) api.RolloutActionRequest { return api.RolloutActionRequest{Context: p.String()} }
	for _, step := range []struct {
		order
		wantGood, wantBad string // the worker that must get new sessions afterwards; empty for either of the portal's
	}{
		{start(good), good.newWorker, ""},
		{start(bad), good.newWorker, bad.newWorker},
		{order{"rollback " + bad.String(), api.RollBackRollout.Request(action(bad))}, good.newWorker, bad.oldWorker},
		{order{"finish " + bad.String(), api.FinishRollout.Request(action(bad))}, good.newWorker, bad.oldWorker},
		{order{"finish " + good.String(), api.FinishRollout.Request(action(good))}, good.newWorker, bad.oldWorker},
	} {
		if err := l.insist(ctx, l.rng, step.order); err != nil {
			return good.host, err
		}
		if l.rng.IntN(3) == 0 {
			if _, err := l.killLeader(ctx); err != nil {
				return good.host, err
			}
		}
		if err := l.awaitFirstSteps(ctx); err != nil {
			return good.host, err
		}
		l.visitPortal(ctx, good, step.wantGood)
		l.visitPortal(ctx, bad, step.wantBad)
	}
	return good.host, nil
}

// awaitFirstSteps waits until all rollouts have begun their first step, and all replicas have applied that.
func (l *localRunner) awaitFirstSteps(ctx context.Context) error {
	if err := l.awaitCaughtUp(ctx); err != nil {
		return err
	}
	return localcluster.Wait(ctx, "the first step of each rollout", func() error {
		for _, r := range l.cluster.Running() {
			list, _, err := api.ListRollouts.Call(ctx, r, endpoint.None{})
			if err != nil {
				return err
			}
			if slices.ContainsFunc(list.Rollouts, func(x api.Rollout) bool { return x.Step == 0 }) {
				return errors.New(r.Name + " has a rollout before its first step")
			}
		}
		return nil
	})
}

// startPortals returns the workers that it has started, also if there is an error.
func (l *localRunner) startPortals(ctx context.Context) (workers []*worker, err error) {
	for _, p := range portals {
		for _, name := range []string{p.oldWorker, p.newWorker} {
			w, err := l.newWorker(feature.Worker{Name: name, App: portalPath, Host: p.host}, false, workerStart{})
			if err != nil {
				return workers, err
			}
			w.Register()
			workers = append(workers, w)
		}
	}
	return workers, l.awaitRoutable(ctx, workers...)
}

// removePortals ends the live versions and the drains that are left, and shuts the workers down.
func (l *localRunner) removePortals(ctx context.Context, workers []*worker) error {
	err := l.endLiveVersions(ctx)
	for _, w := range workers {
		err = errors.Join(err, l.insist(ctx, l.rng, intentOrder("release", w.Name, w.spec.App)))
		leaving := time.Now()
		err = errors.Join(err, l.insist(ctx, l.rng, intentOrder("release", w.Name, "")), w.Leave(ctx))
		l.record.Add(history.Operation{Kind: history.Down, Who: w.Name, What: history.InOrder, Began: leaving, Ended: time.Now()})
	}
	return err
}

// visitPortal starts a session at each running replica. An empty want accepts either of the portal's workers.
func (l *localRunner) visitPortal(ctx context.Context, p portal, want string) {
	for _, r := range l.cluster.Running() {
		o := l.requestSite(ctx, r, p.host, portalPath, "")
		o.Kind, o.Want = history.RunningSite, want
		if want == "" {
			o.Want = p.oldWorker + " " + p.newWorker
		}
		l.record.Add(o)
	}
}
