package sim

import (
	"os/exec"
	"syscall"
	"testing"
	"time"
)

func TestWatchdogTerminatesStuckProcess(t *testing.T) {
	cmd := exec.Command("sleep", "60")
	if err := cmd.Start(); err != nil {
		t.Skip(err)
	}
	w := startWatchdog(cmd.Process)
	w.recordProgress(time.Millisecond)
	cmd.Wait()
	if how := cmd.ProcessState.Sys().(syscall.WaitStatus); !w.stuck.Load() || how.Signal() != syscall.SIGQUIT {
		t.Errorf("stuck: %t, ended by %s, want %s", w.stuck.Load(), how.Signal(), syscall.SIGQUIT)
	}
}
