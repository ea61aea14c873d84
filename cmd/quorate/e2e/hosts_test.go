//go:build e2e || check || soak

package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// registerAndStopSite registers a worker that has /shop on its own host name, and removes it.
func registerAndStopSite(t *testing.T, c *e2ekit.Cluster, host string) {
	t.Helper()
	mcmp := c.Replicas[0].MCMP
	e2ekit.MustSendMCMP(t, mcmp, "CONFIG", "/", e2ekit.ConfigBody("site", e2ekit.StartStubWorkers(t, 1)[0]))
	e2ekit.MustSendMCMP(t, mcmp, "ENABLE-APP", "/", "JVMRoute=site&Context=/shop&Alias="+host)
	e2ekit.MustSendMCMP(t, mcmp, "REMOVE-APP", "/*", "JVMRoute=site")
}

// checkHostStatus requests /shop/ from the first replica under a host name.
func checkHostStatus(t *testing.T, c *e2ekit.Cluster, host string, want int) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.Replicas[0].Traffic+"/shop/", nil)
	c.Must(err)
	request.Host, request.Close = host, true
	response, err := http.DefaultClient.Do(request)
	c.Must(err)
	response.Body.Close()
	if response.StatusCode != want {
		t.Errorf("%s: status %d, want %d", host, response.StatusCode, want)
	}
}

func TestHostNameIsRememberedUntilForgotten(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t)
	c.StartWorker("w1", "/shop")
	awaitCLI(t, c, "hosts -o json", 0, `"replicated":true`)
	registerAndStopSite(t, c, "sso.example")

	c.StopReplica(0)
	for _, command := range []string{"state", "why http://sso.example/shop/"} {
		out := e2ekit.Run(t, append([]string{"replay", "--dir", c.Replicas[0].Dir}, strings.Fields(command)...)...)
		if !strings.Contains(out, "remembered host name") {
			t.Errorf("replay %s:\n%s", command, out)
		}
	}
	c.StartReplica(0)
	awaitCLI(t, c, "status", 3, "no worker registers the host name sso.example")
	checkHostStatus(t, c, "sso.example", 404)
	checkHostStatus(t, c, "unclaimed.example", 200)
	awaitCLI(t, c, "hosts", 0, "sso.example", "no worker")

	backup := filepath.Join(t.TempDir(), "backup")
	awaitCLI(t, c, "backup "+backup, 0)
	awaitCLI(t, c, "hosts forget sso.example ss.example", 1, `"ss.example" is not remembered`)
	awaitCLI(t, c, "hosts forget SSO.example --reason retired", 0, "has forgotten sso.example")
	checkHostStatus(t, c, "sso.example", 200)
	awaitCLI(t, c, "events", 0, "FORGET-HOST", "retired")
	awaitCLI(t, c, "restore --yes "+backup, 0, "+ host name sso.example")
	checkHostStatus(t, c, "sso.example", 404)
}
