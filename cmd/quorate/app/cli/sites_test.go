package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

// startSites starts a replica with git.example and sso.example at /, which have two workers each. The
// workers of sso.example fail every request.
func startSites(t *testing.T) *servertest.Server {
	s := servertest.Start(t)
	for _, name := range []string{"git-1", "git-2", "sso-1", "sso-2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/"}, Alias: "localhost," + name[:3] + ".example",
			Handler: func(w http.ResponseWriter, _ *http.Request) {
				if name[:3] == "sso" {
					w.WriteHeader(http.StatusInternalServerError)
				}
			}})
	}
	return s
}

// wantMetric checks that the metrics have a line, and returns them.
func wantMetric(t *testing.T, s *servertest.Server, line string) string {
	t.Helper()
	metrics := s.Call(t, "GET /metrics", "").Body
	if !strings.Contains(metrics, line+"\n") {
		t.Errorf("the metrics lack %s", line)
	}
	return metrics
}

func TestSitesAtOnePathHaveSeparateRollouts(t *testing.T) {
	s := startSites(t)
	const flags = " --steps 100 --manual --no-wait"
	runAgainst(s, "rollout start / --to-workers git-2"+flags).want(t, 2, "specify one: git.example/, sso.example/")
	runAgainst(s, "rollout start git.example/ --to-workers sso-2"+flags).want(t, 2, "sso-2, which serves sso.example/")
	runAgainst(s, "rollout start git.example/ --alias sso.example --to-workers git-2"+flags).want(t, 2, "specify only one")
	runAgainst(s, "rollout start git.example/ --to-workers git-2"+flags).want(t, 0, "Old version (git-1)", "promote git.example/")
	runAgainst(s, "rollout start / --alias sso.example --to-workers sso-2"+flags).want(t, 0, "Old version (sso-1)")
	wantMetric(t, s, `quorate_rollout_percent{balancer="mycluster",context="/",host="sso.example",state="running"} 0`)

	runAgainst(s, "rollout promote /").want(t, 2, "specify one: git.example/, sso.example/")
	runAgainst(s, "rollout status / --wait").want(t, 2, "specify one")
	runAgainst(s, "rollout promote git.example/").want(t, 0, "100% to git-2")
	runAgainst(s, "rollout rollback sso.example/").want(t, 0, "rolled back")
	runAgainst(s, "rollout status sso.example/ --wait").want(t, 1, "rolled back")
	runAgainst(s, "rollout finish git.example/").want(t, 0, "Rollout of git.example/ finished")
	runAgainst(s, "rollout finish /").want(t, 0, "Rollout of sso.example/ finished")
	wantNotLive(t, s, "git-1/", "sso-2/")
}

func TestRolloutIgnoresASiteThatRegistersLater(t *testing.T) {
	for _, alias := range []string{"localhost", "localhost,git.example"} {
		s := servertest.Start(t)
		for _, name := range []string{"git-1", "git-2"} {
			s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/"}, Alias: alias})
		}
		runAgainst(s, "rollout start / --to-workers git-2 --steps 100 --manual --no-wait").want(t, 0)
		s.AddWorker(t, servertest.Worker{Name: "sso-1", Contexts: []string{"/"}, Alias: "localhost,sso.example"})
		runAgainst(s, "rollout promote /").want(t, 0, "Old version (git-1)")
		runAgainst(s, "rollout finish /").want(t, 0)
		wantNotLive(t, s, "git-1/")
	}
}

func TestRolloutRefusesToLeaveAnApplicationUnavailable(t *testing.T) {
	s := servertest.Start(t)
	for _, name := range []string{"old-1", "old-2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/"}, Alias: "shop.example,outlet.example"})
	}
	s.AddWorker(t, servertest.Worker{Name: "new", Contexts: []string{"/"}, Alias: "shop.example"})
	runAgainst(s, "rollout start / --to-workers new --steps 100 --manual --no-wait").want(t, 0)
	runAgainst(s, "rollout promote /").want(t, 1, "outlet.example/ would still get the old version")
	runAgainst(s, "rollout promote / --force").want(t, 0)
	runAgainst(s, "rollout finish /").want(t, 1, "would leave outlet.example/ without a worker")
	wantHolds(t, s, "")
	runAgainst(s, "rollout finish / --force").want(t, 0, "outlet.example/ becomes unavailable")
}

