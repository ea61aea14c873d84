package local

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// loseBalancer starts a worker of a declared site without its balancer. It must get requests only while
// shared.serve_without_site is set. The leader is killed in between.
func (l *localRunner) loseBalancer(ctx context.Context) (who string, err error) {
	defer l.pauseOperator(ctx)()
	stray := feature.Stray
	w, err := l.newWorker(stray, false, workerStart{})
	if err != nil {
		return stray.Name, err
	}
	defer func() { err = errors.Join(err, l.removePortals(ctx, []*worker{w})) }()
	w.Register()
	if err := l.awaitRoutable(ctx, w); err != nil {
		return stray.Name, err
	}
	for _, isServed := range []bool{false, true, false} {
		settings := api.SettingsRequest{Configuration: fmt.Appendf(nil, "shared: {serve_without_site: %t}", isServed), Force: true}
		err := l.insist(ctx, l.rng, order{"apply settings", api.ChangeSettings.Request(settings)})
		if err == nil && l.rng.IntN(3) == 0 {
			_, err = l.killLeader(ctx)
		}
		if err == nil {
			err = l.awaitCaughtUp(ctx)
		}
		if err == nil {
			err = l.awaitLeftOutProblem(ctx, !isServed)
		}
		if err != nil {
			return stray.Name, err
		}
		for _, r := range l.cluster.Running() {
			o := l.requestSite(ctx, r, feature.StrayHost, stray.App, "JSESSIONID=0."+stray.Name)
			o.Kind = history.DeclaredSite
			if isServed {
				o.Kind, o.Want = history.RunningSite, stray.Name
			}
			l.record.Add(o)
		}
	}
	return stray.Name, nil
}

// awaitLeftOutProblem waits until every running replica reports a worker that is left out, or until none does.
func (l *localRunner) awaitLeftOutProblem(ctx context.Context, want bool) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return localcluster.Wait(ctx, "the status of a worker without a site", func() error {
		for _, r := range l.cluster.Running() {
			s, err := r.Status(ctx)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == problem.WorkerWithoutSite }) != want {
				return fmt.Errorf("%s has the problems %q", r.Name, localcluster.Problems(s.Problems))
			}
		}
		return nil
	})
}
