//go:build check

package upgrades

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// finalizeOutput is a part of what `upgrade finalize` prints after an upgrade.
var finalizeOutput = fmt.Sprintf("from log schema %d to %d", fsm.MinSchema, fsm.SchemaVersion)

// The release from which a rolling upgrade is supported, and the one before it.
var (
	previousRelease = e2ekit.Releases[len(e2ekit.Releases)-1].Commit
	olderRelease    = e2ekit.Releases[len(e2ekit.Releases)-2].Commit
)

// releaseCommand returns a value for localcluster.Replica.Command that runs a release.
func releaseCommand(t *testing.T, commit string) func(*exec.Cmd) {
	binary := e2ekit.BuildCommit(t, commit)
	return func(cmd *exec.Cmd) { cmd.Path = binary }
}

// startReleasedCluster starts three replicas of a release, two workers, and clients with sessions.
func startReleasedCluster(t *testing.T, commit string, set ...string) (*e2ekit.Cluster, *loadgen.Load) {
	t.Helper()
	c := e2ekit.NewCluster(t, localcluster.Config{Set: set})
	for _, r := range c.Replicas {
		r.Command = releaseCommand(t, commit)
	}
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	targets, _ := c.Addresses()
	return c, loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 200, Failover: true, Sessions: true, Visit: loadgen.Get("/shop/")})
}

// checkUpgraded stops the clients, and checks that the upgrade affected neither them nor the state.
func checkUpgraded(t *testing.T, c *e2ekit.Cluster, clients *loadgen.Load, commit string) {
	t.Helper()
	clients.WaitRequests(400)
	got := clients.Stop()
	t.Logf("figure: upgrade from %s at 200 requests/s: %s", commit, got)
	if len(got.Moved()) > 0 {
		t.Errorf("%d sessions moved, want none", len(got.Moved()))
	}
	c.CheckSameState()
	for i, r := range c.Replicas {
		if len(c.LogLines(i, "state differs")) > 0 {
			t.Errorf("%s reported that the states differ", r.Name)
		}
	}
}

// A rollout that the previous release has started advances in a mixed cluster, and ends after the finalization.
func TestCheckUpgradeContinuesARollout(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, previousRelease)
	e2ekit.AwaitCLI(t, c, "rollout start /shop --to-workers w2 --steps 25,50,100 --manual --no-wait", 0)
	c.WantOutput("rollout promote /shop", 0, "at 25%")
	c.UpgradeReplica(0)
	e2ekit.AwaitCLI(t, c, "rollout promote /shop", 0, "at 50%")
	c.UpgradeReplica(1)
	c.UpgradeReplica(2)
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput)
	c.WantOutput("rollout promote /shop", 0, "at 100%")
	c.WantOutput("rollout finish /shop", 0, "No new sessions for w1")
	checkUpgraded(t, c, clients, previousRelease)
}
