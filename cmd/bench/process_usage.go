//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/internal/procstat"
	"golang.org/x/sys/unix"
)

// unprivilegedUser returns the user that proxies run as if this process runs as root, and nil
// otherwise.
func unprivilegedUser() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return nil, err
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

// onCPUs returns argv wrapped to run on the given CPUs, such as "0" or "0-1". If cpus is empty, it
// returns argv unchanged.
func onCPUs(cpus string, argv ...string) []string {
	if cpus == "" {
		return argv
	}
	return append([]string{"taskset", "-c", cpus}, argv...)
}

// outputLog is the file in a proxy's directory that receives its output.
const outputLog = "output.log"

// startProcess starts argv in dir as user u, or as the current user if u is nil.
func startProcess(dir string, u *syscall.Credential, env, argv []string) (*localcluster.Process, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}, env...)
	cmd.SysProcAttr = childproc.Attributes()
	cmd.SysProcAttr.Credential = u
	return localcluster.Start(cmd, filepath.Join(dir, outputLog))
}

// treeCPU returns the user and system CPU seconds that pid and its descendants have used.
func treeCPU(pid int) (float64, error) {
	all, err := procstat.Tree(pid)
	var sum time.Duration
	for _, s := range all {
		sum += s.CPU
	}
	return sum.Seconds(), err
}

// preciseCPU returns the CPU seconds that the given running processes have used. It reads their CPU
// clocks, because /proc has a resolution of only 10 ms.
func preciseCPU(processes []procstat.Stat) (seconds float64, err error) {
	for _, p := range processes {
		var t unix.Timespec
		clock := int32(^p.PID<<3 | 2) // as returned by clock_getcpuclockid(3)
		if err := unix.ClockGettime(clock, &t); err != nil {
			return 0, fmt.Errorf("CPU time of process %d: %w", p.PID, err)
		}
		seconds += time.Duration(t.Nano()).Seconds()
	}
	return seconds, nil
}

// hostCPUSeconds returns the total time for which all CPUs have been busy, including time stolen by
// other virtual machines.
func hostCPUSeconds() (float64, error) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, err
	}
	stat, err := proc.Stat()
	cpu := stat.CPUTotal
	return cpu.User + cpu.Nice + cpu.System + cpu.Steal, err
}

// measureOtherCPU starts a measurement. The returned function ends it, and returns the fraction of
// the CPUs used by programs other than this process and its children.
func measureOtherCPU() func() float64 {
	all, err := hostCPUSeconds()
	ours, err2 := treeCPU(os.Getpid())
	start := time.Now()
	return func() float64 {
		allNow, err3 := hostCPUSeconds()
		oursNow, err4 := treeCPU(os.Getpid())
		if errors.Join(err, err2, err3, err4) != nil {
			return 0
		}
		used := (allNow - all) - (oursNow - ours)
		return max(0, used) / time.Since(start).Seconds() / float64(runtime.NumCPU())
	}
}

// treeRSS returns the resident memory of pid and its descendants in bytes. Private memory is
// summed. File-backed and shared memory is counted only once, for the process that has the most.
func treeRSS(pid int) (int64, error) {
	all, err := procstat.Tree(pid)
	if err != nil {
		return 0, err
	}
	var own, common int64
	for _, s := range all {
		status, err := procstat.ReadStatus(s.PID)
		if err != nil {
			return 0, err
		}
		own += int64(status.RssAnon)
		common = max(common, int64(status.RssFile+status.RssShmem))
	}
	return own + common, nil
}

// checkUsers returns an error if any process of a proxy runs as root.
func checkUsers(pid int) error {
	all, err := procstat.Tree(pid)
	if err != nil {
		return err
	}
	for _, s := range all {
		status, err := procstat.ReadStatus(s.PID)
		if err != nil {
			return err
		}
		if status.UIDs[0] == 0 {
			return fmt.Errorf("process %d runs as root", s.PID)
		}
	}
	return nil
}
