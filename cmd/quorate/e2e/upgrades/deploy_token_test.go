//go:build check

package upgrades

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/mcmp/client"
)

// A deploy token in the file works on upgraded replicas, and a stored one after the finalization. A replica of
// release 0.7.0 accepts neither, because it could not limit the token to its balancer.
func TestCheckUpgradeEnablesDeployTokens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	tokens, ops, team := filepath.Join(dir, "tokens"), filepath.Join(dir, "ops"), filepath.Join(dir, "team")
	opsLine := fmt.Sprintf("ops admin %x\n", sha256.Sum256([]byte("secret")))
	old := releasedBinary(t, e2ekit.Schema8Release)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"admin.tokens_file=" + tokens}})
	const lineRefused = "expected NAME ROLE HASH"
	c.ExpectedError = lineRefused
	c.WriteFile(ops, "secret")
	c.WriteFile(tokens, opsLine)

	// The helpers of the cluster send no token, so every step uses the CLI.
	await := func(replica int, tokenFile, command string, wantCode int, wantText string) (stdout string) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, command, func() error {
			code, out, errs := c.RunCLI(replica, append(strings.Fields(command), "--token-file", tokenFile)...)
			if code != wantCode || !strings.Contains(out+errs, wantText) {
				return fmt.Errorf("want exit code %d and %q, got %d:\n%s%s", wantCode, wantText, code, out, errs)
			}
			stdout = out
			return nil
		})
		return stdout
	}
	upgrade := func(replica int) {
		t.Helper()
		c.Replicas[replica].Command = nil
		c.StartReplica(replica)
		await(replica, ops, "upgrade finalize --dry-run", 1, "0.7.0")
	}

	for i, r := range c.Replicas {
		r.Command = func(cmd *exec.Cmd) { cmd.Path = old }
		c.StartReplica(i)
	}
	await(0, ops, "status", 0, "3/3 voters")
	_, mcmp := c.Addresses()
	for name, balancer := range map[string]string{"shop-1": "shop", "billing-1": "billing"} {
		e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: name, Contexts: []string{"/" + balancer}, Balancers: mcmp,
			Registration: func(conf *client.Config) { conf.Node.Balancer = balancer }}).Register()
	}
	c.StopReplica(0)
	upgrade(0)

	const add = "tokens add stored-ci --role deploy --balancer shop"
	await(0, ops, add, 1, "quorate upgrade finalize")
	await(1, ops, add, 1, "older version")

	var generated struct{ Token, Line string }
	c.Must(json.Unmarshal([]byte(e2ekit.Run(t, strings.Fields("tokens generate file-ci --role deploy --balancer shop -o json")...)), &generated))
	c.WriteFile(team, generated.Token)
	c.WriteFile(tokens, opsLine+generated.Line+"\n")
	await(0, ops, "reload", 0, "")
	await(0, team, "hold shop-1", 0, "held")
	await(0, team, "release shop-1", 0, "released")
	await(0, team, "rollout start /shop --to green --no-wait", 0, "")
	await(0, team, "rollout rollback /shop", 0, "rolled back")
	await(0, team, "hold billing-1", 1, "only the balancer shop")
	await(0, ops, "status -o json", 0, "tokens_differ")

	await(1, ops, "reload", 1, lineRefused)
	for _, command := range []string{"workers", "hold shop-1", "hold billing-1"} {
		await(1, team, command, 1, "not listed")
	}
	c.StopReplica(1)
	c.StartReplica(1)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the released replica to exit", func() error {
		if c.Replicas[1].Running() || !strings.Contains(c.Replicas[1].Said(3), lineRefused) {
			return errors.New(c.Replicas[1].Said(3))
		}
		return nil
	})

	upgrade(1)
	c.StopReplica(2)
	c.Replicas[2].Command = nil
	c.StartReplica(2)
	await(0, ops, "upgrade finalize", 0, finalizeOutput[e2ekit.Schema8Release])
	c.WriteFile(team, await(0, ops, add, 0, ""))
	for i := range c.Replicas { // two of them forward their changes to the leader
		await(i, team, "hold shop-1", 0, "held")
		await(i, team, "release shop-1", 0, "released")
		await(i, team, "hold billing-1", 1, "only the balancer shop")
	}
	await(0, ops, "status", 0, "3/3 voters")
}
