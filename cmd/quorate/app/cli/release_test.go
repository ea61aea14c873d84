package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestReleaseStopsAtTheFirstError(t *testing.T) {
	const refused = "quorate: release: lb1: refused\n"
	replica := clitest.Stubs{clitest.On(api.ReleaseWorker, "{}", 409, "{}"), clitest.Listing(clitest.ShopWorker("w1"))}
	runStubbed(t, []stubbedCommand{
		{"release w1 w2 w3", replica, 1, "w1 was not held or draining: accepts new sessions.\n" + refused},
		{"release w1 w2 w3 --wait", replica, 1, refused},
	})
}

func TestReleaseRejectsAnImpossibleWait(t *testing.T) {
	addr := clitest.Stubs{}.Start(t)
	for _, flags := range []string{"--context /shop --wait", "w1 --wait --timeout 0s", "w1 --timeout 1s"} {
		runOffline("release --addr "+addr+" "+flags).want(t, 2, "--wait requires a WORKER")
	}
	for _, flags := range []string{"--wait-for=", "--wait-for /shop --context /shop"} {
		runOffline("release w1 --addr "+addr+" "+flags).want(t, 2, "--wait-for must not be empty, and cannot")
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
}
