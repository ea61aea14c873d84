//go:build check

package upgrades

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
	"github.com/quorate/quorate/internal/testutil/testenv"
)

// finalizeOutput has a part of what `upgrade finalize` prints after an upgrade from each recent release.
var finalizeOutput = map[string]string{
	e2ekit.Schema5Release: "from log schema 5 to 10",
	e2ekit.Schema6Release: "from log schema 6 to 10",
	e2ekit.Schema7Release: "from log schema 7 to 10",
	e2ekit.Schema8Release: "from log schema 8 to 10",
	e2ekit.Schema9Release: "from log schema 9 to 10",
}

// forRecentReleases runs a test in parallel for each of e2ekit.Releases, or under -short for the last.
func forRecentReleases(t *testing.T, test func(t *testing.T, commit string)) {
	last := e2ekit.Releases[len(e2ekit.Releases)-1:]
	for _, release := range testenv.IfShort(last, e2ekit.Releases) {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			test(t, release.Commit)
		})
	}
}

// releasedBinary returns the binary named by QUORATE_RELEASED for e2ekit.Schema3Release,
// or else builds the commit from the Git history.
func releasedBinary(t *testing.T, commit string) string {
	t.Helper()
	if binary := os.Getenv("QUORATE_RELEASED"); binary != "" && commit == e2ekit.Schema3Release {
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

// A rolling upgrade from log schema 3 fails no request, and the settings and commands of log
// schema 4 are refused with a reason until the last replica is upgraded.
func TestCheckUpgradeFromRelease(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, e2ekit.Schema3Release)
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
		c.UpgradeReplica(i)
		c.CheckSameState()
	}
	e2ekit.AwaitCLI(t, c, commands[0], 0)
	e2ekit.AwaitCLI(t, c, commands[1], 0)
	e2ekit.AwaitCLI(t, c, commands[2], 1, "no application has an outage")
	checkUpgraded(t, c, clients, e2ekit.Schema3Release)
}

// During a rolling upgrade from log schema 4, a worker restarts and a backup is restored at each step.
// The replicas must compute the same state, although schema 5 records more about a removed worker. Until the
// upgrade is finalized, all replicas can return to the release.
func TestCheckUpgradeFromSchema4(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, e2ekit.Schema4Release, "cluster.snapshot_threshold=100")
	released := c.Replicas[0].Command
	backup, file := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "shared.yaml")
	c.WriteFile(file, "shared: {applications: [{context: /shop, health_check: {path: /shop/, headers: {X-Check: one}}}]}\n")
	e2ekit.AwaitCLI(t, c, "backup "+backup, 0)

	for i, r := range c.Replicas {
		if code, out, errs := c.RunCLI(0, "config", "apply", file); i > 0 && (code == 0 || !strings.Contains(errs, "upgrade")) {
			t.Errorf("%d of 3 replicas are upgraded: exit code %d\n%s%s", i, code, out, errs)
		}
		c.UpgradeReplica(i)
		if err := c.StartWorker("guest-"+r.Name, "/guest").Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		e2ekit.AwaitCLI(t, c, "restore "+backup+" --yes", 0)
		clients.WaitRequests(400)
		c.CheckSameState()
	}
	e2ekit.AwaitCLI(t, c, "status", 0, "Healthy", "quorate upgrade finalize")
	for _, command := range []string{"config apply " + file, "tokens add ops --role view", "rollout start /shop --to green", "drain w1 --keep 1"} {
		c.WantOutput(command, 1, "quorate upgrade finalize")
	}

	// Work with the new version, until every replica has taken a snapshot.
	base := c.BaseIndex()
	c.WantOutput("config apply --prune --if-index "+base+" "+c.WriteShared("no_context_status: 411"), 0)
	c.WantOutput("config revert --yes --to "+base, 0)
	c.WantOutput("config apply "+c.WriteShared("no_context_status: 410, rules: [{path: /old, action: reject}]"), 0)
	c.WantOutput("workers weight w2 50% --reason kept", 0)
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
		c.CheckSameState()
		e2ekit.CheckResponseStatus(t, c, "/unknown", 410)
		c.WantOutput("events --since 1h", 0, "kept", "411")
	}

	for i, r := range c.Replicas {
		c.RestartWith(i, released)
		if i == 1 {
			if code, _, errs := c.RunCLI(2, "upgrade", "finalize"); code != 1 || !strings.Contains(errs, "upgrade it first") {
				t.Errorf("finalize after the downgrade of %s: exit code %d: %s", r.Name, code, errs)
			}
		}
	}
	checkKept()
	for i := range c.Replicas {
		c.UpgradeReplica(i)
	}
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "from log schema 4 to 10")
	c.WantOutput("config apply "+file, 0)
	checkKept()
	checkUpgraded(t, c, clients, e2ekit.Schema4Release)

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
	c, clients := startReleasedCluster(t, e2ekit.Schema5Release)
	released, backup := c.Replicas[0].Command, filepath.Join(t.TempDir(), "backup")
	e2ekit.AwaitCLI(t, c, "drain w1 --keep 2", 1, "must keep 2")
	e2ekit.AwaitCLI(t, c, "backup "+backup, 0)
	e2ekit.RegisterAndStopSite(t, c, "sso.example")
	e2ekit.CheckHostStatus(t, c, "sso.example", 200)

	for i, r := range c.Replicas {
		c.UpgradeReplica(i)
		e2ekit.RegisterAndStopSite(t, c, "sso.example")
		c.WantOutput("config apply "+c.WriteShared("applications: [{context: /other, session_cookie: %s}]", r.Name), 0)
		e2ekit.AwaitCLI(t, c, "restore "+backup+" --yes", 0)
		e2ekit.CheckHostStatus(t, c, "sso.example", 404)
		clients.WaitRequests(400)
		c.CheckSameState()
	}
	e2ekit.AwaitCLI(t, c, "status", 3, "no worker registers the host name sso.example", "The cluster is sound", "quorate upgrade finalize")
	c.WantOutput("hosts forget sso.example", 1, "quorate upgrade finalize")
	c.RestartWith(2, released)
	c.CheckSameState()
	c.WantOutput("upgrade finalize", 1, "upgrade it first")
	c.UpgradeReplica(2)

	c.RestartWith(0, nil) // the replica that finalizes has to learn the name from another one
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "from log schema 5 to 10")
	c.RestartWith(0, nil)
	e2ekit.CheckHostStatus(t, c, "sso.example", 404)
	c.WantOutput("hosts forget sso.example", 0)
	e2ekit.CheckHostStatus(t, c, "sso.example", 200)
	checkUpgraded(t, c, clients, e2ekit.Schema5Release)
}

