//go:build e2e

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestHostNameIsRememberedUntilForgotten(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	c.StartWorker("w1", "/shop")
	e2ekit.AwaitCLI(t, c, "hosts -o json", 0, `"replicated":true`)
	e2ekit.RegisterAndStopSite(t, c, "sso.example")

	c.StopReplica(0)
	for _, command := range []string{"state", "why http://sso.example/shop/"} {
		out := e2ekit.Run(t, append([]string{"replay", "--dir", c.Replicas[0].Dir}, strings.Fields(command)...)...)
		if !strings.Contains(out, "remembered host name") {
			t.Errorf("replay %s:\n%s", command, out)
		}
	}
	c.StartReplica(0)
	e2ekit.AwaitCLI(t, c, "status", 3, "no worker registers the host name sso.example")
	e2ekit.CheckHostStatus(t, c, "sso.example", 404)
	e2ekit.CheckHostStatus(t, c, "unclaimed.example", 200)
	e2ekit.AwaitCLI(t, c, "hosts", 0, "sso.example", "no worker")

	backup := filepath.Join(t.TempDir(), "backup")
	e2ekit.AwaitCLI(t, c, "backup "+backup, 0)
	e2ekit.AwaitCLI(t, c, "hosts forget sso.example ss.example", 1, `"ss.example" is not remembered`)
	e2ekit.AwaitCLI(t, c, "hosts forget SSO.example --reason retired", 0, "has forgotten sso.example")
	e2ekit.CheckHostStatus(t, c, "sso.example", 200)
	e2ekit.AwaitCLI(t, c, "events", 0, "FORGET-HOST", "retired")
	e2ekit.AwaitCLI(t, c, "restore --yes "+backup, 0, "+ host name sso.example")
	e2ekit.CheckHostStatus(t, c, "sso.example", 404)
}
