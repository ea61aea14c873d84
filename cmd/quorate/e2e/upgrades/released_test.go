//go:build check

package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/loadgen"
)

// The commits of the releases with log schemas 3 to 8.
const (
	schema3Release = "f7d874a"
	schema4Release = "aae61c32"
	schema5Release = "5d20e660"
	schema6Release = "8dcfc431"
	schema7Release = "4aabe41d"
	schema8Release = "335a40dc"
)

// finalizeOutput has a part of what `upgrade finalize` prints after an upgrade from each recent release.
var finalizeOutput = map[string]string{
	schema5Release: "from log schema 5 to 8",
	schema6Release: "from log schema 6 to 8",
	schema7Release: "from log schema 7 to 8",
	schema8Release: "Nothing to finalize",
}

// forRecentReleases runs a test in parallel for each of e2ekit.Releases.
func forRecentReleases(t *testing.T, test func(t *testing.T, commit string)) {
	for _, release := range e2ekit.Releases {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			test(t, release.Commit)
		})
	}
}

// releasedBinary returns the binary named by QUORATE_RELEASED for schema3Release, or else builds the
// commit from the Git history.
func releasedBinary(t *testing.T, commit string) string {
	t.Helper()
	if binary := os.Getenv("QUORATE_RELEASED"); binary != "" && commit == schema3Release {
		return binary
	}
	return e2ekit.BuildCommit(t, commit)
}

// startReleasedCluster starts three replicas of a release, two workers, and clients with sessions.
func startReleasedCluster(t *testing.T, commit string, set ...string) (*e2ekit.Cluster, *loadgen.Load) {
	t.Helper()
	old := releasedBinary(t, commit)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: set})
	for _, r := range c.Replicas {
		r.Command = func(cmd *exec.Cmd) { cmd.Path = old }
	}
	c.StartAll()
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	targets, _ := c.Addresses()
	return c, loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 200, Failover: true, Sessions: true, Visit: loadgen.Get("/shop/")})
}

// upgradeReplica restarts replica i with the binary under test.
func upgradeReplica(c *e2ekit.Cluster, i int) { restartWith(c, i, nil) }

func restartWith(c *e2ekit.Cluster, i int, binary func(*exec.Cmd)) {
	c.Replicas[i].Command = binary
	c.StopReplica(i)
	c.StartReplica(i)
	c.AwaitHealthy(0, 1, 2)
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
	checkSameState(c)
	for i, r := range c.Replicas {
		if len(c.LogLines(i, "state differs")) > 0 {
			t.Errorf("%s reported that the states differ", r.Name)
		}
	}
}

// A rolling upgrade from log schema 3 fails no request, and the settings and commands of log
// schema 4 are refused with a reason until the last replica is upgraded.
func TestCheckUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, schema3Release)
	file := filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared:\n  applications:\n    - {context: /shop, min_workers: 2, outlier_detection: true, slow_start: 30s, balancing: least_requests}\n")
	commands := []string{"config apply " + file, "workers weight w2 10%", "contexts forget /gone"}

	for i := range c.Replicas {
		clients.WaitRequests(400)
		for asked := range c.Replicas {
			for _, command := range commands {
				// A replica of the release does not know the settings and commands, so only the upgraded ones can give the reason.
				code, out, errs := c.RunCLI(asked, strings.Fields(command)...)
				if code == 0 || (asked < i && !strings.Contains(errs, "upgrade")) {
					t.Errorf("%d of 3 replicas are upgraded; %s on %s: exit code %d\n%s%s", i, command, c.Replicas[asked].Name, code, out, errs)
				}
			}
		}
		upgradeReplica(c, i)
		checkSameState(c)
	}
	awaitCLI(t, c, commands[0], 0)
	awaitCLI(t, c, commands[1], 0)
	awaitCLI(t, c, commands[2], 1, "no application has an outage")
	checkUpgraded(t, c, clients, schema3Release)
}

