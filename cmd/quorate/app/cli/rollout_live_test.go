package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestReleaseAndWaitFailsForAWorkerThatIsNotLive(t *testing.T) {
	idle, live := clitest.GroupMember(clitest.ShopWorker("idle")), clitest.GroupMember(clitest.ShopWorker("live"))
	losing := []api.LosingVersion{{Context: "/shop", Reason: "the live version is green", Command: "quorate rollout set-live /shop --to blue"}}
	replica := func(workers ...api.Worker) clitest.Stubs {
		return clitest.Stubs{clitest.On(api.ReleaseWorker, "{}"), clitest.Listing(workers...),
			clitest.On(api.GetWorkerReadiness, api.Readiness{Route: "idle", Losing: losing, Responds: new(true)}, api.Readiness{Ready: true})}
	}
	const idleResult = "idle is released, but ...\n/shop gets no new sessions there...\n"
	const liveResult = "live released, and accepts ...\n"
	const failure = "quorate: release: /shop gets no new sessions on idle, because the live version is green\n" +
		"  ...`quorate rollout set-live /shop --to blue`\n  ... use --wait-for /shop\n"
	runStubbed(t, []stubbedCommand{
		{"release idle --wait", replica(idle), 1, idleResult + failure},
		{"release idle live --wait", replica(idle, live), 1, idleResult + liveResult + failure},
		{"release --domain blue --wait", replica(idle), 1, idleResult + failure},
		{"release --domain blue --wait", replica(idle, live), 0, idleResult + liveResult},
		{"release idle --wait-for /shop", replica(idle), 0, idleResult},
	})
}

func TestReleaseNeedsANewProbeOfAWorkerThatStaysOut(t *testing.T) {
	w := clitest.ShopWorker("w1")
	w.Contexts[0].NotLive = true
	replica := func(responds *bool) clitest.Stubs {
		now := api.Readiness{Route: "w1", Losing: []api.LosingVersion{{Context: "/shop"}}, Responds: responds}
		return clitest.Stubs{clitest.On(api.ReleaseWorker, "{}"), clitest.Listing(w), clitest.On(api.GetWorkerReadiness, now)}
	}
	const released = "w1 is released...\n/shop gets no new sessions there...\n"
	const release = "release w1 --wait-for /shop --timeout 1ns"
	runStubbed(t, []stubbedCommand{
		{release, replica(new(true)), 0, released},
		{release, replica(new(false)), 1, "...does not respond to a probe\n"},
		{release, replica(nil), 1, "...not ready...\n"},
	})
}

