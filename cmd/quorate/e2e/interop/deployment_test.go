//go:build check || soak

package interop

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/standin"
	"github.com/quorate/quorate/test/testenv"
)

// Follows docs/deploying.md and docs/rollouts.md with real Tomcats.
func TestCheckDeployTomcat(t *testing.T) {
	testenv.SkipIfShort(t)
	classes, running := appserver.BuildTomcat(t), map[string]*appserver.Tomcat{}
	k := newDeployScenario(t)
	defer k.Print()
	start := func(route string, options ...string) {
		running[route] = appserver.StartTomcat(t, classes, route, k.mcmp, append(options, "-Ddomain="+strings.TrimRight(route, "0123456789"))...)
	}
	k.start, k.stop = func(route string) { start(route) }, func(route string) error { return running[route].Stop() }
	k.startAll("blue1", "blue2", "blue3")
	k.roll()
	k.playbook()
	k.rollBrokenVersion()
	k.c.Must(k.stop("blue3"))
	k.drainLastTwo("blue1", "blue2")
	k.blueGreen("green1", "--to", "green")

	k.c.Must(k.stop("blue2"))
	k.share("one old worker")
	k.startAll(strings.Fields("blue2 blue3 blue4 blue5 blue6 blue7 blue8 blue9")...)
	k.share("nine old workers")

	k.c.Must(k.stop("green1"))
	k.badCanary(func() { start("green1", "-DfailEvery=10") })
}

func TestSoakDeployWildFly(t *testing.T) {
	homes, running := map[string]string{}, map[string]*appserver.WildFly{}
	k := newDeployScenario(t)
	defer k.Print()
	k.stop = func(route string) error { return running[route].Stop() }
	k.start = func(route string) {
		if homes[route] == "" {
			homes[route], running[route] = appserver.UnpackWildFly(t), &appserver.WildFly{}
			appserver.BuildWar(t, homes[route], "shop", t.TempDir(), appserver.ShopSource)
		}
		running[route] = appserver.StartWildFly(t, homes[route], route, "ajp", k.mcmp, running[route].Ports)
	}
	k.startAll("blue1", "blue2", "blue3")
	k.roll()
	k.playbook()
	k.c.Must(k.stop("blue3"))
	k.blueGreen("green1", "--to-workers", "green1")
}

// Tomcat's valve redirects a client whose session has expired away from a draining worker.
func TestCheckDrainingValve(t *testing.T) {
	t.Parallel()
	k := newDeployScenario(t)
	appserver.StartTomcat(t, appserver.BuildTomcat(t), "w1", k.mcmp, "-Dprotocol=AJP/1.3", "-DdrainingValve=true")
	appserver.WaitUsable(k.c, "w1", "/shop")
	k.c.StartWorker("w2", "/shop")
	for _, want := range []int{http.StatusOK, http.StatusTemporaryRedirect} {
		if status, _, err := e2ekit.Get(k.traffic[0], "/shop/session", "EXPIRED.w1"); status != want {
			t.Errorf("status %d, %v; want %d", status, err, want)
		}
		k.run(0, "drain", "w1", "--no-wait")
	}
}

// deployScenario holds what the steps of a deployment test share. The workers blue1 to blue3 serve /shop.
type deployScenario struct {
	e2ekit.Report
	c             *e2ekit.Cluster
	traffic, mcmp []string
	visits        []loadgen.Request
	start         func(route string)
	stop          func(route string) error
}

func newDeployScenario(t *testing.T) *deployScenario {
	k := &deployScenario{T: t, c: e2ekit.StartCluster(t), visits: appserver.ShopRequests}
	k.traffic, k.mcmp = k.c.Addresses()
	return k
}

func (k *deployScenario) startAll(routes ...string) {
	for _, route := range routes {
		k.start(route)
		appserver.WaitUsable(k.c, route, "/shop")
	}
}

// run runs a quorate command, and returns its output.
func (k *deployScenario) run(want int, args ...string) string {
	k.T.Helper()
	code, stdout, stderr := k.c.RunCLI(0, args...)
	if code != want {
		k.T.Errorf("%v: exit code %d, want %d\n%s%s", args, code, want, stdout, stderr)
	}
	return stdout + stderr
}

