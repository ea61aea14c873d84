package cli

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/testutil/servertest"
	"github.com/quorate/quorate/internal/testutil/testenv"
)

// twoVersions is a replica with /shop on the workers "old" and "new". The old one also has /api.
type twoVersions struct {
	*servertest.Server
	t                *testing.T
	stopOld, stopNew func()
}

func startTwoVersions(t *testing.T) *twoVersions {
	v := &twoVersions{Server: servertest.Start(t, "shared.zones[0].name=dc1", "admin.manager.check_nonce=false"), t: t}
	v.startOld("/shop", "/api")
	v.stopNew = addWorkers(t, v.Server, "/shop", "green", "new")["new"]
	return v
}

func (v *twoVersions) startOld(contexts ...string) {
	v.stopOld = v.AddWorker(v.t, servertest.Worker{Name: "old", Contexts: contexts, Domain: "blue", Zone: "dc1"})
}

// do runs steps, which must succeed. A step is a command line, a request to the API or the manager page, or
// "COMMAND => PATTERN", which runs the command that COMMAND prints after the pattern.
func (v *twoVersions) do(steps ...string) {
	v.t.Helper()
	for _, step := range steps {
		command, label, isPrinted := strings.Cut(step, " => ")
		switch words := strings.Fields(step); {
		case step == "restart old":
			v.stopOld()
			v.startOld("/shop", "/api")
		case step == "stop new":
			v.stopNew()
		case words[0] == http.MethodPost:
			v.Call(v.t, "POST "+words[1], words[2]).Want(v.t, http.StatusOK)
		case words[0] == "Enable":
			v.Call(v.t, "GET /mod_cluster_manager?Cmd=ENABLE-APP&"+words[1], "").Want(v.t, http.StatusOK)
		case isPrinted:
			var match []string
			testenv.Eventually(v.t, step, func() bool {
				match = regexp.MustCompile(label + "\\s+`?quorate ([^`\n]+)").FindStringSubmatch(runAgainst(v.Server, command).stdout)
				return match != nil
			})
			v.do(match[1])
		default:
			runAgainst(v.Server, step).want(v.t, 0)
		}
	}
}

// switchTo completes a rollout, but does not finish it.
func (v *twoVersions) switchTo(target string) {
	v.do("rollout start /shop --steps 100 --manual --no-wait "+target, "rollout promote /shop", "rollout promote /shop")
}

func (v *twoVersions) oldGetsVisitors() bool {
	for range 40 {
		if v.Get(v.t, "/shop/").Header.Get("X-Worker") == "old" {
			return true
		}
	}
	return false
}

var rolloutTargets = []string{"--to green", "--to-workers new"}

func TestReleaseOfAWorkerKeepsItsLosingVersionOut(t *testing.T) {
	t.Parallel()
	const wayBack = "quorate release old --context /shop"
	for _, target := range rolloutTargets {
		v := startTwoVersions(t)
		v.switchTo(target)
		v.do("rollout finish /shop")
		for _, release := range []string{
			"release old", "release old -o json", "release old --wait", "release old --wait -o json", "release --domain blue",
			"release old --wait-for /shop", "release old --wait-for /api",
			"POST /api/v1/workers/old/release {}", "Enable Range=NODE&JVMRoute=old", "Enable Range=DOMAIN&Domain=blue",
		} {
			v.do("hold old", "hold old --context /api", "restart old")
			if strings.HasPrefix(release, "release") {
				runAgainst(v.Server, release).want(t, 0, "replaced by the new version", wayBack)
			} else {
				v.do(release)
			}
			wantHolds(t, v.Server, "", "old/shop")
			if v.oldGetsVisitors() {
				t.Fatalf("%s: the old version serves after %q", target, release)
			}
		}
		for page, want := range map[string]string{"/mod_cluster_manager": "only Enable on this context", "/act?do=release&worker=old": "stays out of service"} {
			if body := v.Call(t, "GET "+page, "").Body; !strings.Contains(body, want) {
				t.Errorf("%s lacks %q:\n%s", page, want, body)
			}
		}

		v.do("hold old")
		v.stopOld()
		runAgainst(v.Server, "release old --wait --timeout 1ms").want(t, 1, "not registered")
		v.startOld("/shop")
		runAgainst(v.Server, "release old --wait").want(t, 0, "all its applications are still held or draining", wayBack)
		runAgainst(v.Server, "release old --wait-for /api --timeout 1ms").want(t, 1, "has not registered /api")
		runAgainst(v.Server, "release old --context /shop --wait").want(t, 0, "a version that was replaced")
	}
}

