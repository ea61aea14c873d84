package cli

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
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
	if got := runAgainst(v.Server, drain).want(t, 0, "is draining"); strings.Contains(got.stderr, "stays held") {
		t.Errorf("without a hold: %s", got.stderr)
	}
	for _, target := range []string{"--context /shop", "new"} {
		v.do("hold " + target)
		runAgainst(v.Server, drain).want(t, 0, "/shop of new stays held, 0 requests", "another hold covers it")
		v.do("release " + target)
	}
}

func TestUnfinishedDrainOfSeveralWorkersNamesThemAll(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	addWorkers(t, v.Server, "/shop", "red", "third")
	runAgainst(v.Server, "drain old new --idle 1h --timeout 1ms").want(t, 1, "`quorate release old new ")
}