// underLoad runs f while clients use sessions and send POST requests. None of them may notice.
func (k *deployScenario) underLoad(what string, f func()) {
	users := e2ekit.StartBrowsers(k.T, k.traffic, 12, 100, k.visits)
	users.WaitRequests(50)
	f()
	users.WaitRequests(50)
	total := users.Stop()
	k.AddRequests(what, total)
	if len(total.Lost()) > 0 {
		k.T.Errorf("%s: %d sessions were lost", what, len(total.Lost()))
	}
}

// deploy runs a tool under load. Its command stops a worker and, if starts is set, starts it again.
func (k *deployScenario) deploy(what, want string, starts bool, tool func(command []string)) {
	var stopped []string
	k.underLoad(what, func() {
		k.c.Must(standin.Deploy(tool, func(route string) error {
			stopped = append(stopped, route)
			err := k.stop(route)
			if starts {
				k.start(route)
			}
			return err
		}))
	})
	if got := strings.Join(stopped, " "); got != want {
		k.T.Fatalf("%s: restarted %q, want %q", what, got, want)
	}
}

var rollArgs = []string{"workers", "roll", "--context", "/shop", "--idle", "3s", "--settle", "2s"}

func (k *deployScenario) roll() {
	k.deploy("workers roll", "blue1 blue2 blue3", true, func(command []string) {
		k.run(0, append(append(rollArgs, "--"), command...)...)
	})
}

func (k *deployScenario) playbook() { k.playbookFor("/shop", "blue1", "blue2", "blue3") }

func (k *deployScenario) playbookFor(context string, routes ...string) {
	dir := k.T.TempDir()
	k.c.WriteFile(filepath.Join(dir, "inventory"), "[workers]\n"+strings.Join(routes, "\n")+"\n[workers:vars]\nansible_connection=local\nansible_python_interpreter=/usr/bin/python3\n")
	k.c.WriteFile(filepath.Join(dir, "shop.war"), "new version")
	k.deploy("the playbook", strings.Join(routes, " "), true, func(command []string) {
		vars, _ := json.Marshal(map[string]any{"war": filepath.Join(dir, "shop.war"), "context": context, "webapps": filepath.Join(dir, "webapps"), "restart_command": command,
			"quorate_program": e2ekit.Binary, "quorate_addr": k.c.Replicas[1].Admin, "drain_flags": []string{"--idle", "3s"}})
		cmd := exec.Command("ansible-playbook", "-i", filepath.Join(dir, "inventory"), "-e", string(vars), filepath.Join(e2ekit.Root, "deploy/ansible/rolling.yml"))
		cmd.Env, cmd.SysProcAttr = append(cmd.Environ(), "LC_ALL=C.UTF-8", "ANSIBLE_HOME="+dir, "ANSIBLE_REMOTE_TMP="+dir), childproc.Attributes()
		if out, err := cmd.CombinedOutput(); err != nil {
			k.T.Errorf("ansible-playbook: %v\n%s", err, out)
		}
	})
}

func (k *deployScenario) rollBrokenVersion() {
	k.deploy("a version that does not start", "blue1", false, func(command []string) {
		if out := k.run(1, append(append(rollArgs, "--timeout", "3s", "--"), command...)...); !strings.Contains(out, "Still drained: blue1") {
			k.T.Errorf("output:\n%s", out)
		}
	})
	k.start("blue1")
	k.run(0, "release", "blue1", "--wait")
}

func (k *deployScenario) drainLastTwo(routes ...string) {
	const rounds = 20
	for range rounds {
		var codes [2]int
		var both sync.WaitGroup
		for i, route := range routes {
			both.Go(func() { codes[i], _, _ = k.c.RunCLI(i+1, "drain", route, "--keep", "1", "--no-wait") })
		}
		if both.Wait(); codes[0]+codes[1] != 1 {
			k.T.Errorf("two concurrent drains exit with %v", codes)
		}
		k.run(0, append([]string{"release", "--wait"}, routes...)...)
	}
	k.Add("two concurrent drain --keep 1", "exactly one succeeded in each of %d rounds", rounds)
}