// Beside replicas of release 0.7.0, the other settings of an application can still change.
func TestCheckUpgradeEnablesTheCookieDomain(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, e2ekit.Schema8Release)
	withoutDomain := c.WriteShared("applications: [{context: /other, affinity_cookie: ROUTEID}]")
	withDomain := c.WriteShared("applications: [{context: /other, affinity_cookie: ROUTEID, affinity_cookie_domain: shop.example}]")
	for i := range c.Replicas {
		e2ekit.AwaitCLI(t, c, "config apply "+withoutDomain, 0)
		c.UpgradeReplica(i)
		c.WantOutput("config apply "+withDomain, 1, "affinity_cookie_domain", "quorate upgrade finalize")
		c.CheckSameState()
	}
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput[e2ekit.Schema8Release])
	e2ekit.AwaitCLI(t, c, "config apply "+withDomain, 0)
	checkUpgraded(t, c, clients, e2ekit.Schema8Release)
}

// A rollout that release 0.4.0 has started advances in a mixed cluster, and ends after the finalization.
func TestCheckUpgradeContinuesARollout(t *testing.T) {
	t.Parallel()
	c, clients := startReleasedCluster(t, e2ekit.Schema5Release)
	e2ekit.AwaitCLI(t, c, "rollout start /shop --to-workers w2 --steps 25,50,100 --manual --no-wait", 0)
	c.WantOutput("rollout promote /shop", 0, "at 25%")
	c.UpgradeReplica(0)
	e2ekit.AwaitCLI(t, c, "rollout promote /shop", 0, "at 50%")
	c.UpgradeReplica(1)
	c.UpgradeReplica(2)
	e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, "from log schema 5 to 10")
	c.WantOutput("rollout promote /shop", 0, "at 100%")
	c.WantOutput("rollout finish /shop", 0, "out of service on w1")
	checkUpgraded(t, c, clients, e2ekit.Schema5Release)
}

// Released replicas cannot report on a single worker, so a newer replica requests their whole reports.
func TestCheckStopAppCountsRequestsOnReleasedReplicas(t *testing.T) {
	t.Parallel()
	old := releasedBinary(t, e2ekit.Schema3Release)
	c := e2ekit.NewCluster(t, localcluster.Config{})
	for _, r := range c.Replicas[1:] {
		r.Command = func(cmd *exec.Cmd) { cmd.Path = old }
	}
	c.StartAll()
	e2ekit.CheckStopAppCount(t, c)
}
