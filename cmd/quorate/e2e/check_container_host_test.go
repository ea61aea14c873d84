//go:build check

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/base/childproc"
)

// runDocumentedCommand runs the `docker run` command from the Dockerfile's header comment, with a
// unique name, volume and ports. One worker registers from another container and one from the host.
func runDocumented(t *testing.T) string {
	t.Helper()
	head, err := os.ReadFile(filepath.Join(root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^#   docker (run .*) \\\n#     (.*)$`).FindStringSubmatch(string(head))
	if found == nil {
		t.Fatal("the Dockerfile's head has no docker run command")
	}
	name, traffic, mcmp := fmt.Sprintf("quorate-check-%d", os.Getpid()), reserve(t), reserve(t)
	command := found[1] + " " + found[2]
	for _, change := range [][2]string{
		{"--name quorate ", "--name " + name + " "},
		{"-v quorate:", "-v " + name + ":"},
		{"-p 8080:", "-p " + traffic + ":"},
		{"-p 127.0.0.1:6666:", "-p " + mcmp + ":"},
	} {
		if !strings.Contains(command, change[0]) {
			t.Fatalf("no %q in: %s", change[0], command)
		}
		command = strings.Replace(command, change[0], change[1], 1)
	}
	t.Cleanup(func() {
		exec.Command("docker", "rm", "-f", name).Run() // already removed unless the test failed
		docker(t, "volume", "rm", "-f", name)
	})
	docker(t, strings.Fields(command)...)
	defer docker(t, "rm", "-f", name)

	address := docker(t, "inspect", "-f", "{{.NetworkSettings.IPAddress}}", name)
	other := docker(t, "run", "-d", "quorate", "demo", "worker", "--name", "inside", "--context", "/inside", "--mcmp", address+":6666")
	defer docker(t, "rm", "-f", other)
	defer workerOnHost(t, "outside", gatewayOf(t, name), mcmp)()
	for _, context := range []string{"inside", "outside"} {
		waitRouted(t, traffic, context)
	}
	return "a worker in another container and one on the host get requests"
}

// startHostWorker starts a demo worker on the host. It listens on the gateway address of the
// container network, which containers can reach. stop shuts it down gracefully.
func workerOnHost(t *testing.T, name, gateway string, mcmp ...string) (stop func()) {
	t.Helper()
	cmd := exec.Command(binary, "demo", "worker", "--name", name, "--context", "/"+name, "--listen", gateway+":0", "--mcmp", strings.Join(mcmp, ","))
	cmd.SysProcAttr = childproc.Attributes()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	}
}

func gatewayOf(t *testing.T, container string) string {
	t.Helper()
	return docker(t, "inspect", "-f", "{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}", container)
}

// waitRouted waits until the named worker responds to requests for the context of the same name.
func waitRouted(t *testing.T, traffic, name string) {
	t.Helper()
	waitFor(t, patience, "a request for /"+name, func() error {
		status, worker, err := get(traffic, "/"+name+"/", "")
		if err == nil && (status != 200 || worker != name) {
			err = fmt.Errorf("%d from worker %q", status, worker)
		}
		return err
	})
}

// checkHostAccess uses the MCMP and admin ports that docker-compose.yml publishes.
func (p *project) fromHost() string {
	p.t.Helper()
	var mcmp []string
	for _, lb := range []string{"lb1", "lb2", "lb3"} {
		out, err := exec.Command(binary, "status", "--addr", p.admin[lb]).CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "Healthy: 3/3 voters") {
			p.t.Errorf("status of %s from the host: %v: %s", lb, err, out)
		}
		if host, _, err := net.SplitHostPort(p.mcmp[lb]); err != nil || host != "127.0.0.1" {
			p.t.Errorf("workers reach %s at %s, want loopback: %v", lb, p.mcmp[lb], err)
		}
		mcmp = append(mcmp, p.mcmp[lb])
	}
	defer workerOnHost(p.t, "outside", gatewayOf(p.t, p.container("lb1")), mcmp...)()
	for _, lb := range []string{"lb1", "lb2", "lb3"} {
		waitRouted(p.t, p.traffic[lb], "outside")
	}
	return "each replica answers, and routes to the worker"
}
