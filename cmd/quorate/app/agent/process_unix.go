//go:build unix

package agent

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/procstat"
	"github.com/quorate/quorate/internal/textfmt"
)

// CanMeasureCPU reports whether LoadFromCPU works on this platform.
const CanMeasureCPU = runtime.GOOS == "linux"

// A group is the process group of the command.
type group struct {
	leader  *os.Process
	signals chan os.Signal // passed on to the leader
}

func (g *group) start(cmd *exec.Cmd) error {
	g.signals = make(chan os.Signal, 8)
	signal.Notify(g.signals, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	if !signal.Ignored(syscall.SIGHUP) && !textfmt.IsTerminal(os.Stderr) { // a terminal's hangup is a stop signal
		signal.Notify(g.signals, syscall.SIGHUP)
	}
	err := cmd.Start()
	g.leader = cmd.Process
	return err
}

// waitLeader returns the exit status as a shell reports it. Process 1 inherits all orphans, so it
// also reaps those.
func (g *group) waitLeader() int {
	defer close(g.signals)
	defer signal.Stop(g.signals)
	go func() {
		for s := range g.signals {
			_ = g.leader.Signal(s) // fails only if it has exited
		}
	}()
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case err != nil && err != syscall.EINTR:
			return 1
		case pid != g.leader.Pid:
		case status.Signaled():
			return 128 + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}

func (g *group) terminateAll() {
	_ = syscall.Kill(-g.leader.Pid, syscall.SIGTERM) // fails only if all have exited
	_ = syscall.Kill(-g.leader.Pid, syscall.SIGCONT) // a suspended process would not handle the signal
}

func (g *group) killAll() { childproc.KillGroup(g.leader) }

func (g *group) hasMembers() bool {
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	}
	return syscall.Kill(-g.leader.Pid, 0) == nil
}

// cpuUse returns the CPU time of the command and its descendants, and the number of CPUs that they can use.
func (g *group) cpuUse() (used time.Duration, cpus float64, err error) {
	for pids := []int{g.leader.Pid}; len(pids) > 0; pids = pids[1:] {
		s, err := procstat.ReadStat(pids[0])
		if err != nil && pids[0] == g.leader.Pid {
			return 0, 0, err
		}
		used += s.CPU
		pids = append(pids, childrenOf(pids[0])...)
	}
	return used, min(float64(runtime.NumCPU()), cgroupCPUs(os.DirFS("/"))), nil
}

// childrenOf returns the children of a process. Linux lists each under the thread that has started it.
func childrenOf(parent int) (pids []int) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent)) // the pattern is valid
	for _, file := range files {
		children, _ := os.ReadFile(file) // the thread may have exited
		for word := range strings.FieldsSeq(string(children)) {
			pid, _ := strconv.Atoi(word)
			pids = append(pids, pid)
		}
	}
	return pids
}
