package agent

import (
	"os/exec"
	"runtime"
	"time"
	"unsafe"

	"github.com/quorate/quorate/internal/childproc"
	"golang.org/x/sys/windows"
)

// CanMeasureCPU reports whether LoadFromCPU works on this platform.
const CanMeasureCPU = true

// A group is the job object of the command. Windows ends its processes when the agent exits.
type group struct {
	cmd *exec.Cmd
	job windows.Handle
}

func (g *group) start(cmd *exec.Cmd) (err error) {
	if g.job, err = windows.CreateJobObject(nil, nil); err != nil {
		return err
	}
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	if _, err = windows.SetInformationJobObject(g.job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits))); err != nil {
		return err
	}
	if g.cmd, err = cmd, cmd.Start(); err != nil {
		return err
	}
	// The assignment fails only if the command has already exited.
	_ = cmd.Process.WithHandle(func(h uintptr) { _ = windows.AssignProcessToJobObject(g.job, windows.Handle(h)) })
	return nil
}

func (g *group) waitLeader() int {
	_ = g.cmd.Wait() // the exit code describes the result
	return g.cmd.ProcessState.ExitCode()
}

// terminateAll sends Ctrl-Break. A JVM ignores that, and a service has no console to send it on, so
// the processes are killed if they remain.
func (g *group) terminateAll() {
	if childproc.Terminate(g.cmd.Process) != nil {
		g.killAll()
	} else {
		time.AfterFunc(10*time.Second, g.killAll)
	}
}

func (g *group) killAll() { _ = windows.TerminateJobObject(g.job, 0) } // fails only for an invalid handle

// accounting is JOBOBJECT_BASIC_ACCOUNTING_INFORMATION. Its times are in units of 100 ns.
type accounting struct {
	userTime, kernelTime, _, _ int64
	_, _, activeProcesses, _   uint32
}

func (g *group) accounting() (a accounting, err error) {
	err = windows.QueryInformationJobObject(g.job, windows.JobObjectBasicAccountingInformation, uintptr(unsafe.Pointer(&a)), uint32(unsafe.Sizeof(a)), nil)
	return a, err
}

func (g *group) hasMembers() bool {
	a, err := g.accounting()
	return err == nil && a.activeProcesses > 0
}

// cpuUse returns the CPU time of the command and its descendants, and the number of CPUs that they can use.
func (g *group) cpuUse() (used time.Duration, cpus float64, err error) {
	a, err := g.accounting()
	return time.Duration(a.userTime+a.kernelTime) * 100, float64(runtime.NumCPU()), err
}
