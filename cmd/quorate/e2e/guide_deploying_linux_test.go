//go:build e2e

package e2e

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
)

func TestGuideDeploying(t *testing.T) {
	followPages(t, []string{"deploying.md", "rollouts.md"}, func(r *reader) {
		r.startShopReplica("")
		hosts := newShopHosts(r)
		hosts.deploy("app-1", goodRelease)
		hosts.deploy("app-2", goodRelease)
		r.awaitShopWorkers(2)

		// The page's settings, with seconds instead of minutes.
		shorter := strings.NewReplacer("30m", "1s", "/shop/health}", "/shop/health, interval: 200ms}")
		r.save("shared.yaml", shorter.Replace(r.shopYAML("health_check"))+"      rollout: {interval: 1s, min_requests: 20}\n")
		r.runAsShown("quorate config apply", 0)
		r.keepVisitingShop("/shop/cart")

		followRolls(r)
		followEndlessDrain(r)
		followRollouts(r, hosts)
	})
}

func followRolls(r *reader) {
	r.omit("#!/bin/sh", "it needs Tomcat and SSH, so newShopHosts installs another deploy.sh")
	r.save("sorry.html", "Back soon\n")
	r.rollAsShown("quorate workers roll --context /shop -- ./deploy.sh "+goodRelease, 0)
	r.rollAsShown("quorate workers roll --context /shop -- ./deploy.sh "+badRelease, 1)
	r.rollAsShown("quorate workers roll --context /shop --start-over", 0)
	r.rollAsShown("quorate workers roll --context /shop --idle 0s", 0)
	r.rollAsShown("quorate hold", 0)
	r.rollAsShown("set -e", 0)
	r.rollAsShown("quorate workers roll --context /shop --to-balancer", 0)
}

// rollAsShown is like runAsShown, but does not let a roll wait 15 seconds for each worker to settle.
func (r *reader) rollAsShown(prefix string, wantCode int) {
	r.t.Helper()
	// After a hold, a worker can replace another only when it has passed a health check.
	const canDrain = "quorate drain app-1 --keep 1 --dry-run"
	r.expect(canDrain, canDrain, 0, "")

	const settle = " --settle 100ms"
	commands := r.take(prefix)
	code, output := r.start(strings.Replace(commands, " -- ", settle+" -- ", 1)).wait()
	r.compareWithPage(commands, wantCode, code, strings.ReplaceAll(output, settle, ""))
}

// compareWithPage checks the result of commands that the test has run in its own way.
func (r *reader) compareWithPage(commands string, wantCode, code int, output string) {
	r.t.Helper()
	pattern := r.outputAfter(commands)
	if code != wantCode || !regexp.MustCompile(pattern).MatchString(output) {
		r.t.Fatalf("%s\nexit code %d, want %d and output that matches %s:\n%s", commands, code, wantCode, pattern, output)
	}
}

func followEndlessDrain(r *reader) {
	const probe = "curl -s -A uptime-monitor -b JSESSIONID=8F.app-1 127.0.0.1:8080/shop/"
	monitor := r.start(probe + "; echo started; while sleep 0.1 && [ ! -f stop-monitor ]; do " + probe + "; done")
	monitor.await("started")
	commands := r.take("quorate drain app-1 --timeout")
	code, output := r.start(strings.Replace(commands, "1h", "2s --idle 1m", 1)).wait()
	r.compareWithPage(commands, 1, code, output)
	r.save("stop-monitor", "")
	monitor.wait()
	r.expect("quorate release app-1 --wait", "", 0, "")
}

// followRollouts takes the rollouts that end in a rollback first, so that each one goes from blue to green.
func followRollouts(r *reader, hosts *shopHosts) {
	startGreen := func(release string) {
		hosts.deploy("app-3", release)
		hosts.deploy("app-4", release)
	}
	finishAndStopGreen := func() {
		r.expect("quorate rollout finish /shop", "", 0, "finished")
		hosts.stop("app-3")
		hosts.stop("app-4")
	}
	rollOutAsShown := func(prefix, release string, wantCode int) {
		commands := r.take(prefix)
		rollout := r.start(commands)
		rollout.await("running at 0%")
		startGreen(release)
		code, output := rollout.wait()
		r.compareWithPage(commands, wantCode, code, output)
	}

	// Testers first, and a manual rollback
	r.runAsShown("quorate rollout start /shop --to green --manual", 0)
	startGreen(goodRelease)
	r.expect("quorate rollout status", "quorate rollout status", 0, "only an operator promotes it")
	r.awaitAsShown("quorate why", 0)
	r.runAsShown("quorate rollout promote", 0)
	r.runAsShown("quorate rollout rollback", 0)
	finishAndStopGreen()

	// Automatic rollback
	rollOutAsShown(`quorate rollout start /shop --to green --reason "shop 2.5"`, badRelease, 1)
	r.runAsShown("quorate rollout status /shop", 0)
	finishAndStopGreen()

	// Blue/green deployment
	rollOutAsShown("quorate rollout start /shop --to green --steps 100", goodRelease, 0)
	r.expect("quorate rollout rollback /shop", "", 0, "rolled back")
	finishAndStopGreen()

	// Canary release, and the next one
	rollOutAsShown(`quorate rollout start /shop --to green --reason "shop 2.4"`, goodRelease, 0)
	r.runAsShown("quorate rollout finish", 0)
	r.runAsShown("quorate rollout status", 0)
	r.expect("quorate rollout start /shop --to blue", "", 1, "--reuse-workers")
	r.runAsShown("set -e", 0)
}

const (
	goodRelease = "shop-2.4.war"
	badRelease  = "shop-2.5.war" // passes its health check, but fails the visitors' requests
)

// shopHosts stands in for the hosts on which the page's scripts restart Tomcat. app-1 and app-2 are
// in the domain blue, and the others in green.
type shopHosts struct {
	r        *reader
	mu       sync.Mutex
	balancer string // of the workers that start from now on
	running  map[string]*runningShopServer
}

// newShopHosts also installs the scripts, which reach the hosts over HTTP.
func newShopHosts(r *reader) *shopHosts {
	hosts := &shopHosts{r: r, running: map[string]*runningShopServer{}}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if balancer := req.FormValue("balancer"); balancer != "" {
			hosts.setBalancer(balancer)
		}
		hosts.stop(req.FormValue("worker"))
		hosts.deploy(req.FormValue("worker"), req.FormValue("release"))
	}))
	r.t.Cleanup(server.Close)
	restart := "curl -sSf " + server.URL
	r.install("deploy.sh", restart+` -d "worker=$QUORATE_WORKER&release=$1"`)
	r.install("update-worker.sh", restart+` -d "worker=$1"`)
	r.install("set-balancer.sh", restart+` -d "worker=$QUORATE_WORKER&balancer=$1"`)
	return hosts
}

func (h *shopHosts) setBalancer(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.balancer = name
}

func (h *shopHosts) deploy(name, release string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	server := shopServer{name: name, domain: "green", balancer: h.balancer}
	if name == "app-1" || name == "app-2" {
		server.domain = "blue"
	}
	if release == badRelease {
		server.failingPath = "/shop/cart"
	}
	h.running[name] = server.start(h.r)
}

func (h *shopHosts) stop(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.running[name].Leave(h.r.t.Context()); err != nil {
		h.r.t.Errorf("stop %s: %v", name, err)
	}
}
