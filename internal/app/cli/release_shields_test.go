package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/testutil/servertest"
)

func TestReleaseOfAWorkerKeepsTheShieldOfItsLosingVersion(t *testing.T) {
	t.Parallel()
	for _, target := range rolloutTargets {
		v := &twoVersions{Server: servertest.Start(t, "shared.zones[0].name=dc1", "admin.manager.check_nonce=false"), t: t}
		v.startOld("/", "/shop")
		v.AddWorker(t, servertest.Worker{Name: "new", Domain: "green", Contexts: []string{"/", "/shop"}})
		wayBack := "To release it anyway: quorate release old --context / --addr " + v.Admin + "\n"
		v.switchTo(target)
		v.do("rollout finish /shop")
		runAgainst(v.Server, "status").want(t, 0, "`quorate drain old --context / --keep 1 --no-wait --addr "+v.Admin+"`")
		v.do("drain old --context / --no-wait", "hold old", "Enable Range=NODE&JVMRoute=old", "hold old")
		v.stopOld()
		runAgainst(v.Server, "release old").want(t, 0, wayBack)
		v.startOld("/", "/shop")
		runAgainst(v.Server, "release old --wait --timeout 20s").want(t, 0, wayBack)
		wantHolds(t, v.Server, "", "old/", "old/shop")
		v.do("release old => anyway:")
		wantHolds(t, v.Server, "", "old/shop")
	}
}

func TestWorkerWithOnlyALosingVersionIsExplained(t *testing.T) {
	t.Parallel()
	v := startTwoVersions(t)
	v.do("rollout start /shop --to green --manual --no-wait", "rollout rollback /shop")
	for page, want := range map[string]string{
		"/api/v1/workers/new/ready": "omit --wait, or return that version to service with `quorate release new --context /shop`",
		"/workers/new":              "/shop was rolled back",
	} {
		if body := v.Call(t, "GET "+page, "").Body; !strings.Contains(body, want) {
			t.Errorf("%s lacks %q:\n%s", page, want, body)
		}
	}
	runAgainst(v.Server, "drain new --context /shop --no-wait").want(t, 0, "Releasing it returns that losing version")
	runAgainst(v.Server, "hold new --context /shop").want(t, 0, "Releasing it returns that losing version")
	v.do("release new --wait --timeout 20s")
}

func TestReleaseNeedsANewProbeOfAWorkerThatStaysOut(t *testing.T) {
	w := shopWorker("w1")
	w.Contexts[0].Hold = &admin.Hold{Mode: "drain", ByRollout: true}
	replica := func(responds *bool) stubs {
		now := admin.Readiness{Route: "w1", Losing: []admin.LosingVersion{{Context: "/shop"}}, Responds: responds}
		return stubs{on(admin.ReleaseWorker, "{}"), listing(w), on(admin.GetWorkerReadiness, now)}
	}
	const released = "w1 is released...\n/shop stays out...\nTo return...\n"
	const release = "release w1 --wait --timeout 1ns"
	runStubbed(t, []stubbedCommand{
		{release, replica(new(true)), 0, released},
		{release, replica(new(false)), 1, "...does not respond to a probe\n"},
		{release, replica(nil), 1, "...not ready...\n"},
	})
}
