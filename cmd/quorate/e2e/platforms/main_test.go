//go:build check && linux

// Package platforms tests the Windows binary under Wine and the s390x binary under qemu. Run it
// with `make suite NAME=check-windows` and `make suite NAME=check-mixed-platforms`, which build
// those binaries. The test names do not start with TestCheck, because `make check` does not include
// them.
package platforms

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

func TestMain(m *testing.M) { e2ekit.Main(m) }

// slowElections lengthens the Raft timeouts, because emulated replicas are slow.
const slowElections = "cluster.raft_multiplier=5"

// emulated is a quorate binary for another platform, with the program that runs it.
type emulated struct{ emulator, binary string }

func findEmulated(t *testing.T, emulator, variable string) emulated {
	t.Helper()
	path, err := exec.LookPath(emulator)
	if err != nil || os.Getenv(variable) == "" {
		t.Fatalf("this test needs %s and $%s: run it through make", emulator, variable)
	}
	return emulated{path, os.Getenv(variable)}
}

// windows returns the Windows binary. The program that runs it is created by .ci/wine.
func windows(t *testing.T) emulated {
	return findEmulated(t, "go_windows_amd64_exec", "QUORATE_WINDOWS_BINARY")
}

// wrap makes cmd run the emulated binary instead of the native one.
func (e emulated) wrap(cmd *exec.Cmd) {
	cmd.Path, cmd.Args = e.emulator, append([]string{e.emulator, e.binary}, cmd.Args[1:]...)
}

// run runs a CLI command and returns its exit code and output.
func (e emulated) run(args ...string) (code int, output string) {
	cmd := exec.Command(e.emulator, append([]string{e.binary}, args...)...)
	out, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(out)
}

// awaitEqualState waits until all replicas report the same state hash at the same index.
func awaitEqualState(c *e2ekit.Cluster) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "equal state hashes", func() error {
		first := c.Status(0).Replica
		for i := range c.Replicas {
			if r := c.Status(i).Replica; r.StateHash == "" || r.StateHash != first.StateHash || r.AppliedIndex != first.AppliedIndex {
				return fmt.Errorf("%s has %s at index %d, but %s has %s at index %d",
					first.Name, first.StateHash, first.AppliedIndex, r.Name, r.StateHash, r.AppliedIndex)
			}
		}
		c.T.Logf("figure: state hash %s at index %d on all %d replicas", first.StateHash, first.AppliedIndex, len(c.Replicas))
		return nil
	})
}

// register sends an MCMP message until a replica acknowledges it.
func register(c *e2ekit.Cluster, replica int, command, body string) {
	c.T.Helper()
	c.Must(e2ekit.SendMCMPUntilAccepted(c.Replicas[replica].MCMP, command, body))
}
