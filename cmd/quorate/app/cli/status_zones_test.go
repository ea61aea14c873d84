package cli

import (
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestListsShowZones(t *testing.T) {
	s := servertest.Start(t, "replica.zone=dc2", "shared.zones[0].name=dc1", "shared.zones[0].networks=127.0.0.0/8", "shared.zones[1].name=dc2")
	s.AddWorker(t, servertest.Worker{Name: "app-1", Contexts: []string{"/shop"}})
	runAgainst(s, "status").want(t, 0, "REPLICA  ZONE  ROLE", "dc2   leader", `
ZONE  REPLICAS  VOTERS  AVAILABLE WORKERS
dc1   0         0       1 of 1
dc2   1         1       0 of 0
Losing dc2 loses the quorum.
Available only in dc1: /shop.
`)
	runAgainst(s, "status -o json").want(t, 0, `"quorum_without":`, `"single_zone":`)
	runAgainst(s, "replicas").want(t, 0, "REPLICA  ZONE  ID", " dc2 ")
	for _, command := range []string{"workers", "workers app-1"} {
		runAgainst(s, command).want(t, 0, "WORKER  ZONE  ADDRESS", "app-1   dc1   http://")
	}
	runAgainst(s, "workers --at now").want(t, 0, "app-1   dc1   http://", "ZONE  AVAILABLE WORKERS\ndc1   1 of 1\n", "Available only in dc1: /shop.")
}

func TestZoneCountsItsUnreachableReplicas(t *testing.T) {
	clitest.WantText(t, view.CountReachable(3, 3), "3")
	clitest.WantText(t, view.CountReachable(1, 3), "3 (2 unreachable)")
}