// wantNotLive checks which registered workers the status names as not live, each with the path.
func wantNotLive(t *testing.T, s *servertest.Server, want ...string) {
	t.Helper()
	var got []string
	for _, v := range s.Status(t).LiveVersions {
		for _, worker := range v.Others {
			got = append(got, worker+v.Context)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("not live: %q, want %q", got, want)
	}
}

func TestNoReleaseChangesTheLiveVersion(t *testing.T) {
	t.Parallel()
	for _, target := range rolloutTargets {
		v := startTwoVersions(t)
		v.switchTo(target)
		v.do("rollout finish /shop")
		wantHolds(t, v.Server, "")
		for _, release := range []string{
			"release old", "release old -o json", "release old --wait", "release old --wait -o json", "release --domain blue",
			"release old --wait-for /shop", "release old --wait-for /api",
			"POST /api/v1/workers/old/release {}", "Enable Range=NODE&JVMRoute=old", "Enable Range=DOMAIN&Domain=blue",
		} {
			v.do("hold old", "hold old --context /api", "drain old --context /shop --no-wait", "restart old")
			if strings.HasPrefix(release, "release") {
				runAgainst(v.Server, release).want(t, 0, "the live version is")
			} else {
				v.do(release)
			}
			wantHolds(t, v.Server, "")
			if v.oldGetsVisitors() {
				t.Fatalf("%s: the old version serves after %q", target, release)
			}
		}
		for page, want := range map[string]string{
			"/mod_cluster_manager": "not the live version",
			"/workers/old":         "no new sessions: not the live version",
			"/rollouts":            "Live versions",
		} {
			if body := v.Call(t, "GET "+page, "").Body; !strings.Contains(body, want) {
				t.Errorf("%s lacks %q:\n%s", page, want, body)
			}
		}

		v.do("hold old")
		v.stopOld()
		runAgainst(v.Server, "release old --wait --timeout 1ms").want(t, 1, "not registered")
		v.startOld("/shop")
		runAgainst(v.Server, "release old --wait").want(t, 1, "none of its applications gets new sessions", "until a rollout includes it")
		runAgainst(v.Server, "release old --wait-for /api --timeout 1ms").want(t, 1, "has not registered /api")
		runAgainst(v.Server, "workers").want(t, 0, "its version of /shop is not live", "no new sessions for old")
		runAgainst(v.Server, "contexts").want(t, 0, "old: not the live version")
		if got := runAgainst(v.Server, "status").stdout; strings.Contains(got, "set-live") {
			t.Errorf("the status suggests another version, although the live one serves:\n%s", got)
		}
	}
}

func TestReleaseOfAVersionThatIsNotLiveSucceedsOnlyIfItEndsADrain(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	v.switchTo("--to green")
	v.do("rollout finish /shop")
	const release, wayBack = "release old --context /shop", "quorate rollout set-live /shop --to blue"
	for _, command := range []string{release, release + " --wait", "release --domain blue --context /shop"} {
		runAgainst(v.Server, command).want(t, 1, "because the live version is green", wayBack)
	}
	v.do("drain old --context /shop --idle 0s")
	runAgainst(v.Server, release+" --dry-run").want(t, 0, "It would end:")
	runAgainst(v.Server, release).want(t, 0, "released", "/shop gets no new sessions there")
	wantHolds(t, v.Server, "")
	runAgainst(v.Server, "release old --context /api").want(t, 0, "was not held")
}

func TestEachWayBackToAnOldVersionWorks(t *testing.T) {
	t.Parallel()
	const finish, back, promote = "rollout finish /shop", "rollout start /shop --to blue --steps 100 --manual --no-wait", "rollout promote /shop"
	for name, steps := range map[string][]string{
		"rollback":                    {"rollout rollback /shop"},
		"rollback and finish":         {"rollout rollback /shop", finish},
		"rollback and hold":           {"rollout rollback /shop", "hold --domain green --context /shop"},
		"advice before the finish":    {"rollout status /shop => To undo it:"},
		"the domain":                  {finish, "rollout set-live /shop --to blue"},
		"both workers":                {finish, "rollout set-live /shop/ --to-workers new,old"},
		"all workers":                 {finish, "rollout set-live /shop --all"},
		"advice without live workers": {finish, "stop new", "status => another version instead:"},
		"advice of why":               {finish, "stop new", "why /shop/ => another version instead:"},
		"API":                         {finish, `POST /api/v1/rollouts/set-live {"context":"/shop","to":"blue"}`},
		"rollout that reuses":         {finish, back + " --reuse-workers", promote},
		"deployment and rollout":      {finish, "restart old", back, promote},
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

// This is the procedure of the manual, which names no host.
func TestNextRolloutNeedsADeploymentAndTheEndOfAnOperatorsDrain(t *testing.T) {
	t.Parallel()
	const back = "rollout start /shop --to blue --steps 100 --manual --no-wait"
	v := startTwoVersions(t)
	v.switchTo("--to green")
	v.do("rollout finish /shop", "drain --domain blue --context /shop --idle 0s")
	runAgainst(v.Server, back).want(t, 1, "still runs on old", "--reuse-workers")
	runAgainst(v.Server, "rollout status /shop").want(t, 1, "Live version of /shop: green; served by new; no new sessions for old.", "no rollout of")
	v.stopOld()
	runAgainst(v.Server, back).want(t, 1, "old would get no session", "quorate release old")
	v.startOld("/shop")
	runAgainst(v.Server, back).want(t, 1, "old would get no session")
	v.do("release old", back, "rollout promote /shop", "rollout finish /shop")
	wantNotLive(t, v.Server, "new/shop")
	runAgainst(v.Server, "events --op LIVE-VERSION").want(t, 0, "green", "registered again", "blue")
}

func TestRolloutStartsBesideADrainThatIsNoLeftover(t *testing.T) {
	t.Parallel()
	const flags = " --steps 100 --manual --no-wait"
	v := startTwoVersions(t)
	v.do("hold new", "rollout start /shop --to green"+flags+" => end that with", "rollout promote /shop", "rollout finish /shop")
	v.do("restart old", "hold old")
	addWorkers(t, v.Server, "/billing", "red", "billing")
	v.do("hold billing", "rollout start /shop --to red"+flags, "rollout rollback /shop")
	addWorkers(t, v.Server, "/shop", "blue", "old2")
	v.do("rollout start /shop --to blue" + flags)
}

func TestSetLiveRefusesWhatWouldHaveNoEffectOrNoWorker(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	v.do("drain new --no-wait")
	for command, want := range map[string]struct {
		code int
		text string
	}{
		"/shop":                       {2, "specify --to DOMAIN"},
		"/shop --to blue --all":       {2, "none of the others"},
		"/shpo --to blue":             {2, "/shop"},
		"/shop --to bleu":             {1, "the domain bleu has not registered /shop"},
		"/shop --to Green":            {2, `so specify "green"`},
		"/api --to green":             {1, "the domain green has not registered /api"},
		"/shop --to-workers old,nwe":  {1, "the worker nwe has not registered /shop"},
		"/shop --to green":            {1, "would leave /shop without a worker"},
		"/shop --all --balancer none": {2, "none"},
	} {
		runAgainst(v.Server, "rollout set-live "+command).want(t, want.code, want.text)
		wantNotLive(t, v.Server)
	}
	v.do("release new", "rollout start /shop --to green --manual --no-wait")
	runAgainst(v.Server, "rollout set-live /shop --to blue").want(t, 1, "must first be finished")
}

func TestOutageOfTheLiveVersionNamesItsCauseAndTheNewestWorker(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	v.do("rollout set-live /shop --to-workers new", "stop new")
	addWorkers(t, v.Server, "/shop", "green", "renamed")
	testenv.Eventually(t, "the outage", func() bool {
		return slices.ContainsFunc(v.Status(t).Problems, func(p api.Problem) bool { return p.Cause == problem.CauseNotLive })
	})
	v.do("status => another version instead:")
	wantNotLive(t, v.Server, "old/shop")
}

func TestLiveVersionOfAnApplicationWithoutWorkersCanEnd(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	v.do("rollout set-live /shop --to green", "stop new")
	v.stopOld()
	runAgainst(v.Server, "rollout status /shop").want(t, 1, "green; no worker is registered")
	if got := runAgainst(v.Server, "rollout").stdout; got != "There are no rollouts.\n" {
		t.Errorf("the list has a departed application:\n%s", got)
	}
	runAgainst(v.Server, "rollout set-live /shop --all").want(t, 0, "Live version of /shop: all workers")
	v.startOld("/shop")
	if !v.oldGetsVisitors() {
		t.Error("the worker gets no visitor")
	}
}
