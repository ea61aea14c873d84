//go:build check

package packaging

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

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
)

// runDocumentedCommand runs the `docker run` command from the Dockerfile's header comment, with a
// unique name, volume and ports. One worker registers from another container and one from the host.
func runDocumentedCommand(t *testing.T) string {
	t.Helper()
	head, err := os.ReadFile(filepath.Join(e2ekit.Root, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^#   docker (run .*) \\\n#     (.*)$`).FindStringSubmatch(string(head))
	if found == nil {
		t.Fatal("the Dockerfile's head has no docker run command")
	}
	name, traffic, mcmp := fmt.Sprintf("quorate-check-%d", os.Getpid()), e2ekit.FreeAddress(t), e2ekit.FreeAddress(t)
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
		exec.Command("docker", "rm", "-f", name).Run() // ignore the error: the container still exists only if the test failed
		runDocker(t, "volume", "rm", "-f", name)
	})
	runDocker(t, strings.Fields(command)...)
	defer runDocker(t, "rm", "-f", name)

	address := runDocker(t, "inspect", "-f", "{{.NetworkSettings.IPAddress}}", name)
	other := runDocker(t, "run", "-d", "quorate", "demo", "worker", "--name", "inside", "--context", "/inside", "--mcmp", address+":6666")
	defer runDocker(t, "rm", "-f", other)
	defer startHostWorker(t, "outside", gatewayOf(t, name), mcmp)()
	for _, context := range []string{"inside", "outside"} {
		waitRouted(t, traffic, context)
	}
	return "a worker in another container and one on the host get requests"
}

// startHostWorker starts a demo worker on the host. It listens on the gateway address of the
// container network, which containers can reach. The returned function shuts the worker down
// gracefully.
func startHostWorker(t *testing.T, name, gateway string, mcmp ...string) (stop func()) {
	t.Helper()
	cmd := exec.Command(e2ekit.Binary, "demo", "worker", "--name", name, "--context", "/"+name, "--listen", gateway+":0", "--mcmp", strings.Join(mcmp, ","))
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
	return runDocker(t, "inspect", "-f", "{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}", container)
}

// waitRouted waits until the named worker responds to requests for the context of the same name.
func waitRouted(t *testing.T, traffic, name string) {
	t.Helper()
	e2ekit.WaitFor(t, e2ekit.Timeout, "a request for /"+name, func() error {
		status, worker, err := e2ekit.Get(traffic, "/"+name+"/", "")
		if err == nil && (status != 200 || worker != name) {
			err = fmt.Errorf("%d from worker %q", status, worker)
		}
		return err
	})
}

// checkHostAccess checks that the host can use the MCMP and admin ports that docker-compose.yml
// publishes.
func (p *composeProject) checkHostAccess() string {
	p.t.Helper()
	var mcmp []string
	for _, lb := range []string{"lb1", "lb2", "lb3"} {
		out, err := exec.Command(e2ekit.Binary, "status", "--addr", p.admin[lb]).CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), "Healthy: 3/3 voters") {
			p.t.Errorf("status of %s from the host: %v: %s", lb, err, out)
		}
		if host, _, err := net.SplitHostPort(p.mcmp[lb]); err != nil || host != "127.0.0.1" {
			p.t.Errorf("workers reach %s at %s, want loopback: %v", lb, p.mcmp[lb], err)
		}
		mcmp = append(mcmp, p.mcmp[lb])
	}
	defer startHostWorker(p.t, "outside", gatewayOf(p.t, p.containerID("lb1")), mcmp...)()
	for _, lb := range []string{"lb1", "lb2", "lb3"} {
		waitRouted(p.t, p.traffic[lb], "outside")
	}
	return "each replica answers, and routes to the worker"
}