func TestOperatorsDrainDoesNotHideALosingVersionFromARelease(t *testing.T) {
	t.Parallel()
	for _, target := range rolloutTargets {
		v := startTwoVersions(t)
		v.switchTo(target)
		v.do("drain old --context /shop --no-wait", "rollout finish /shop")
		runAgainst(v.Server, "release old").want(t, 0, "/shop stays out of service: replaced")
		wantHolds(t, v.Server, "", "old/shop")
		v.do("release old => to service:")
		wantHolds(t, v.Server, "")
	}
}

func TestReleaseInABalancerIncludesTheWorkersThatAreNotRegistered(t *testing.T) {
	t.Parallel()
	const release = "release --domain blue --balancer staging"
	s := servertest.Start(t)
	var stops []func()
	for _, name := range []string{"s1", "s2"} {
		stops = append(stops, s.AddWorker(t, servertest.Worker{Name: name, Balancer: "staging", Domain: "blue", Contexts: []string{"/shop"}}))
	}
	runAgainst(s, "hold --domain blue").want(t, 0)
	stops[0]()
	runAgainst(s, release).want(t, 0, "s1 released", "s2 released")
	runAgainst(s, "hold s2").want(t, 0)
	stops[1]()
	runAgainst(s, "release --domain blue --balancer production").want(t, 1)
	wantHolds(t, s, "", "s2")
	runAgainst(s, release).want(t, 0, "s2 released")
	wantHolds(t, s, "")
}

func TestReleaseOfAWorkerEndsTheHoldOfAnotherSiteAtTheLosingPath(t *testing.T) {
	t.Parallel()
	v := twoVersions{Server: servertest.Start(t, "shared.use_alias=true"), t: t}
	for _, name := range []string{"blue", "green"} {
		v.AddWorker(t, servertest.Worker{Name: name, Domain: name, Contexts: []string{"/"}, Alias: "a.example", OtherHosts: []string{"b.example"}})
	}
	v.do("rollout start a.example/ --to green --manual --no-wait", "rollout rollback a.example/", "rollout finish a.example/", "hold green --context b.example/")
	var result admin.Drain
	runAgainst(v.Server, "release green -o json").decode(t, &result)
	wantText(t, result.Losing, "[{/ a.example rolled back quorate release green --context a.example/}]")
	wantHolds(t, v.Server, "", "green/")
}