func TestRollbackIsNotRefusedForItsImpact(t *testing.T) {
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "old", Contexts: []string{"/"}, Alias: "shop.example"})
	s.AddWorker(t, servertest.Worker{Name: "new", Contexts: []string{"/"}, Alias: "shop.example,outlet.example"})
	runAgainst(s, "rollout start / --to-workers new --steps 100 --manual --no-wait").want(t, 1, "would leave outlet.example/ without a worker")
	runAgainst(s, "workers remove new").want(t, 0)
	runAgainst(s, "rollout start / --to-workers newer --steps 100 --manual --no-wait").want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "newer", Contexts: []string{"/"}, Alias: "shop.example,outlet.example"})
	runAgainst(s, "rollout promote /").want(t, 0)
	runAgainst(s, "rollout rollback /").want(t, 0, "outlet.example/ becomes unavailable")
}

func TestRollDeploysToOneSite(t *testing.T) {
	s := startSites(t)
	refused := runRoll(t, s, "--context /", nil)
	refused.want(t, 2, "specify one: git.example/, sso.example/")
	if len(refused.deployments) > 0 {
		t.Fatalf("the command ran for %v", refused.deployments)
	}
	runRoll(t, s, "--context sso.example/", func(string) bool { return false }).want(t, 1)
	var workers []string
	runRoll(t, s, "--context git.example/", func(worker string) bool {
		workers = append(workers, worker)
		return true
	}).want(t, 0, "Deployed git.example/ to 2 workers")
	if got := strings.Join(workers, " "); got != "git-1 git-2" {
		t.Errorf("deployed to %s", got)
	}
	runRoll(t, s, "--context sso.example/ --resume", nil).want(t, 0, "Deployed sso.example/ to 2 workers")
}

func TestWorkersOfAnotherSiteDoNotCountForKeep(t *testing.T) {
	s := startSites(t)
	runAgainst(s, "hold git-1 --keep 1").want(t, 0)
	runAgainst(s, "hold git-2 --keep 1").want(t, 1, "would have 0 available workers")
	runAgainst(s, "hold git-2 --dry-run").want(t, 0, "would fail for git.example/.")
}

func TestDrainOfOneSiteWaitsOnlyForItsRequests(t *testing.T) {
	s := startSites(t)
	runAgainst(s, "drain --context git.example/ --no-wait").want(t, 0)
	runAgainst(s, "hold --context sso.example/").want(t, 0)
	var git api.Drain
	runAgainst(s, "drain --context git.example/ --idle 0s -o json").decode(t, &git)
	if git.Alias != "git.example" || git.Hold.Mode != "drain" {
		t.Errorf("%+v", git)
	}
	runAgainst(s, "release --context git.example/").want(t, 0, "2 workers accept new sessions")
	runAgainst(s, "hold --context /").want(t, 1, "specify one: git.example/, sso.example/")
}

func TestRequestsAreCountedAndFoundBySite(t *testing.T) {
	s := startSites(t)
	s.Get(t, "/page", "Host: git.example")
	s.Get(t, "/page", "Host: invented.example")
	for range 10 {
		s.Get(t, "/page", "Host: SSO.example:80")
	}
	testenv.Eventually(t, "only sso.example/ is failing, with all of its requests", func() bool {
		failing := s.Status(t).Workers.Failing
		return len(failing) == 1 && failing[0].Host == "sso.example" && failing[0].Errors == failing[0].Requests
	})
	metrics := wantMetric(t, s, `quorate_application_requests_total{code="5xx",context="/",host="git.example"} 0`)
	if strings.Contains(metrics, "invented") {
		t.Error("a client has created a label value")
	}
	if got := runAgainst(s, "requests --context git.example/").want(t, 0, "git.example/page"); strings.Contains(strings.ToLower(got.stdout), "sso.example") {
		t.Errorf("the requests of another site:\n%s", got.stdout)
	}
	runAgainst(s, "requests --top count").want(t, 0, "git.example/page", "sso.example/page")
}

