// Package releasetest follows docs/deploying.md and docs/rollouts.md with a real server: it deploys a good, a hanging
// and another good release of /shop, while visitors keep arriving. Apart from durations, all commands use their defaults.
package releasetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
)

// A Release is a version of the application. Its page /shop/release responds with Number and the number of
// requests in the session, separated by a space.
type Release struct {
	Number int
	Hangs  bool // that page never responds, but the health page does
}

// JavaOptions returns the system properties from which the test applications learn their release.
func (r Release) JavaOptions() []string {
	return []string{fmt.Sprint("-Drelease=", r.Number), fmt.Sprint("-Dhangs=", r.Hangs)}
}

var first, second, hanging, corrected = Release{Number: 1}, Release{Number: 2}, Release{Number: 3, Hangs: true}, Release{Number: 4}

// A Server describes how the application runs.
type Server struct {
	HealthPath string
	Settings   []string // in addition to those of the guide
	// Start starts a worker without waiting for its registration. The returned function stops it gracefully.
	Start func(c *e2ekit.Cluster, name, domain string, r Release) (stop func())
}

type scenario struct {
	Server
	t     *testing.T
	c     *e2ekit.Cluster
	stops map[string]func() // by worker
	live  Release           // the last good release
}

// startTimeout is generous, because a JVM can need more than a minute on a busy host.
const startTimeout = 3 * time.Minute

// start starts a cluster, and workers with the first release.
func (s Server) start(t *testing.T, workers ...string) *scenario {
	guide := []string{"shared.applications[0].context=/shop", "shared.applications[0].session_timeout=30m", "shared.applications[0].health_check.path=" + s.HealthPath}
	k := &scenario{Server: s, t: t, stops: map[string]func(){}, live: first}
	k.c = e2ekit.NewCluster(t, localcluster.Config{Set: slices.Concat(guide, s.Settings)})
	k.c.StartAll()
	for _, name := range workers {
		k.deploy(name, first)
		e2ekit.WaitFor(t, startTimeout, name+" to start", func() error { return k.c.CheckWorkerStatus(name, "up") })
		k.run("release", name, "--context", "/shop", "--wait")
	}
	return k
}

// deploy starts or restarts a worker, whose domain is its name without the digit.
func (k *scenario) deploy(name string, r Release) {
	if stop := k.stops[name]; stop != nil {
		stop()
	}
	k.stops[name] = k.Start(k.c, name, name[:len(name)-1], r)
}

// A result is the exit code and the output of a command.
type result struct {
	code   int
	output string
}

// try runs a command. Unlike run, it can be called on any goroutine.
func (k *scenario) try(args ...string) result {
	code, stdout, stderr, err := k.c.Replicas[0].Run(args...)
	if err != nil {
		return result{-1, err.Error()}
	}
	return result{code, stdout + stderr}
}

func (k *scenario) run(args ...string) {
	k.t.Helper()
	if got := k.try(args...); got.code != 0 {
		k.t.Fatalf("%v: exit code %d\n%s", args, got.code, got.output)
	}
}

// idle replaces the session timeout in drains. It is much longer than a visitor's pauses.
const idle = "5s"

// CheckRolls deploys the releases with `workers roll`.
func (s Server) CheckRolls(t *testing.T) {
	t.Parallel()
	all := []string{"app1", "app2", "app3"}
	k := s.start(t, all...)
	k.roll(second, all)
	k.roll(hanging, all[:1])
	k.roll(corrected, all, "--start-over")
}

func (k *scenario) roll(r Release, wantUpdated []string, flags ...string) {
	k.release("roll", r, func(*loadgen.Load) (got result) {
		// The default of --observe is a minute only with the default of --settle.
		args := slices.Concat([]string{"workers", "roll", "--context", "/shop", "--idle", idle, "--settle", "2s", "--observe", "1m", "--deadline", "5m"}, flags, []string{"--"})
		var updated []string
		k.c.Must(standin.Deploy(func(command []string) { got = k.try(append(args, command...)...) }, func(name string) error {
			updated = append(updated, name)
			k.deploy(name, r)
			return nil
		}))
		k.t.Log(got.output)
		if !slices.Equal(updated, wantUpdated) {
			k.t.Errorf("release %d: updated %v, want %v", r.Number, updated, wantUpdated)
		}
		return got
	})
}