// The table has each way back after a rollout that release 0.6.0 documents or prints. The tests of rolls
// cover --start-over.
func TestEachWayBackToAnOldVersionWorks(t *testing.T) {
	t.Parallel()
	const finish, back, promote = "rollout finish /shop", "rollout start /shop --to blue --steps 100 --manual --no-wait", "rollout promote /shop"
	for name, steps := range map[string][]string{
		"rollback":                   {"rollout rollback /shop"},
		"rollback and finish":        {"rollout rollback /shop", finish},
		"rollback and hold":          {"rollout rollback /shop", "hold --domain green --context /shop"},
		"advice of rollout status":   {"rollout status /shop => To undo it:"},
		"release of the domain":      {finish, "release --domain blue --context /shop"},
		"release in the zone":        {finish, "release --zone dc1 --context /shop"},
		"release on the worker":      {finish, "release old --context /shop"},
		"deployment loop of 0.6.0":   {finish, "drain old --no-wait", "restart old", "release old", "release old --context /shop --wait"},
		"advice of status":           {finish, "status => To release:"},
		"advice of workers":          {finish, "workers old => To release:"},
		"advice of drain":            {finish, "drain old --context /shop --no-wait => To release:"},
		"advice of hold":             {finish, "hold old --context /shop => To release:"},
		"advice of no_usable_worker": {finish, "stop new", "status => End\\s+that\\s+with"},
		"advice of why":              {finish, "stop new", "why /shop/ => lost a rollout:"},
		"advice of release":          {finish, "release old => to service:"},
		"API and console":            {finish, `POST /api/v1/workers/old/release {"context":"/shop"}`},
		"manager page":               {finish, "Enable Range=CONTEXT&JVMRoute=old&Alias=localhost&Context=/shop"},
		"rollout that reuses":        {finish, back + " --reuse-workers", promote},
		"rollout and deployment":     {finish, back, "restart old", promote},
		"rollout and release":        {finish, back, "release old --context /shop", promote},
	} {
		for _, target := range rolloutTargets {
			t.Run(name+" "+target, func(t *testing.T) {
				t.Parallel()
				v := startTwoVersions(t)
				v.switchTo(target)
				v.do(steps...)
				if !v.oldGetsVisitors() {
					t.Error("the old version gets no visitor")
				}
			})
		}
	}
}

func TestBalancerSelectsOneOfSeveralEqualDomains(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	for _, name := range []string{"production", "staging"} {
		s.AddWorker(t, servertest.Worker{Name: name, Balancer: name, Domain: "blue", Contexts: []string{"/shop", "/" + name}})
	}
	for _, c := range []struct {
		command string
		code    int
		output  string
		held    []string
	}{
		{"hold staging --balancer staging", 2, "requires --domain or --zone", nil},
		{"hold --domain blue --balancer=", 2, "must not be empty", nil},
		{"hold --domain blue --balancer test", 1, "known names: production, staging", nil},
		{"hold --domain blue --context /shop", 1, "select one with --balancer", nil},
		{"drain --domain blue --context /shop --balancer staging --no-wait", 0, "", []string{"staging/shop"}},
		{"release --domain blue --context /shop", 1, "select one with --balancer", []string{"staging/shop"}},
		{"hold --domain blue --context /staging", 0, "", []string{"staging/shop", "staging/staging"}},
		{"hold --domain blue", 0, "in several balancers", []string{"production", "staging", "staging/shop", "staging/staging"}},
		{"release --domain blue --balancer Staging", 0, "", []string{"production"}},
	} {
		runAgainst(s, c.command).want(t, c.code, c.output)
		wantHolds(t, s, "", c.held...)
	}
}

func TestReleaseOfADomainsApplicationIgnoresOtherTeams(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	addWorkers(t, v.Server, "/billing", "blue", "billing")
	v.do("hold --domain blue --context /shop", "release --domain blue --context /shop --wait --timeout 20s")
}

func TestDrainReportsAHoldThatStays(t *testing.T) {
	const drain = "drain new --context /shop --no-wait"
	v := startTwoVersions(t)
	v.do("rollout start /shop --to green --on-failure hold --manual --no-wait", drain, "rollout rollback /shop", "rollout finish /shop")
	runAgainst(v.Server, drain).want(t, 0, "/shop of new stays held, 0 requests", "To drain it instead, run `quorate release new --context /shop")
	v.do("release new --context /shop")
	if got := runAgainst(v.Server, drain).want(t, 0, "is draining"); strings.Contains(got.stderr, "stays held") {
		t.Errorf("without a hold: %s", got.stderr)
	}
	for _, target := range []string{"--context /shop", "new"} {
		v.do("hold " + target)
		runAgainst(v.Server, drain).want(t, 0, "/shop of new stays held, 0 requests", "another hold covers it")
		v.do("release " + target)
	}
}
