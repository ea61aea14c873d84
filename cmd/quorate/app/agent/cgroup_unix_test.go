//go:build unix

package agent

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestCgroupLimitIsTheLowestOfAllAncestors(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  float64
	}{
		"no cgroup":                 {nil, math.Inf(1)},
		"version 2 in a container":  {map[string]string{"cgroup": "0::/\n", "cpu.max": "50000 100000\n"}, 0.5},
		"version 2 without a limit": {map[string]string{"cgroup": "0::/a\n", "a/cpu.max": "max 100000\n"}, math.Inf(1)},
		"version 2 with a slice":    {map[string]string{"cgroup": "0::/a/b\n", "a/cpu.max": "150000 100000\n", "a/b/cpu.max": "400000 100000\n"}, 1.5},
		"version 1 in a container": {map[string]string{"cgroup": "3:cpuset:/x\n2:cpu,cpuacct:/docker/1\n",
			"cpu/cpu.cfs_quota_us": "200000\n", "cpu/cpu.cfs_period_us": "100000\n", "cpu/x/cpu.cfs_quota_us": "1\n", "cpu/x/cpu.cfs_period_us": "100\n"}, 2},
		"version 1 without a limit": {map[string]string{"cgroup": "2:cpu:/\n", "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n"}, math.Inf(1)},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.files["cgroup"])}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupCPUs(root); got != c.want {
			t.Errorf("%s: %v CPUs, want %v", name, got, c.want)
		}
	}
}