func TestChangesNameTheApplicationsThatBecomeUnavailable(t *testing.T) {
	s := servertest.Start(t)
	backup, file := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "quorate.yaml")
	s.AddWorker(t, servertest.Worker{Name: "git-1", Contexts: []string{"/"}, Alias: "git.example"})
	s.AddWorker(t, servertest.Worker{Name: "sso-1", Contexts: []string{"/"}, Alias: "sso.example"})
	runAgainst(s, "hold git-1").want(t, 0)
	runAgainst(s, "backup "+backup).want(t, 0)
	runAgainst(s, "release git-1").want(t, 0)
	wantImpact := func(command, application string) {
		t.Helper()
		got := runAgainst(s, command).want(t, 0, application+" becomes unavailable")
		if strings.Count(got.stderr, "becomes unavailable") != 1 {
			t.Errorf("%s names other applications:\n%s", command, got.stderr)
		}
	}
	apply := func(rules string) string {
		if err := os.WriteFile(file, []byte("shared: {rules: "+rules+"}"), 0o600); err != nil {
			t.Fatal(err)
		}
		return "config apply " + file
	}
	wantImpact(apply("[{hosts: [sso.example], action: route, balancer: other}]"), "sso.example/")
	broken := s.Status(t).Replica.AppliedIndex
	runAgainst(s, apply("[]")).want(t, 0)
	wantImpact(fmt.Sprint("config revert --yes --to ", broken), "sso.example/")
	runAgainst(s, apply("[]")).want(t, 0)
	wantImpact("restore --yes "+backup, "git.example/")
	wantImpact("workers remove sso-1", "sso.example/")
}

func TestResumedRollLeavesAnotherSiteOfTheWorkerInService(t *testing.T) {
	s := servertest.Start(t)
	for _, name := range []string{"w1", "w2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/"}, Alias: "git.example", OtherHosts: []string{"sso.example"}})
	}
	runRoll(t, s, "--context git.example/ --only-context", func(string) bool { return false }).want(t, 1)
	runRoll(t, s, "--context git.example/ --only-context --resume", func(worker string) bool {
		wantHolds(t, s, "", worker+"/")
		return true
	}).want(t, 0, "to 2 workers")
}

func TestReleaseOfOneSiteClaimsNothingAboutAnother(t *testing.T) {
	s := startSites(t)
	runAgainst(s, "hold git-1 --context /").want(t, 0)
	runAgainst(s, "release git-1 --context sso.example/").want(t, 0, "was not held or draining", "Held or draining: git.example/ of git-1")
	wantHolds(t, s, "", "git-1/")
	runAgainst(s, "release git-1 --context git.example/").want(t, 0, "git.example/ of git-1 released")
}

func TestEventsNameTheSiteOfARollout(t *testing.T) {
	s := startSites(t)
	runAgainst(s, "rollout start git.example/ --to-workers git-2 --steps 100 --manual --no-wait").want(t, 0)
	runAgainst(s, "events").want(t, 0, "only git.example: started")
}

func TestAnExactHostDoesNotSelectAWildcardSite(t *testing.T) {
	s := servertest.Start(t)
	for site, alias := range map[string]string{"any": "*.blog.example", "vip": "vip.blog.example"} {
		for _, domain := range []string{"blue", "green"} {
			s.AddWorker(t, servertest.Worker{Name: site + "-" + domain, Domain: domain, Contexts: []string{"/"}, Alias: alias})
		}
	}
	runAgainst(s, "drain --domain blue --context vip.blog.example/ --no-wait").want(t, 0)
	wantHolds(t, s, "", "vip-blue/")
	runAgainst(s, "release --domain blue --context vip.blog.example/").want(t, 0)
	runAgainst(s, "release --context vip.blog.example/").want(t, 0, "2 workers accept new sessions")
	runAgainst(s, "drain --domain blue --context / --dry-run").want(t, 0, "affects all applications at /: *.blog.example/, vip.blog.example/")

	runAgainst(s, "rollout start *.blog.example/ --to green --steps 100 --manual --no-wait").want(t, 0)
	runAgainst(s, "rollout status vip.blog.example/").want(t, 1, "no rollout")
	runAgainst(s, "rollout status other.blog.example/").want(t, 0, "any-green")
}

