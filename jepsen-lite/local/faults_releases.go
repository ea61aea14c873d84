package local

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/standin"
)

// The application that runs only during the faults of this file.
const (
	newsHost = "news.test"
	newsPath = "/news"
	newsApp  = newsHost + newsPath
)

// newsSite holds the running workers of newsApp. The domain of each is its name without "news-" and the digit.
type newsSite struct {
	*localRunner
	running map[string]*worker
}

// withNewsSite pauses the operator, starts workers with a good version, and calls f. It then removes the site.
func (l *localRunner) withNewsSite(ctx context.Context, names []string, f func(newsSite) error) (err error) {
	defer l.pauseOperator(ctx)()
	s := newsSite{l, map[string]*worker{}}
	defer func() { err = errors.Join(err, l.removePortals(ctx, slices.Collect(maps.Values(s.running)))) }()
	if err := s.deploy(ctx, goodVersion, names...); err != nil {
		return err
	}
	return f(s)
}

// deploy starts or restarts workers, and waits until they have registered.
func (s newsSite) deploy(ctx context.Context, v version, names ...string) error {
	for _, name := range names {
		began, old := time.Now(), s.running[name]
		if old != nil {
			shutDown(ctx, old)
		}
		domain := strings.TrimPrefix(name[:len(name)-1], "news-")
		w, err := s.newWorker(feature.Worker{Name: name, App: newsPath, Host: newsHost, Domain: domain}, false, workerStart{})
		if err != nil {
			return err
		}
		w.version.Store(v)
		w.Register()
		s.running[name] = w
		err = s.awaitRoutable(ctx, w)
		if old != nil {
			s.record.Add(history.Operation{Kind: history.Down, Who: name, Began: began, Ended: time.Now()})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var finishNewsRollout = order{"finish " + newsApp, api.FinishRollout.Request(api.RolloutActionRequest{Context: newsApp})}

// rollBadVersion runs a roll that must stop at its first worker.
func (l *localRunner) rollBadVersion(ctx context.Context) (string, error) {
	names, v, via := []string{"news-blue1", "news-blue2", "news-blue3"}, l.randomBadVersion(), l.randomReplica()
	return newsApp + " " + string(v), l.withNewsSite(ctx, names, func(s newsSite) error {
		err := s.deployBadVersion(ctx, "roll", v, names[0], func(deploy func(name string) error) (result commandResult) {
			err := standin.Deploy(func(script []string) {
				result = runCommand(via, slices.Concat([]string{"workers", "roll", "--context", newsApp, "--idle", "0s", "--settle", "1s",
					"--observe", "1m", "--deadline", "90s", "--"}, script)...)
			}, deploy)
			result.err = errors.Join(result.err, err)
			return result
		})
		return errors.Join(err, runCommand(via, "workers", "roll", "--context", newsApp, "--abandon").err)
	})
}

// rollOutBadRelease runs a rollout that must be rolled back.
func (l *localRunner) rollOutBadRelease(ctx context.Context) (string, error) {
	const old, canary = "news-blue1", "news-green1"
	v, via := l.randomBadVersion(), l.randomReplica()
	return newsApp + " " + string(v), l.withNewsSite(ctx, []string{old}, func(s newsSite) error {
		err := s.deployBadVersion(ctx, "rollout", v, canary, func(deploy func(name string) error) commandResult {
			if err := deploy(canary); err != nil {
				return commandResult{err: err}
			}
			return runCommand(via, "rollout", "start", newsApp, "--to", "green", "--steps", "50,100", "--interval", "1s", "--min-requests", "20", "--deadline", "90s")
		})
		if err == nil {
			err = s.expectServer(ctx, old)
		}
		return errors.Join(err, s.abortRollout(ctx))
	})
}

func (l *localRunner) randomBadVersion() version {
	return []version{failingVersion, hangingVersion, truncatingVersion}[l.rng.IntN(3)]
}

// A commandResult is the end of a quorate command. The error is set if it could not run.
type commandResult struct {
	code   int
	output string
	err    error
}

func runCommand(via *localcluster.Replica, args ...string) commandResult {
	code, stdout, stderr, err := via.Run(args...)
	return commandResult{code, stdout + stderr, err}
}

// deployBadVersion calls run while visitors arrive, and kills the leader soon after the first worker has the
// version. It records the result, in which only that worker may have the version.
func (s newsSite) deployBadVersion(ctx context.Context, method string, v version, first string, run func(deploy func(name string) error) commandResult) error {
	defer s.startVisitors(ctx, newsHost, newsPath, 25, healTimeout)()
	o := history.Operation{Kind: history.BadDeployment, Who: "operator", What: method + " of a " + string(v) + " version", Want: first, Began: time.Now()}
	var updated []string
	var result commandResult
	deployed, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		result = run(func(name string) error {
			updated = append(updated, name)
			if len(updated) == 1 {
				defer close(deployed)
			}
			return s.deploy(ctx, v, name)
		})
	}()
	var killErr error
	select {
	case <-deployed:
		syncutil.Sleep(ctx, time.Duration(500+s.rng.IntN(2500))*time.Millisecond)
		_, killErr = s.killLeader(ctx)
	case <-ended:
	}
	<-ended // the command has a deadline
	if result.err != nil || updated == nil {
		return errors.Join(result.err, errors.New("nothing was deployed: "+result.output))
	}
	o.Saw, o.Ended, o.Outcome = strings.Join(updated, " "), time.Now(), history.OK
	if result.code != 0 {
		o.Outcome, o.Note = history.Refused, result.output
	}
	s.record.Add(o)
	if result.code != 0 && !strings.Contains(result.output, "among comparable requests") {
		return errors.Join(killErr, errors.New("the command has failed for another reason than its version: "+result.output))
	}
	return killErr
}

// releaseTwice rolls out to green and then to blue. In between, the first version must get no session,
// whether it runs on an old or a new worker. Finally, an operator goes back to green.
func (l *localRunner) releaseTwice(ctx context.Context) (string, error) {
	const blue1, blue2, green1 = "news-blue1", "news-blue2", "news-green1"
	return newsApp, l.withNewsSite(ctx, []string{blue1, green1}, func(s newsSite) error {
		startOrder := func(domain string) order {
			return order{"start " + newsApp, api.StartRollout.Request(api.RolloutRequest{Context: newsApp, To: domain, SkipJudgement: s.rng.IntN(2) == 0,
				Steps: []int{100}, Interval: new(float64), MinRequests: new(int)})}
		}
		start := func(domain string) error {
			return errors.Join(s.insist(ctx, s.rng, startOrder(domain)), s.awaitFirstSteps(ctx))
		}
		startTooEarly := func() error {
			if s.sendOrder(ctx, s.rng, startOrder("blue")) {
				return errors.New("a rollout to the replaced version has started")
			}
			return nil
		}
		finish := func() error { return s.insist(ctx, s.rng, finishNewsRollout) }
		killAt := s.rng.IntN(8)
		for i, step := range []struct {
			do   func() error
			want string // the workers that may get new sessions afterwards
		}{
			{func() error { return start("green") }, green1},
			{finish, green1},
			{func() error { return s.restoreAfter(ctx, intentOrder("release", blue1, newsPath)) }, green1},
			{func() error { return s.deploy(ctx, goodVersion, blue2) }, green1}, // with the first version
			{startTooEarly, green1},
			{func() error { return errors.Join(s.deploy(ctx, goodVersion, blue1, blue2), start("blue")) }, blue1 + " " + blue2},
			{finish, blue1 + " " + blue2},
			{func() error {
				return s.restoreAfter(ctx, setLiveOrder(api.LiveVersionRequest{Context: newsApp, To: "green"}))
			}, green1},
		} {
			err := step.do()
			if err == nil && i == killAt {
				_, err = s.killLeader(ctx)
			}
			if err == nil {
				err = s.expectServer(ctx, step.want)
			}
			if err != nil {
				return errors.Join(fmt.Errorf("step %d: %w", i+1, err), s.abortRollout(ctx))
			}
		}
		return nil
	})
}

// abortRollout ends the site's rollout, if there is one, so that later faults do not find it.
func (s newsSite) abortRollout(ctx context.Context) error {
	list, _, err := api.ListRollouts.Call(ctx, s.replicas[0], endpoint.None{})
	if err != nil || len(list.Rollouts) == 0 {
		return err
	}
	s.sendOrder(ctx, s.rng, order{"abort " + newsApp, api.RollBackRollout.Request(api.RolloutActionRequest{Context: newsApp})})
	return s.insist(ctx, s.rng, finishNewsRollout)
}

// restoreAfter sends an order, and restores a backup from before it.
func (s newsSite) restoreAfter(ctx context.Context, o order) error {
	restore, err := s.backUp(ctx)
	if err != nil {
		return err
	}
	if err := s.insist(ctx, s.rng, o); err != nil {
		return err
	}
	return restore()
}

// expectServer starts sessions at each replica once all have caught up. Only the named workers may serve them.
func (s newsSite) expectServer(ctx context.Context, want string) error {
	if err := s.awaitCaughtUp(ctx); err != nil {
		return err
	}
	for _, r := range s.cluster.Running() {
		for range 2 * len(s.running) {
			o := s.requestSite(ctx, r, newsHost, newsPath, "")
			o.Kind, o.Want = history.RunningSite, want
			s.record.Add(o)
		}
	}
	return nil
}
