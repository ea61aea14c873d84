// Package procstat reads the CPU time and memory of processes from the proc file system of Linux.
package procstat

import (
	"time"

	"github.com/prometheus/procfs"
)

// clockTick is the unit of CPU times in /proc.
const clockTick = 10 * time.Millisecond

// Stat holds selected fields of proc_pid_stat(5).
type Stat struct {
	PID, Parent int
	CPU         time.Duration // with 10 ms resolution, including children that have exited
}

// ReadStat reads /proc/PID/stat.
func ReadStat(pid int) (Stat, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return Stat{}, err
	}
	s, err := p.Stat()
	ticks := time.Duration(s.UTime+s.STime) + time.Duration(s.CUTime+s.CSTime)
	return Stat{PID: s.PID, Parent: s.PPID, CPU: ticks * clockTick}, err
}

// Tree returns the Stat of pid and of all its descendants.
func Tree(pid int) ([]Stat, error) {
	root, err := ReadStat(pid)
	if err != nil {
		return nil, err
	}
	processes, err := procfs.AllProcs()
	if err != nil {
		return nil, err
	}
	children := make(map[int][]Stat)
	for _, p := range processes {
		if s, err := ReadStat(p.PID); err == nil { // the process may have exited
			children[s.Parent] = append(children[s.Parent], s)
		}
	}
	all := []Stat{root}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i].PID]...)
	}
	return all, nil
}

// ReadStatus reads /proc/PID/status. Its sizes are in bytes.
func ReadStatus(pid int) (procfs.ProcStatus, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return procfs.ProcStatus{}, err
	}
	return p.NewStatus()
}
