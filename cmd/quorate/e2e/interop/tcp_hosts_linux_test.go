//go:build check

package interop

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
)

// tcpHosts is a trio whose replicas have a host each, so that a server can tell them apart. Servers
// and clients run in the test's own network namespace, where all ports are free. The test must have
// called e2ekit.RunInNamespaces.
type tcpHosts struct {
	*e2ekit.Machines
	e2ekit.Report
	t *testing.T
}

// newTCPHosts prepares the hosts, and gives the test's namespace further addresses for servers.
func newTCPHosts(t *testing.T, addresses ...string) *tcpHosts {
	h := &tcpHosts{Machines: e2ekit.NewMachines(t), T: t, t: t}
	h.SetDNS(true)
	for _, address := range addresses {
		h.RunIP("addr add %s/24 dev lan", address)
	}
	t.Cleanup(h.Print)
	return h
}

// tcpRecipe returns the configuration under a heading of docs/tcp.md, moved to the network of tcpHosts.
func tcpRecipe(t *testing.T, heading string) string {
	page := appserver.ReadText(t, filepath.Join(e2ekit.Root, "docs/tcp.md"))
	_, section, _ := strings.Cut(page, "\n### "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	_, code, found := strings.Cut(section, "```yaml\n")
	if !found {
		t.Fatalf("docs/tcp.md has no configuration under %q", heading)
	}
	code, _, _ = strings.Cut(code, "```")
	return strings.NewReplacer("10.0.0.0/8", "192.0.2.0/24", "10.0.0.", "192.0.2.").Replace(code)
}

// start starts the replicas with a configuration that has the sections traffic and shared.
func (h *tcpHosts) start(configuration string) {
	for _, r := range h.Replicas {
		listeners := [2]string{"traffic:\n  listeners: [\":8080\"]\n", configuration}
		h.WriteFile(r.File, appserver.ReplaceOnce(h.t, appserver.ReadText(h.t, r.File), listeners))
	}
	h.StartAll()
}

// serverDir creates a directory in which the user nobody can write. It disappears with the namespaces.
func (h *tcpHosts) serverDir(name string) string {
	dir := filepath.Join("/run", name)
	appserver.Must(h.t, os.Mkdir(dir, 0o755), os.Chmod(dir, 0o777))
	return dir
}

// asNobody returns the arguments with which setpriv runs a command without privileges.
func asNobody(command ...string) []string {
	return append([]string{"--reuid=nobody", "--regid=nogroup", "--clear-groups"}, command...)
}

// awaitListener waits until an address accepts connections.
func (h *tcpHosts) awaitListener(address string) {
	e2ekit.WaitFor(h.t, e2ekit.Timeout, address+" to listen", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

// awaitStatus waits until `quorate status` exits with the code and prints the texts on every replica.
func (h *tcpHosts) awaitStatus(code int, texts ...string) {
	h.t.Helper()
	for i, r := range h.Replicas {
		e2ekit.WaitFor(h.t, 2*e2ekit.Timeout, "the status of "+r.Name, func() error {
			got, out, complaints := h.RunCLI(i, "status")
			for _, text := range append(texts, "") {
				if got != code || !strings.Contains(out, text) {
					return fmt.Errorf("exit code %d, want %d and %q:\n%s%s", got, code, texts, out, complaints)
				}
			}
			if i == 0 {
				h.t.Logf("quorate status:\n%s", out)
			}
			return nil
		})
	}
}

// awaitNoProblems waits until every replica reports no problem, apart from those with the given codes.
func (h *tcpHosts) awaitNoProblems(except ...string) {
	h.t.Helper()
	for i, r := range h.Replicas {
		e2ekit.WaitFor(h.t, e2ekit.Timeout, r.Name+" to report no problem", func() error {
			for _, p := range h.Status(i).Problems {
				if !slices.Contains(except, p.Code) {
					return fmt.Errorf("%s: %s", p.Code, p.Detail)
				}
			}
			return nil
		})
	}
}

// loggedStatuses counts the entries in the access logs of all replicas by their status.
func (h *tcpHosts) loggedStatuses() map[int]int {
	counts := map[int]int{}
	for _, r := range h.Replicas {
		for line := range strings.Lines(appserver.ReadText(h.t, r.AccessLog)) {
			var entry struct {
				Status int `json:"status"`
			}
			if json.Unmarshal([]byte(line), &entry) == nil { // the last line can be incomplete
				counts[entry.Status]++
			}
		}
	}
	return counts
}

// A lineClient is a client program that keeps one connection, and prints a line for each line of input.
type lineClient struct {
	*bufio.ReadWriter
	errors string // the file that receives the standard error
}

// startLineClient runs a client until the test ends.
func startLineClient(t *testing.T, program string, args ...string) *lineClient {
	ctx, cancel := context.WithTimeout(t.Context(), 4*e2ekit.Timeout)
	cmd := exec.CommandContext(ctx, program, args...)
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	errors, fileErr := os.Create(filepath.Join(t.TempDir(), "errors"))
	appserver.Must(t, inErr, outErr, fileErr)
	defer errors.Close()
	cmd.Stderr = errors
	appserver.Must(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		cmd.Wait()
	})
	return &lineClient{bufio.NewReadWriter(bufio.NewReader(out), bufio.NewWriter(in)), errors.Name()}
}

// exchange sends a line and returns the next line of output.
func (c *lineClient) exchange(line string) (string, error) {
	c.WriteString(line + "\n")
	c.Flush() // if the client has exited, the read fails too
	reply, err := c.ReadString('\n')
	if err != nil {
		complaints, _ := os.ReadFile(c.errors)
		return "", fmt.Errorf("%w: %s", err, complaints)
	}
	return strings.TrimSuffix(reply, "\n"), nil
}
