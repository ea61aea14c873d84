//go:build check

package growth

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// A cost is what an operation has used.
type cost struct {
	cpu     time.Duration // of the replica and the command together
	peakMiB int64         // the resident memory of whichever needed more
}

// measure runs an operation, and checks its result.
func (c *cluster) measure(op operation) cost {
	text := strings.NewReplacer(
		"WORKER", workerOf(0, 0),
		"HOST", hostOf(0, 0),
		"START", c.start.Add(time.Hour).UTC().Format(time.RFC3339),
	).Replace(op.text)
	var output []byte
	var used cost
	var err error
	if strings.HasPrefix(text, "replay ") { // it only reads files, so a replica would add nothing but its periodic work
		output, used, err = c.run(append(strings.Fields(text), "--dir", c.Replicas[0].Dir))
	} else {
		output, used, err = c.runWithReplica(text)
	}
	if err != nil || !bytes.Contains(output, []byte(op.want)) {
		c.T.Errorf("%s in %s: %v, want %q in:\n%.1000s", text, c.name, err, op.want, e2ekit.Tail(output, 10))
	}
	return used
}

// runWithReplica sends a request or runs a command just after the replica has started, while its caches are empty.
func (c *cluster) runWithReplica(text string) (output []byte, used cost, err error) {
	text = strings.ReplaceAll(text, "REQUEST", c.startWithRequest())
	defer c.StopReplica(0)
	pid := c.Replicas[0].PID()
	c.resetPeak(pid)
	before := c.cpuTimeOf(pid)
	if target, isRequest := strings.CutPrefix(text, "GET "); isRequest {
		output, err = c.get(target)
	} else {
		output, used, err = c.run(strings.Fields(text))
	}
	used.cpu += c.cpuTimeOf(pid) - before
	used.peakMiB = max(used.peakMiB, c.peakOf(pid))
	return output, used, err
}

func (c *cluster) get(target string) ([]byte, error) {
	defer http.DefaultClient.CloseIdleConnections()
	request, err := http.NewRequest(http.MethodGet, "http://"+c.Replicas[0].Admin+target, nil)
	c.Must(err)
	request.Header.Set("X-Quorate-Request", "1")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %s", response.Status)
	}
	return body, err
}

// run runs a command in the cluster's directory.
func (c *cluster) run(args []string) ([]byte, cost, error) {
	cmd := exec.Command(e2ekit.Binary, args...)
	cmd.Dir = c.Dir
	cmd.Env = append(cmd.Environ(), "QUORATE_ADDR="+c.Replicas[0].Admin)
	debug.FreeOSMemory()
	c.resetPeak(os.Getpid()) // Linux starts the peak of a child at that of its parent
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return nil, cost{}, err
	}
	state := cmd.ProcessState
	if state.ExitCode() == 3 && (args[0] == "doctor" || slices.Contains(args, "--dry-run")) {
		err = nil // it has found something
	}
	return output, cost{state.UserTime() + state.SystemTime(), int64(state.SysUsage().(*syscall.Rusage).Maxrss) / 1024}, err
}

// cpuTimeOf is more precise than Cluster.CPUTime.
func (c *cluster) cpuTimeOf(pid int) (sum time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	c.Must(err)
	for _, file := range threads {
		text, err := os.ReadFile(file)
		c.Must(err)
		var used time.Duration
		_, err = fmt.Sscan(string(text), &used)
		c.Must(err)
		sum += used
	}
	return sum
}

func (c *cluster) resetPeak(pid int) {
	c.Must(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0))
}

func (c *cluster) peakOf(pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	c.Must(err)
	_, value, _ := strings.Cut(string(text), "VmHWM:")
	var kib int64
	_, err = fmt.Sscan(value, &kib)
	c.Must(err)
	return kib / 1024
}
