package sitenet

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// namespacesVariable is set in the process that RunInNamespaces starts.
const namespacesVariable = "QUORATE_SITES_CHILD"

// IsInNamespaces reports whether RunInNamespaces has started this process.
func IsInNamespaces() bool { return os.Getenv(namespacesVariable) != "" }

// RunInNamespaces runs the calling test again in new PID, mount and network namespaces, with additional
// environment variables. Everything that the test creates disappears with the namespaces.
func RunInNamespaces(t *testing.T, env ...string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // the kernel kills the child when this thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(t.Context(), self, testenv.RerunFlags(t)...)
	cmd.Env = append(cmd.Environ(), namespacesVariable+"=1", "QUORATE_BINARY="+e2ekit.Binary, "TMPDIR="+t.TempDir())
	// A JVM names a file in /tmp after its process ID, which another namespace can also use.
	cmd.Env = append(append(cmd.Env, "JAVA_TOOL_OPTIONS=-XX:-UsePerfData"), env...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		t.Errorf("in namespaces, which need root: %v", err)
	}
}
