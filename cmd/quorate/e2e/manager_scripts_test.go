//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestManagerScriptsWorkOnEachReplica(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	c := e2ekit.StartCluster(t)
	ports := e2ekit.StartStubWorkers(t, 2)
	for i, domain := range []string{"blue", "green"} {
		route := fmt.Sprint("JVMRoute=w", i+1)
		e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", fmt.Sprintf("%s&Host=127.0.0.1&Port=%d&Type=http&Domain=%s", route, ports[i], domain))
		e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "ENABLE-APP", "/", route+"&Alias=localhost&Context=/shop")
	}
	script := func(replica int, args ...string) string {
		t.Helper()
		args = append([]string{"testdata/manager.sh", "http://" + c.Replicas[replica].Admin}, args...)
		out, err := exec.CommandContext(t.Context(), "sh", args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%q: %v: %s", args, err, out)
		}
		return string(out)
	}
	const shop = "Range=CONTEXT&JVMRoute=w1&Alias=localhost&Context=/shop"
	for i := range c.Replicas {
		for _, step := range []struct {
			args   []string
			status string
		}{
			{[]string{"follow", "Disable", shop}, "DISABLED"},
			{[]string{"follow", "Stop", shop}, "STOPPED"},
			{[]string{"follow", "Enable", shop}, "ENABLED"},
			{[]string{"follow", "Disable Nodes", "Range=DOMAIN&Domain=blue"}, "DISABLED"},
			{[]string{"head", "Cmd=STOP-APP&Range=NODE&JVMRoute=w1"}, "STOPPED"},
			{[]string{"follow", "Enable Contexts", "Range=NODE&JVMRoute=w1"}, "ENABLED"},
		} {
			script(i, step.args...)
			want := "w1 /shop, " + step.status + "\nw2 /shop, ENABLED\n"
			listed, info := script(i, "list"), script((i+1)%len(c.Replicas), "info")
			if listed != want || info != want {
				t.Fatalf("after %q on replica %d, the page has\n%sand INFO has\n%swant\n%s", step.args, i, listed, info, want)
			}
			if reported := c.Info(i); strings.Count(reported, "Status: ENABLED") != 2 {
				t.Fatalf("after %q, workers do not get the status that they reported:\n%s", step.args, reported)
			}
		}
	}
}
