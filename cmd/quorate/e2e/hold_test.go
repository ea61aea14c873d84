//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// An unresponsive replica may keep routing to a worker that was held, drained or removed, or to a
// path that was blocked. The commands warn about that replica and do not claim that the traffic has
// stopped.
func TestHoldWarnsAboutUnconfirmedReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	frozen, asked := c.FollowerIndex(), c.LeaderIndex()
	name := c.Replicas[frozen].Name
	toRelease := "To release: quorate release w1 --addr " + c.Replicas[asked].Admin + "\n"
	says := func(want, warning string, args ...string) {
		t.Helper()
		code, out, errors := c.RunCLI(asked, args...)
		if code != 0 || out != want || errors != warning {
			t.Errorf("%v: exit %d, %q, %q; want %q, %q", args, code, out, errors, want, warning)
		}
	}
	says("w1 held: it receives no new requests, 0 requests in flight.\n"+toRelease, "", "hold", "w1")
	says("w1 released: accepts new sessions.\n", "", "release", "w1")
	if err := c.Replicas[frozen].Process().Freeze(); err != nil {
		t.Fatal(err)
	}
	warning := "quorate: warning: not confirmed by " + name + ": requests for w1 that arrive there may still be routed as before\n"
	says("w1 held, 0 requests in flight.\n"+toRelease, warning, "hold", "w1")
	says("w1 is draining, 0 requests in flight.\n"+toRelease, warning, "drain", "w1", "--no-wait")
	if code, out, _ := c.RunCLI(asked, "hold", "w1", "-o", "json"); code != 0 || !strings.Contains(out, `"unconfirmed":["`+name+`"]`) {
		t.Errorf("exit %d, %s", code, out)
	}
	file := filepath.Join(t.TempDir(), "close.yaml")
	if err := os.WriteFile(file, []byte("shared: {rules: [{path_prefix: /shop, allow_clients: [none]}]}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	warning = "quorate: warning: not confirmed by " + name + ": requests arriving there may still be routed as before\n"
	for _, args := range []string{"config apply " + file, fmt.Sprint("workers add f1 --url http://127.0.0.1:", e2ekit.StartStubWorkers(t, 1)[0]), "workers remove f1"} {
		if args == "workers remove f1" { // the only worker of /
			warning = "quorate: warning: / becomes unavailable: no worker accepts its new sessions after this change\n" + warning
		}
		if code, _, said := c.RunCLI(asked, strings.Fields(args)...); code != 0 || said != warning {
			t.Errorf("%s: exit %d, %q, want %q", args, code, said, warning)
		}
	}
	if err := c.Replicas[frozen].Process().Thaw(); err != nil {
		t.Fatal(err)
	}
	c.AwaitHealthy(0, 1, 2)
	says("w1 held: it receives no new requests, 0 requests in flight.\n"+toRelease, "", "hold", "w1")
}
