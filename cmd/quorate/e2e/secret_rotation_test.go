//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// The cluster secret is rotated under load in three rounds of SIGHUP, without any reported problem.
// A step that would disconnect a replica is rejected.
func TestSecretRotationKeepsClusterHealthy(t *testing.T) {
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
	}
	u := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 50, Visit: loadgen.Get("/shop/")})
	text, err := os.ReadFile(c.Secret)
	if err != nil {
		t.Fatal(err)
	}
	old, fresh := string(text), raftnode.NewSecret().Text()+"\n"

	// reload makes replica i reload its configuration, and waits for the given log message.
	reload := func(i int, says string) map[string]any {
		t.Helper()
		before := len(c.LogLines(i, says))
		if err := c.Replicas[i].Process().Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		e2ekit.WaitFor(t, e2ekit.Timeout, c.Replicas[i].Name+": "+says, func() error {
			if len(c.LogLines(i, says)) == before {
				return errors.New("nothing is said")
			}
			return nil
		})
		return c.LogLines(i, says)[before]
	}
	c.ExpectedError = "configuration not reloaded"
	for text, why := range map[string]string{fresh + old: "does not accept the first secret", fresh: "does not accept the first secret"} {
		c.WriteFile(c.Secret, text)
		if line := reload(0, "configuration not reloaded"); !strings.Contains(fmt.Sprint(line["errors"]), why) {
			t.Errorf("a new secret that nobody else has: %v", line)
		}
	}
	for round, text := range []string{old + fresh, fresh + old, fresh} {
		c.WriteFile(c.Secret, text)
		for i := range c.Replicas {
			if line := reload(i, "configuration reloaded"); fmt.Sprint(line["changed"], line["needs_restart"]) != "[cluster.secret_file] []" {
				t.Errorf("round %d: %v", round+1, line)
			}
			for k, r := range c.Replicas {
				if s := c.Status(k); !s.Cluster.Healthy {
					t.Errorf("%s after round %d at %s: %v", r.Name, round+1, c.Replicas[i].Name, s.Problems)
				}
			}
		}
		// Send a message through each replica to verify that its peers still trust it.
		for _, r := range c.Replicas {
			e2ekit.MustSendMCMP(t, r.MCMP, "ENABLE-APP", "/", "JVMRoute=w1&Alias=localhost&Context=%2Fvia"+r.Name)
		}
	}
	got := u.Stop()
	t.Logf("figure: secret rotated in 3 rounds under 50 requests/s: %s; no problem in status", got)

	// The file holds the current secret, so a restarted replica can rejoin.
	i := c.FollowerIndex()
	c.StopReplica(i)
	c.StartReplica(i)
	c.AwaitHealthy(0, 1, 2)
	c.CheckSameState()
}
