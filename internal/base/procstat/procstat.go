// Package procstat reads the CPU time and memory of processes from the proc file system of Linux.
package procstat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Stat holds selected fields of proc_pid_stat(5).
type Stat struct {
	PID, Parent int
	CPU         time.Duration // with 10 ms resolution, including children that have exited
}

// ReadStat reads /proc/PID/stat.
func ReadStat(pid int) (Stat, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return Stat{}, err
	}
	// The command name in parentheses can contain anything, so count the fields from the last
	// parenthesis.
	f := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
	if len(f) < 15 {
		return Stat{}, fmt.Errorf("/proc/%d/stat: %q", pid, b)
	}
	s := Stat{PID: pid}
	s.Parent, _ = strconv.Atoi(string(f[1]))
	for _, i := range []int{11, 12, 13, 14} { // utime, stime, cutime, cstime
		n, err := strconv.ParseInt(string(f[i]), 10, 64)
		if err != nil {
			return Stat{}, fmt.Errorf("/proc/%d/stat: %w", pid, err)
		}
		s.CPU += time.Duration(n) * 10 * time.Millisecond
	}
	return s, nil
}

// Tree returns the Stat of pid and of all its descendants.
func Tree(pid int) ([]Stat, error) {
	root, err := ReadStat(pid)
	if err != nil {
		return nil, err
	}
	names, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return nil, err
	}
	children := make(map[int][]Stat)
	for _, name := range names {
		n, _ := strconv.Atoi(filepath.Base(name))
		if s, err := ReadStat(n); err == nil { // the process may have exited
			children[s.Parent] = append(children[s.Parent], s)
		}
	}
	all := []Stat{root}
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i].PID]...)
	}
	return all, nil
}

// ReadStatus returns the named values from /proc/PID/status. Sizes are converted to bytes. For
// other lines it returns the first number.
func ReadStatus(pid int, names ...string) ([]int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return nil, err
	}
	values := make([]int64, len(names))
	for line := range strings.Lines(string(b)) {
		name, rest, _ := strings.Cut(line, ":")
		i := slices.Index(names, name)
		words := strings.Fields(rest)
		if i < 0 || len(words) == 0 {
			continue
		}
		n, err := strconv.ParseInt(words[0], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("/proc/%d/status: %s: %w", pid, name, err)
		}
		if len(words) > 1 && words[1] == "kB" {
			n *= 1024
		}
		values[i] = n
	}
	return values, nil
}
