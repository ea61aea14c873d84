//go:build unix

package agent

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
)

// cgroupCPUs returns the lowest CPU limit of this process's cgroup and its ancestors, or +Inf. root
// is the root of the file system.
func cgroupCPUs(root fs.FS) float64 {
	read := func(file string) string {
		text, _ := fs.ReadFile(root, file) // a missing file sets no limit
		return string(text)
	}
	limit := math.Inf(1)
	for line := range strings.Lines(read("proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		// In a container, the mount point can be any of the ancestors, so some directories do not exist.
		for group = path.Clean("/" + group); ; group = path.Dir(group) {
			text := ""
			if controllers == "" {
				text = read(path.Join("sys/fs/cgroup", group, "cpu.max"))
			} else if slices.Contains(strings.Split(controllers, ","), "cpu") { // version 1
				dir := path.Join("sys/fs/cgroup/cpu", group)
				text = strings.TrimSpace(read(dir+"/cpu.cfs_quota_us")) + " " + read(dir+"/cpu.cfs_period_us")
			}
			var quota, period float64
			if _, err := fmt.Sscan(text, &quota, &period); err == nil && quota > 0 && period > 0 {
				limit = min(limit, quota/period)
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
