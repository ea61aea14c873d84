package sim

import (
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// A process that waits for ever is ended.
func TestWatchdog(t *testing.T) {
	cmd := exec.Command("sleep", "60")
	if err := cmd.Start(); err != nil {
		t.Skip(err)
	}
	w := watch(cmd.Process)
	w.progress(time.Millisecond)
	cmd.Wait()
	if how := cmd.ProcessState.Sys().(syscall.WaitStatus); !w.stuck.Load() || how.Signal() != syscall.SIGQUIT {
		t.Errorf("stuck: %t, ended by %s, want %s", w.stuck.Load(), how.Signal(), syscall.SIGQUIT)
	}
}