func TestAMistypedSelectorIsNamedWithTheKnownOnes(t *testing.T) {
	s := startSites(t)
	const unknown = `no worker has "git.exmple/"; known names: git.example/, sso.example/`
	runAgainst(s, "rollout start git.exmple/ --to green").want(t, 2, unknown)
	runAgainst(s, "requests --context git.exmple/").want(t, 0, unknown)
	runAgainst(s, "hold --domain blue --context git.exmple/").want(t, 1, unknown)
	runAgainst(s, "hold git-1 --context git.exmple/").want(t, 1, `git-1 has no context "git.exmple/"; known names: git.example/`)
	runAgainst(s, "hold --context git.exmple/").want(t, 1, unknown)
	runAgainst(s, "contexts forget git.exmple/").want(t, 1, `no outage of "git.exmple/"`)
	if got := runAgainst(s, "requests --context git.example/").want(t, 0); strings.Contains(got.stderr, "warning") {
		t.Errorf("a correct selector: %s", got.stderr)
	}
}

func TestRollOfOneSiteIgnoresAnotherOnTheSameWorkers(t *testing.T) {
	s := servertest.Start(t)
	arrived, done := make(chan struct{}), make(chan struct{})
	for _, name := range []string{"w1", "w2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/"}, Alias: "git.example", OtherHosts: []string{"sso.example"},
			Handler: func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					close(arrived)
					<-done
				}
			}})
	}
	var request sync.WaitGroup
	defer request.Wait()
	defer close(done)
	request.Go(func() { s.Get(t, "/slow", "Host: sso.example", "Cookie: JSESSIONID=a.w1") })
	<-arrived
	runAgainst(s, "hold w1 --context sso.example/ --reason other").want(t, 0, "1 request in flight")

	runAgainst(s, "workers roll --context git.example/ --only-context --worker w1 --idle 0s --drain-timeout 10s "+
		"--settle 0s --observe 0s --timeout 10s", "--", "go", "env", "GOOS").want(t, 0)
	runAgainst(s, "status").want(t, 0, "sso.example/ of w1: hold", "quorate release w1 --context / --alias sso.example")
}

func TestURLOfASiteSelectsItsOuterContext(t *testing.T) {
	s := servertest.Start(t)
	file := filepath.Join(t.TempDir(), "sites.yaml")
	const settings = `shared:
  sites:
    - {hosts: [p.example], balancer: home}
    - {hosts: [p.example], path: /api/v1, balancer: v1}
  applications:
    - {context: /api, hosts: [p.example], balancer: v1, min_workers: 1}
`
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	runAgainst(s, "config apply "+file).want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "home", Contexts: []string{"/"}, Balancer: "home"})
	s.AddWorker(t, servertest.Worker{Name: "v1", Contexts: []string{"/api"}, Balancer: "v1"})
	runAgainst(s, "hold --context p.example/api/v1").want(t, 0, "clients receive 503")
	runAgainst(s, "release --context p.example/api/v1").want(t, 0, "1 worker accepts new sessions")
	runAgainst(s, "status").want(t, 0)
}

func TestHistoryAcceptsEveryHostOfASite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := servertest.Start(t, "replica.data_dir="+dir)
	const sites = "sites: [{hosts: [shop.example, www.shop.example], balancer: shop}, {hosts: [blog.example], balancer: blog}]"
	runAgainst(s, applyCommandFor(t, sites)).want(t, 0)
	s.AddWorker(t, servertest.Worker{Name: "shop-1", Contexts: []string{"/app"}, Balancer: "shop"})
	s.AddWorker(t, servertest.Worker{Name: "blog-1", Contexts: []string{"/app"}, Balancer: "blog"})
	for _, host := range []string{"shop.example", "www.shop.example"} {
		filter := " --op ENABLE --context " + host + "/app"
		for _, r := range []commandResult{runAgainst(s, "events"+filter), runOffline("replay log --dir " + dir + filter)} {
			if r.want(t, 0, "shop-1"); strings.Contains(r.stdout, "blog-1") {
				t.Errorf("%s selects another site:\n%s", host, r.stdout)
			}
		}
	}
}

func TestDrainOfAllSitesIgnoresTheIdleTimeOfOne(t *testing.T) {
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/shop"}, Alias: "a.example", OtherHosts: []string{"b.example"}})
	for one, all := range map[string]string{"--context b.example/shop": "--context /shop --all-names", "w1 --context b.example/shop": "w1 --context /shop"} {
		runAgainst(s, "drain --idle 0s "+one).want(t, 0, "drained after")
		runAgainst(s, "drain --idle 2h --timeout 1ms "+all).want(t, 1, "not drained")
	}
}
