package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestGroupWithoutWorkersIsExplained(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"hold --zone dc1", nil, 1, "quorate: lb1: refused\n"},
		{"hold --domain blue", nil, 1, "quorate: lb1: refused\n"},
		{"hold --zone dc1", clitest.Stubs{clitest.DeclaredZone(), clitest.Listing(clitest.ShopWorker("w1"))}, 1, "quorate: --zone: no worker of the cluster is in the zone \"dc1\", or in any other\n"},
	})
}

func TestDryRunOfAHoldDescribesItsEffect(t *testing.T) {
	const fine = ". Every affected application would remain available.\n"
	runStubbed(t, []stubbedCommand{
		{"hold w1 w2 --dry-run", clitest.Stubs{clitest.On(api.HoldWorker, clitest.IfSent(`["w1","w2"]`, "{}"))}, 0, "Dry run of the hold of w1" + fine + "Dry run of the hold of w2" + fine},
		{"hold w1 --dry-run", clitest.Stubs{clitest.On(api.HoldWorker, api.Drain{Unserved: []string{"/shop"}})}, 0, "Dry run of the hold of w1. New sessions would fail for /shop.\n"},
		{"hold --context /shop --dry-run", clitest.Stubs{clitest.On(api.HoldApplication, "{}")}, 0, "Dry run of the hold of /shop on all workers. New sessions would fail.\n"},
	})
}
