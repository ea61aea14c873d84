//go:build check || soak

package interop

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// An agent that joins WildFly's balancer leaves its sticky-session settings unchanged.
func TestCheckAgentJoinsWildFly(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	home := appserver.UnpackWildFly(t)
	appserver.BuildWar(t, home, "shop", t.TempDir(), appserver.ShopSource)
	c := e2ekit.NewCluster(t, localcluster.Config{})
	c.StartAll()
	traffic, mcmp := c.Addresses()
	appserver.StartWildFly(t, home, "wf", "ajp", mcmp, nil)
	appserver.WaitUsable(c, "wf", "/shop")
	balancers := func() string {
		text, _, _ := strings.Cut(e2ekit.MustSendMCMP(t, mcmp[0], "DUMP", "/", "").Body, "\nnode:")
		return text
	}
	before := balancers()

	port := strconv.Itoa(e2ekit.StartStubWorkers(t, 1)[0])
	agent, err := localcluster.Start(exec.Command(e2ekit.Binary, "agent", "--mcmp", strings.Join(mcmp, ","), "--name", "boot", "--port", port, "--context", "/boot"),
		filepath.Join(t.TempDir(), "log"))
	c.Must(err)
	defer agent.Kill()
	appserver.WaitUsable(c, "boot", "/boot")
	if after := balancers(); after != before || !strings.Contains(before, "Sticky: 1") {
		t.Errorf("the balancers were %q, and are %q", before, after)
	}
	t.Logf("figure: %s; %s", before, appserver.CheckStickySession(t, traffic, "/shop/session", 12))
}
