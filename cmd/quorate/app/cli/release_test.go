package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/test/servertest"
)

func TestReleaseStopsAtTheFirstError(t *testing.T) {
	const refused = "quorate: release: lb1: refused\n"
	replica := stubs{on(api.ReleaseWorker, "{}", 409, "{}"), listing(shopWorker("w1"))}
	runStubbed(t, []stubbedCommand{
		{"release w1 w2 w3", replica, 1, "w1 was not held or draining: accepts new sessions.\n" + refused},
		{"release w1 w2 w3 --wait", replica, 1, refused},
	})
}

func TestReleaseRejectsAnImpossibleWait(t *testing.T) {
	addr := stubs{}.start(t)
	for _, flags := range []string{"--context /shop --wait", "w1 --wait --timeout 0s", "w1 --timeout 1s"} {
		runOffline("release --addr "+addr+" "+flags).want(t, 2, "--wait requires a WORKER")
	}
	for _, flags := range []string{"--wait-for=", "--wait-for /shop --context /shop"} {
		runOffline("release w1 --addr "+addr+" "+flags).want(t, 2, "--wait-for must not be empty, and cannot")
	}
}

func TestReleaseCoversOnlyHoldsWithinItsTarget(t *testing.T) {
	site := func(worker, alias string) holdTarget { return holdTarget{worker: worker, Path: "/shop", Alias: alias} }
	for name, c := range map[string]struct {
		release, hold holdTarget
		want          bool
	}{
		"a context of the worker": {holdTarget{worker: "w1"}, site("w1", "a.example"), true},
		"only the worker":         {holdTarget{worker: "w1", WorkerOnly: true}, site("w1", ""), false},
		"a hold on all workers":   {site("w1", ""), site("", ""), false},
		"another path":            {holdTarget{worker: "w1", Path: "/api"}, site("w1", ""), false},
		"an unreported alias":     {site("w1", "a.example"), site("w1", ""), true},
		"a hold of all aliases":   {site("", "a.example"), site("", ""), false},
		"the same alias":          {site("", "A.example"), site("", "a.example"), true},
	} {
		if got := c.release.releaseCovers(c.hold); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestReleaseOfAContextDescribesThatApplication(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	s.AddWorker(t, servertest.Worker{Name: "w1", Contexts: []string{"/api", "/shop"}})
	runAgainst(s, "hold --context /api").want(t, 0)
	runAgainst(s, "release w1 --context /api").want(t, 0, ": the application is still held or draining on all workers.")
	runAgainst(s, "release w1 --context /shop").want(t, 0, ": accepts new sessions")
	runAgainst(s, "release w1").want(t, 0, ": accepts new sessions")

	worker := shopWorker("w1")
	worker.Contexts[0].Obstacles = eligibility.Disabled
	wantText(t, (&holdTarget{worker: "w1", Path: "/shop"}).describeServiceOn(&worker), "the application is disabled")
}