// CheckRollouts deploys the releases as canaries, each to the domain that is not live. The workers of the
// other version keep running until the next release replaces them.
func (s Server) CheckRollouts(t *testing.T) {
	t.Parallel()
	blue, green := []string{"blue1", "blue2"}, []string{"green1", "green2"}
	k := s.start(t, blue...)
	k.rollOut(second, "green", green, blue)
	k.rollOut(hanging, "blue", blue, blue)
	k.rollOut(corrected, "blue", blue, green)
}

func (k *scenario) rollOut(r Release, domain string, workers, losers []string) {
	k.release("rollout", r, func(v *loadgen.Load) result {
		isFirst := r == second
		if !isFirst {
			k.deployToIdleWorkers(r, domain, workers)
			awaitSessions(v, 100) // some would reach these workers if they had returned to service
		}
		ended := make(chan result, 1)
		go func() {
			ended <- k.try("rollout", "start", "/shop", "--to", domain, "--reason", fmt.Sprint("shop ", r.Number), "--interval", "3s", "--deadline", "5m")
		}()
		e2ekit.WaitFor(k.t, e2ekit.Timeout, "the rollout to start", func() error {
			if len(k.c.Status(0).Rollouts) == 0 && len(ended) == 0 {
				return errors.New("there is none")
			}
			return nil
		})
		if isFirst {
			for _, name := range workers {
				k.deploy(name, r)
			}
		}
		got := <-ended
		k.t.Log(got.output)
		k.run("rollout", "finish", "/shop")
		k.run(slices.Concat([]string{"drain", "--context", "/shop", "--idle", idle}, losers)...)
		return got
	})
}

// deployToIdleWorkers deploys a release after checking that a rollout to the earlier one is refused.
func (k *scenario) deployToIdleWorkers(r Release, domain string, workers []string) {
	if got := k.try("rollout", "start", "/shop", "--to", domain, "--no-wait"); got.code != 1 || !strings.Contains(got.output, "--reuse-workers") {
		k.t.Fatalf("a rollout before the deployment: exit code %d\n%s", got.code, got.output)
	}
	for _, name := range workers {
		k.deploy(name, r)
	}
	k.run(slices.Concat([]string{"release", "--wait-for", "/shop"}, workers)...)
}

// release runs a deployment while visitors arrive, and checks its result and what they have experienced.
func (k *scenario) release(method string, r Release, deploy func(*loadgen.Load) result) {
	what := fmt.Sprintf("%s of release %d", method, r.Number)
	traffic, _ := k.c.Addresses()
	during := startVisitors(k.t, traffic)
	awaitSessions(during, 40)
	if r.Hangs {
		during.Tolerate("first request unanswered", isUnansweredFirstRequest) // these visitors have no session yet
	}
	got := deploy(during)
	after := startVisitors(k.t, traffic)
	seen := during.Stop()
	awaitSessions(after, 40)
	seenAfter := after.Stop()
	k.t.Logf("figure: %s (hangs: %t): exit code %d; %s; afterwards: %s", what, r.Hangs, got.code, seen, seenAfter)

	if r.Hangs {
		// A hung request counts as failed once its visitor has given up.
		if got.code != 1 || !strings.Contains(got.output, "among comparable requests, the error rate is") || len(seen.Excused()) == 0 {
			k.t.Errorf("%s: want exit code 1 because of hung requests, got %d", what, got.code)
		}
		k.checkServedBy(what, seen, k.live)
	} else {
		if got.code != 0 {
			k.t.Errorf("%s: exit code %d", what, got.code)
		}
		k.checkServedBy(what, seen, k.live, r)
		k.live = r
	}
	k.checkServedBy("after the "+what, seenAfter, k.live)
	if k.t.Failed() {
		k.t.Fatalf("events:\n%s", k.try("events").output)
	}
}

// checkServedBy checks that exactly these releases have served the visitors.
func (k *scenario) checkServedBy(what string, seen loadgen.Records, releases ...Release) {
	sessions := sessionsByRelease(seen)
	isUnused := func(r Release) bool { return sessions[r.Number] == 0 }
	if len(sessions) != len(releases) || slices.ContainsFunc(releases, isUnused) {
		k.t.Errorf("%s: the sessions by release are %v, want %+v", what, sessions, releases)
	}
}