// During a rolling upgrade from log schema 4, a worker restarts and a backup is restored at each step.
// The replicas must compute the same state, although schema 5 records more about a removed worker. Until the
// upgrade is finalized, all replicas can return to the release.
func TestCheckUpgradeFromSchema4(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, schema4Release, "cluster.snapshot_threshold=100")
	released := c.Replicas[0].Command
	backup, file := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared: {applications: [{context: /shop, health_check: {path: /shop/, headers: {X-Check: one}}}]}\n")
	awaitCLI(t, c, "backup "+backup, 0)

	for i, r := range c.Replicas {
		if code, out, errs := c.RunCLI(0, "config", "apply", file); i > 0 && (code == 0 || !strings.Contains(errs, "upgrade")) {
			t.Errorf("%d of 3 replicas are upgraded: exit code %d\n%s%s", i, code, out, errs)
		}
		upgradeReplica(c, i)
		if err := c.StartWorker("guest-"+r.Name, "/guest").Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		awaitCLI(t, c, "restore "+backup+" --yes", 0)
		clients.WaitRequests(400)
		checkSameState(c)
	}
	awaitCLI(t, c, "status", 0, "Healthy", "quorate upgrade finalize")
	for _, command := range []string{"config apply " + file, "tokens add ops --role view", "rollout start /shop --to green", "drain w1 --keep 1"} {
		wantOutput(c, command, 1, "quorate upgrade finalize")
	}

	// Work with the new version, until every replica has taken a snapshot.
	base := baseIndex(c)
	wantOutput(c, "config apply --prune --if-index "+base+" "+writeShared(c, "no_context_status: 411"), 0)
	wantOutput(c, "config revert --yes --to "+base, 0)
	wantOutput(c, "config apply "+writeShared(c, "no_context_status: 410, rules: [{path: /old, action: reject}]"), 0)
	wantOutput(c, "workers weight w2 50% --reason kept", 0)
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("raw", e2ekit.StartStubWorkers(t, 1)[0]))
	load := 0
	e2ekit.WaitFor(t, e2ekit.Timeout, "snapshots", func() error {
		for range 20 {
			load++
			e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "STATUS", "/", e2ekit.StatusBody("raw", 1+load%99))
		}
		for _, r := range c.Replicas {
			if found, _ := filepath.Glob(filepath.Join(r.Dir, "raft", "snapshots", "*", "state.bin")); found == nil {
				return errors.New(r.Name + " has none")
			}
		}
		return nil
	})
	checkKept := func() {
		checkSameState(c)
		checkResponseStatus(t, c, "/unknown", 410)
		wantOutput(c, "events --since 1h", 0, "kept", "411")
	}

	for i, r := range c.Replicas {
		restartWith(c, i, released)
		if i == 1 {
			if code, _, errs := c.RunCLI(2, "upgrade", "finalize"); code != 1 || !strings.Contains(errs, "upgrade it first") {
				t.Errorf("finalize after the downgrade of %s: exit code %d: %s", r.Name, code, errs)
			}
		}
	}
	checkKept()
	for i := range c.Replicas {
		upgradeReplica(c, i)
	}
	awaitCLI(t, c, "upgrade finalize", 0, "from log schema 4 to 8")
	wantOutput(c, "config apply "+file, 0)
	checkKept()
	checkUpgraded(t, c, clients, schema4Release)

	c.StopReplica(2)
	c.Replicas[2].Command, c.ExpectedError = released, "schema version"
	c.StartReplica(2)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the release to refuse the data", func() error {
		if said := c.Replicas[2].Said(3); c.Replicas[2].Running() || !strings.Contains(said, "newer version") {
			return errors.New(said)
		}
		return nil
	})
	t.Logf("figure: after finalizing, the release says: %s", c.Replicas[2].Said(2))
}

// During a rolling upgrade from log schema 5, its features keep working, and a replica can return to the
// release. An upgraded replica protects the host name of a stopped site immediately, and finalizing makes
// that permanent.
func TestCheckUpgradeFromSchema5(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, schema5Release)
	released, backup := c.Replicas[0].Command, filepath.Join(t.TempDir(), "backup")
	awaitCLI(t, c, "drain w1 --keep 2", 1, "must keep 2")
	awaitCLI(t, c, "backup "+backup, 0)
	registerAndStopSite(t, c, "sso.example")
	checkHostStatus(t, c, "sso.example", 200)

	for i, r := range c.Replicas {
		upgradeReplica(c, i)
		registerAndStopSite(t, c, "sso.example")
		wantOutput(c, "config apply "+writeShared(c, "applications: [{context: /other, session_cookie: %s}]", r.Name), 0)
		awaitCLI(t, c, "restore "+backup+" --yes", 0)
		checkHostStatus(t, c, "sso.example", 404)
		clients.WaitRequests(400)
		checkSameState(c)
	}
	awaitCLI(t, c, "status", 3, "no worker registers the host name sso.example", "The cluster is sound", "quorate upgrade finalize")
	wantOutput(c, "hosts forget sso.example", 1, "quorate upgrade finalize")
	restartWith(c, 2, released)
	checkSameState(c)
	wantOutput(c, "upgrade finalize", 1, "upgrade it first")
	upgradeReplica(c, 2)

	restartWith(c, 0, nil) // the replica that finalizes has to learn the name from another one
	awaitCLI(t, c, "upgrade finalize", 0, "from log schema 5 to 8")
	restartWith(c, 0, nil)
	checkHostStatus(t, c, "sso.example", 404)
	wantOutput(c, "hosts forget sso.example", 0)
	checkHostStatus(t, c, "sso.example", 200)
	checkUpgraded(t, c, clients, schema5Release)
}

// A rollout that release 0.4.0 has started advances in a mixed cluster, and ends after the finalization.
func TestCheckUpgradeContinuesARollout(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, schema5Release)
	awaitCLI(t, c, "rollout start /shop --to-workers w2 --steps 25,50,100 --manual --no-wait", 0)
	wantOutput(c, "rollout promote /shop", 0, "at 25%")
	upgradeReplica(c, 0)
	awaitCLI(t, c, "rollout promote /shop", 0, "at 50%")
	upgradeReplica(c, 1)
	upgradeReplica(c, 2)
	awaitCLI(t, c, "upgrade finalize", 0, "from log schema 5 to 8")
	wantOutput(c, "rollout promote /shop", 0, "at 100%")
	wantOutput(c, "rollout finish /shop", 0, "out of service on w1")
	checkUpgraded(t, c, clients, schema5Release)
}

// Released replicas cannot report on a single worker, so a newer replica requests their whole reports.
func TestCheckStopAppCountsRequestsOnReleasedReplicas(t *testing.T) {
	t.Parallel()
	old := releasedBinary(t, schema3Release)
	c := e2ekit.NewCluster(t, localcluster.Config{})
	for _, r := range c.Replicas[1:] {
		r.Command = func(cmd *exec.Cmd) { cmd.Path = old }
	}
	c.StartAll()
	testStopAppCount(t, c)
}
