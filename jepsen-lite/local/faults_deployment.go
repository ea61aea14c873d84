package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/standin"
)

// deploymentFaults kill the leader while a new version is being deployed.
var deploymentFaults = []Fault{
	{Name: "rollout", Text: "a rollout completes and is rolled back, and the leader is killed at every transition",
		inject: (*localRunner).rollOutAndBack, unsupported: requireFeature(feature.Rollouts)},
	{Name: "bad-canary", Text: "a failing version is rolled back automatically, and the leader is killed at every transition",
		inject: (*localRunner).rollOutBadVersion, unsupported: requireFeature(feature.Rollouts)},
	{Name: "two-rollouts", Text: "two sites at one path are rolled out at once, and one is rolled back while leaders are killed",
		inject: (*localRunner).rollOutTwoSites, unsupported: requireOneVersion},
	{Name: "roll", Text: "quorate workers roll restarts three workers, and the leader is killed meanwhile", inject: (*localRunner).rollWorkers,
		unsupported: func(c Config) error { return cmp.Or(requireShell(), requireFeature(feature.Rollouts)(c)) }},
	{Name: "bad-roll", Text: "quorate workers roll deploys a version that fails, hangs or cuts off responses, and the leader is killed meanwhile",
		inject: (*localRunner).rollBadVersion, unsupported: func(c Config) error { return cmp.Or(requireShell(), requireOneVersion(c)) }},
	{Name: "bad-rollout", Text: "quorate rollout start deploys a version that fails, hangs or cuts off responses, and the leader is killed meanwhile",
		inject: (*localRunner).rollOutBadRelease, unsupported: requireOneVersion},
	{Name: "next-release", Text: "a replaced version keeps running through a release, a restore and a leader's crash, until its workers get the next one",
		inject: (*localRunner).releaseTwice, unsupported: requireOneVersion},
	{Name: "neighbors", Text: "staging and production deploy at the same time, beside applications with the same domains or another cookie name, and the leader is killed",
		inject: (*localRunner).deployBesideNeighbors, unsupported: func(c Config) error { return cmp.Or(requireOneVersion(c), requireFeature(feature.Staging)(c)) }},
}

func requireShell() error {
	_, err := exec.LookPath("sh")
	return err
}

// rolloutOrder returns the order for an action on the rollout of feature.Shop.
func rolloutOrder(action string, e endpoint.Endpoint[api.RolloutActionRequest, api.RolloutResult]) order {
	return order{action + " " + feature.Shop, e.Request(api.RolloutActionRequest{Context: feature.Shop, Balancer: feature.DefaultBalancer})}
}

func (l *localRunner) rollOutAndBack(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	w := l.randomShopWorker()
	return w.Name, l.rollOut(ctx, w, "complete")
}

func (l *localRunner) rollOutBadVersion(ctx context.Context) (string, error) {
	w := l.randomShopWorker()
	return w.Name, l.whileSick(ctx, []*worker{w}, func() error { return l.rollOut(ctx, w, "rolled_back") })
}

// rollOut runs a rollout to w until it reaches a state, rolls it back, and returns w to service. If that
// state is rolled_back, w fails its requests. The operator must be paused.
func (l *localRunner) rollOut(ctx context.Context, w *worker, want string) error {
	start := api.RolloutRequest{Context: feature.Shop, Balancer: feature.DefaultBalancer, ToWorkers: []string{w.Name}}
	if err := l.insist(ctx, l.rng, order{"start " + feature.Shop, api.StartRollout.Request(start)}); err != nil {
		return err
	}
	if want == "rolled_back" {
		w.version.Store(failingVersion)
	}
	last := api.Rollout{Step: -1}
	err := localcluster.Wait(ctx, "the end of the rollout", func() error {
		r := l.replicas[l.rng.IntN(len(l.replicas))]
		u := localcluster.NewUser(r.Traffic) // some runs have no clients
		u.Send(http.MethodGet, "GET /shop/plain HTTP/1.1\r\nHost: "+feature.Host+"\r\n\r\n")
		u.HangUp()
		list, _, err := api.ListRollouts.Call(ctx, r, endpoint.None{})
		if err != nil || len(list.Rollouts) == 0 {
			return cmp.Or(err, errors.New("there is no rollout"))
		}
		if now := list.Rollouts[0]; now.Step != last.Step || now.State != last.State {
			if _, err := l.killLeader(ctx); err != nil {
				return err
			}
			last = now
		}
		if last.State == "running" {
			return errors.New("it is " + list.Rollouts[0].Progress() + ": " + list.Rollouts[0].Waiting)
		}
		return nil
	})
	if err == nil && last.State != want {
		err = fmt.Errorf("the rollout is %s instead of %s: %s", last.State, want, last.Reason)
	}
	if err = errors.Join(err, l.insist(ctx, l.rng, rolloutOrder("rollback", api.RollBackRollout))); err == nil && want != "rolled_back" {
		_, err = l.killLeader(ctx)
	}
	l.inspect(ctx, w)
	return errors.Join(err, l.insist(ctx, l.rng, rolloutOrder("finish", api.FinishRollout)), l.endLiveVersions(ctx))
}

// endLiveVersions lets all workers get new sessions again.
func (l *localRunner) endLiveVersions(ctx context.Context) error {
	if err := l.awaitCaughtUp(ctx); err != nil {
		return err
	}
	list, _, err := api.ListRollouts.Call(ctx, l.cluster.Running()[0], endpoint.None{})
	for _, v := range list.LiveVersions {
		err = errors.Join(err, l.insist(ctx, l.rng, setLiveOrder(api.LiveVersionRequest{Context: v.Application, Balancer: v.Balancer, All: true})))
	}
	return err
}

func setLiveOrder(q api.LiveVersionRequest) order {
	return order{"set-live " + q.Context, api.SetLiveVersion.Request(q)}
}

func (l *localRunner) rollWorkers(ctx context.Context) (string, error) {
	defer l.pauseOperator(ctx)()
	names := []string{l.workers[0].Name, l.workers[1].Name, l.workers[2].Name}
	via, killAt := l.randomReplica(), names[l.rng.IntN(len(names))]
	var rolled, restarted error
	returned := func() {} // records the end of the previous worker's downtime
	err := standin.Deploy(func(command []string) {
		// Some clients never end their sessions, so the drains time out.
		code, _, stderr, err := via.Run(slices.Concat([]string{"workers", "roll", "--context", feature.Shop, "--worker", strings.Join(names, ","),
			"--drain-timeout", "300ms", "--force", "--settle", "0s", "--timeout", "30s", "--"}, command)...)
		if rolled = err; code != 0 {
			rolled = fmt.Errorf("quorate workers roll: %s", stderr)
		}
	}, func(name string) error {
		returned()
		old := l.workers[slices.Index(names, name)]
		stopped := shutDown(ctx, old)
		w, err := l.replaceWorker(old, l.randomStart(old))
		if err == nil {
			returned = sync.OnceFunc(func() { l.awaitReturn(ctx, stopped, w) })
		}
		if err == nil && name == killAt {
			_, err = l.killLeader(ctx)
		}
		restarted = errors.Join(restarted, err)
		return err
	})
	if err = errors.Join(err, restarted, rolled); err != nil {
		for _, name := range names {
			l.insist(ctx, l.rng, intentOrder("release", name, ""))
		}
	}
	returned()
	return strings.Join(names, ", "), err
}
