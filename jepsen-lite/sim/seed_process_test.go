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

func TestCPUBudgetIsExtendedOnlyForAStarvedProcess(t *testing.T) {
	// Each list has the CPU time at consecutive timeouts, of which the last must end the process.
	for name, timeouts := range map[string][]time.Duration{
		"deadlocked":                 {10 * time.Millisecond},
		"deadlocked after some work": {500 * time.Millisecond, 510 * time.Millisecond},
		"spinning":                   {10 * time.Second},
		"starved until the limit":    {2 * time.Second, 5 * time.Second, 9 * time.Second, 11 * time.Second},
	} {
		budget := cpuBudget{limit: 10 * time.Second}
		for i, used := range timeouts {
			got, want := budget.extend(used), i < len(timeouts)-1
			if got != want {
				t.Errorf("%s: extend(%s) = %t, want %t", name, used, got, want)
			}
		}
	}
}
