//go:build check

package upgrades

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/mcmp/client"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// This CLI continues a roll of the previous release at each stage of an upgrade.
func TestCheckUpgradeResumesARoll(t *testing.T) {
	t.Parallel()
	released := e2ekit.BuildCommit(t, previousRelease)
	upgrade := func(c *e2ekit.Cluster) {
		for i := range c.Replicas {
			c.UpgradeReplica(i)
		}
	}
	t.Run("released servers", func(t *testing.T) { resumeReleasedRoll(t, released, func(*e2ekit.Cluster) {}) })
	t.Run("before finalizing", func(t *testing.T) { resumeReleasedRoll(t, released, upgrade) })
	t.Run("after finalizing", func(t *testing.T) {
		resumeReleasedRoll(t, released, func(c *e2ekit.Cluster) {
			upgrade(c)
			e2ekit.AwaitCLI(t, c, "upgrade finalize", 0, finalizeOutput)
		})
	})
}

// resumeReleasedRoll lets a roll of the released binary fail at the second of four workers, and resumes it
// after the upgrade.
func resumeReleasedRoll(t *testing.T, released string, upgrade func(*e2ekit.Cluster)) {
	c := e2ekit.NewCluster(t, localcluster.Config{})
	for _, r := range c.Replicas {
		r.Command = func(cmd *exec.Cmd) { cmd.Path = released }
	}
	c.StartAll()
	for _, name := range []string{"w1", "w2", "w3", "w4"} {
		c.StartWorker(name, "/shop")
	}
	targets, _ := c.Addresses()
	clients := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 100, Failover: true, Visit: loadgen.Get("/shop/")})

	roll := func(cli, flags, failAt string, wantCode int, wantUpdated, wantText string) string {
		t.Helper()
		log := filepath.Join(t.TempDir(), "updated")
		c.WriteFile(log, "")
		args := strings.Fields("workers roll --context /shop --idle 0s --settle 1s --addr " + c.Replicas[0].Admin + " " + flags + " -- sh -c")
		cmd := exec.Command(cli, append(args, `echo $QUORATE_WORKER >>"$0"; [ $QUORATE_WORKER != "$1" ]`, log, failAt)...)
		output, runErr := cmd.CombinedOutput()
		lines, err := os.ReadFile(log)
		c.Must(err)
		updated := strings.Join(strings.Fields(string(lines)), " ")
		if cmd.ProcessState.ExitCode() != wantCode || updated != wantUpdated || !strings.Contains(string(output), wantText) {
			t.Fatalf("roll %s: %v after %q, want exit code %d after %q and %q:\n%s", flags, runErr, updated, wantCode, wantUpdated, wantText, output)
		}
		return string(output)
	}
	roll(released, "", "w2", 1, "w1 w2", "Still drained: w2")
	upgrade(c)
	roll(e2ekit.Binary, "", "", 1, "", "--resume")
	roll(e2ekit.Binary, "--resume", "w3", 1, "w2 w3", "Still drained: w3")
	roll(e2ekit.Binary, "--resume", "", 0, "w3 w4", "to 2 workers")
	refusal := roll(e2ekit.Binary, "--resume --worker w1", "", 1, "", "no earlier run")
	printed := strings.Split(refusal, "`")[1]
	if !strings.Contains(printed, "--addr "+c.Replicas[0].Admin) {
		t.Fatalf("the address is missing from %s", printed)
	}
	output, err := exec.Command("sh", "-c", `quorate() { "$0" "$@"; }; `+printed, e2ekit.Binary).CombinedOutput()
	if err != nil || !strings.Contains(string(output), "to 1 worker") {
		t.Errorf("%s: %v\n%s", printed, err, output)
	}

	seen := clients.Stop()
	t.Logf("figure: %s", seen)
	if holds := c.Status(0).Workers.Holds; len(holds) > 0 {
		t.Errorf("still out of service: %+v", holds)
	}
}

// A version that the previous release has rolled back gets no new sessions through the upgrade, the finalization and the restore
// of that release's backup, and its unfinished roll continues.
func TestCheckUpgradeKeepsARollbackAndARoll(t *testing.T) {
	t.Parallel()
	resumeReleasedRoll(t, e2ekit.BuildCommit(t, previousRelease), func(c *e2ekit.Cluster) {
		start := func(name, domain string) {
			cfg := localcluster.WorkerConfig{Name: name, Contexts: []string{"/news"}, Registration: func(r *client.Config) { r.Node.Domain = domain }}
			for _, r := range c.Replicas {
				cfg.Balancers = append(cfg.Balancers, r.MCMP)
			}
			e2ekit.NewWorker(t, cfg).Register()
			e2ekit.AwaitCLI(t, c, "workers "+name, 0, "/news")
		}
		start("blue1", "blue")
		start("green1", "green")
		e2ekit.AwaitCLI(t, c, "rollout start /news --to green --manual --no-wait", 0)
		c.WantOutput("rollout rollback /news", 0)
		backup := filepath.Join(t.TempDir(), "backup")
		c.WantOutput("backup "+backup, 0)
		for i := range c.Replicas {
			c.UpgradeReplica(i)
			e2ekit.AwaitCLI(t, c, "workers green1", 0, "is not live")
			c.CheckSameState()
		}
		for _, command := range []string{"upgrade finalize", "restore --yes " + backup, "rollout finish /news"} {
			e2ekit.AwaitCLI(t, c, command, 0)
			c.WantOutput("workers green1", 0, "is not live")
		}
		start("green2", "green")
		c.WantOutput("workers green2", 0, "is not live")
		c.WantOutput("rollout set-live /news --all", 0, "green1, green2")
		c.CheckSameState()
	})
}