// blueGreen starts a new version, switches to it and rolls back. Sessions that began at any time must go on.
func (k *deployScenario) blueGreen(green string, target ...string) {
	visits := map[*loadgen.Client]int{}
	check := func(version string) {
		for range 10 {
			u := e2ekit.NewBrowser()
			k.T.Cleanup(u.Close)
			visits[u] = 0
		}
		for u := range visits {
			visits[u]++
			a := u.SendTo(k.traffic[visits[u]%3], appserver.ShopRequests[0])
			if _, n := a.Count(); a.Err != nil || n != visits[u] || (n == 1 && !strings.HasPrefix(a.Worker, version)) {
				k.T.Errorf("visit %d while new sessions belong to %s: %+v, %v", visits[u], version, a, a.Err)
			}
		}
	}
	k.underLoad("blue/green and rollback", func() {
		k.run(0, append([]string{"rollout", "start", "/shop", "--steps", "100", "--manual", "--no-wait"}, target...)...)
		k.startAll(green)
		check("blue")
		k.run(0, "rollout", "promote", "/shop")
		check("green")
		k.run(0, "rollout", "rollback", "/shop")
		check("blue")
		k.run(0, "rollout", "finish", "/shop")
		check("blue")
	})
}

// share measures a step of 5% to the worker green1.
func (k *deployScenario) share(beside string) {
	k.run(0, "rollout", "start", "/shop", "--to", "green", "--manual", "--no-wait", "--reuse-workers")
	k.run(0, "rollout", "promote", "/shop")
	const sessions = 1500
	percent := 0.0
	for i := range sessions {
		status, worker, err := e2ekit.Get(k.traffic[i%3], "/shop/session", "")
		if status != http.StatusOK {
			k.T.Fatalf("status %d, %v", status, err)
		} else if worker == "green1" {
			percent += 100.0 / sessions
		}
	}
	if k.Add("5% beside "+beside, "%.1f%% of %d new sessions", percent, sessions); math.Abs(percent-5) > 1 {
		k.T.Errorf("beside %s: %.1f%%", beside, percent)
	}
	k.run(0, "rollout", "rollback", "/shop")
	k.run(0, "rollout", "finish", "/shop")
}

// badCanary runs a rollout with the default plan to a version that fails 10% of its requests.
func (k *deployScenario) badCanary(start func()) {
	users := loadgen.Start(k.T, loadgen.Config{Targets: k.traffic, Clients: 50, Rate: 100, MayFail: true, Visit: loadgen.Get("/shop/session"), Sessions: true, MaxSessionAge: 2 * time.Second})
	defer users.Stop()
	k.run(0, "rollout", "start", "/shop", "--to", "green", "--no-wait")
	start()
	var r api.Rollout
	waitUntil := func(limit time.Duration, what string, done func() bool) {
		e2ekit.WaitFor(k.T, limit, what, func() error {
			if r = k.c.Status(1).Rollouts[0]; !done() {
				return fmt.Errorf("%s: %s; %s", r.Progress(), r.Waiting, r.New)
			}
			return nil
		})
	}
	waitUntil(3*time.Minute, "min_requests or an earlier rollback", func() bool { return r.New.Requests >= 200 || r.State == "rolled_back" })
	waitUntil(time.Minute, "the rollback", func() bool { return r.State == "rolled_back" })
	k.Add("a version that fails 10%", "rolled back after %d requests: %s", r.New.Requests, r.Reason)
	event := regexp.MustCompile(fmt.Sprintf(`.*rolled back.*\b%d of %d\b.*`, r.New.Failures, r.New.Requests))
	if events := k.run(0, "events"); !event.MatchString(events) {
		k.T.Errorf("no event has the figures (%s):\n%s", r.New, events)
	} else {
		k.Add("  its event", "%s", event.FindString(events))
	}
}
