//go:build check

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// The example Dockerfile runs Spring Boot under the agent, and `docker stop` unregisters it.
func TestCheckAgentInContainer(t *testing.T) {
	testenv.SkipIfShort(t)
	root := os.Getenv("SHOP_ROOT")
	if root == "" { // Maven needs the host's network
		root = filepath.Join(t.TempDir(), "root")
		if out, err := exec.Command("../agent/testdata/shop-root.sh", root).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		t.Setenv("SHOP_ROOT", root)
	}
	if !isInOwnNetwork(t) {
		return
	}
	startDocker(t)
	const images = `tar -C "$0" -c . | docker import - eclipse-temurin:25-jre &&
		tar -C "${1%/*}" -c --transform 's|.*|usr/bin/quorate|' "${1##*/}" | docker import - quorate`
	if out, err := exec.Command("sh", "-c", images, root, e2ekit.Binary).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	runDocker(t, "build", "-t", "shop", "-f", filepath.Join(e2ekit.Root, "deploy", "agent", "Dockerfile"), root)

	const gateway = "172.17.0.1" // of Docker's default bridge, in an otherwise empty network namespace
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"mcmp.listeners[1].address=" + gateway + ":6666", "mcmp.allowed_cidrs=127.0.0.0/8," + gateway + "/32,172.16.0.0/12"}})
	c.StartAll()
	id := runDocker(t, "run", "-d", "--stop-timeout", "40", "-e", "QUORATE_AGENT_MCMP="+gateway, "shop")
	defer runDocker(t, "rm", "-f", id)
	status := func() int {
		status, _, _ := e2ekit.Get(c.Replicas[0].Traffic, "/shop/visit", "")
		return status
	}
	c.AwaitWorkersUp(id[:12] + "-8080")
	serving := status()
	runDocker(t, "stop", id)
	if exit := runDocker(t, "inspect", "-f", "{{.State.ExitCode}}", id); serving != 200 || status() != 404 || exit != "143" {
		t.Errorf("status %d before and %d after the stop, with exit status %s", serving, status(), exit)
	}
}
