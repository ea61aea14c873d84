//go:build e2e || check

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/e2ekit"
)

// transcript collects the output of a child process.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (p *transcript) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

// Covers a new user's first steps: `quorate demo`, killing the leader, and Ctrl-C.
func TestDemoSurvivesPrintedCommandsAndCleansUp(t *testing.T) {
	t.Parallel()
	followDemo(t)
}

// followDemo runs the demo and the commands that it prints. It returns how long the demo took to
// become ready.
func followDemo(t *testing.T) time.Duration {
	tmp := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(tmp, "bin"), 0o755), os.Symlink(e2ekit.Binary, filepath.Join(tmp, "bin", "quorate"))); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(tmp, "bin", "quorate"), "demo")
	cmd.Args[0] = "bin/quorate"
	cmd.Dir = tmp
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	cmd.SysProcAttr = childproc.Attributes()
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	began := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	printed := &transcript{}
	read := make(chan struct{})
	go func() {
		defer close(read)
		for scan := bufio.NewScanner(stdout); scan.Scan(); {
			printed.mu.Lock()
			printed.text.WriteString(scan.Text() + "\n")
			printed.mu.Unlock()
		}
	}()
	ended := make(chan struct{})
	go func() {
		<-read
		cmd.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-ended
		if t.Failed() {
			t.Logf("the demo said:\n%s%s", printed, complaints.String())
		}
	})
	says := func(pattern string) []string {
		t.Helper()
		find := regexp.MustCompile(pattern)
		var found []string
		e2ekit.WaitFor(t, e2ekit.Timeout, "the demo to say "+pattern, func() error {
			if found = find.FindStringSubmatch(printed.String()); found == nil {
				return fmt.Errorf("it says: %s", printed)
			}
			return nil
		})
		return found
	}

	leader := says(`(?m)Ready in \S+, leader (lb\d)\.$`)[1]
	ready := time.Since(began)
	says(`(?m)^quorate demo: 3 replicas, 4 workers, 50 requests/s, on localhost only$`)
	says(`(?m)^Workers w1 w2 w3 w4 serve /shop and /api\.`)
	says(`(?m)^Ctrl-C stops the demo and removes its files\.$`)
	console := says(`(?m)^Web console: (http://127\.0\.0\.1:\d+/)$`)[1]
	if resp, err := http.Get(console); err != nil {
		t.Error(err)
	} else if resp.Body.Close(); resp.StatusCode != 200 || !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		t.Errorf("%s: %s, %s", console, resp.Status, resp.Header.Get("Content-Type"))
	}
	rows := regexp.MustCompile(`(?m)^(lb\d) +(\d+)  http://(\S+) +(\S+) +http://(\S+)$`).FindAllStringSubmatch(printed.String(), -1)
	if len(rows) != 3 {
		t.Fatalf("%d rows of replicas, want 3", len(rows))
	}
	var pids []int
	var addresses []string
	for _, row := range rows {
		pid, err := strconv.Atoi(row[2])
		if err != nil {
			t.Fatal(err)
		}
		pids = append(pids, pid)
		addresses = append(addresses, row[3:6]...)
	}
	for _, row := range rows {
		for _, path := range []string{"/shop/", "/api/"} {
			if status, worker, err := e2ekit.Get(row[3], path, ""); status != 200 || !strings.HasPrefix(worker, "w") {
				t.Errorf("%s%s: %d from %q, %v", row[3], path, status, worker, err)
			}
		}
	}

	runPrintedCommands(t, tmp, printed.String())
	death := says(`(?m)^` + leader + ` exited \(signal 9\), leader (lb\d) after (\S+), restarting in 5s$`)

	// The printed status command works whichever replica is dead, even the first one.
	status := regexp.MustCompile(`(?m)^    (\S.* status.*)$`).FindStringSubmatch(printed.String())[1]
	if p, err := os.FindProcess(pids[0]); err == nil && leader != "lb1" {
		e2ekit.WaitFor(t, e2ekit.Timeout, "the leader to return", func() error { return shell(tmp, status+" --wait 5s").Run() })
		p.Kill()
	}
	if out, _ := shell(tmp, status).CombinedOutput(); !strings.Contains(string(out), "* replica queried") {
		t.Errorf("%s, right after lb1 was killed:\n%s", status, out)
	}

	cmd.Process.Signal(os.Interrupt)
	interrupted := time.Now()
	select {
	case <-ended:
	case <-time.After(e2ekit.Timeout):
		t.Fatal("it does not end after Ctrl-C")
	}
	if code := cmd.ProcessState.ExitCode(); code != 0 {
		t.Errorf("exit %d after Ctrl-C, want 0", code)
	}
	sum := says(`(?m)^(\d+) requests, (\d+) errors \((\d+) from the faulty canary\)\. Demo stopped\.$`)
	if sum[2] != sum[3] {
		t.Errorf("%s errors of %s requests, and only %s are the canary's", sum[2], sum[1], sum[3])
	}
	for _, pid := range pids {
		if p, err := os.FindProcess(pid); err == nil && p.Signal(syscall.Signal(0)) == nil {
			t.Errorf("process %d is left", pid)
		}
	}
	for _, a := range addresses {
		if conn, err := net.DialTimeout("tcp", a, time.Second); err == nil {
			conn.Close()
			t.Errorf("%s is still served", a)
		}
	}
	left, err := os.ReadDir(tmp)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range left {
		if f.Name() != "bin" {
			t.Errorf("%s is left", f.Name())
		}
	}
	t.Logf("figure: demo ready after %s, its leader killed: %s leads after %s; %s requests, %s errors; Ctrl-C: exit 0 after %s, nothing left",
		ready.Round(time.Millisecond), death[1], death[2], sum[1], sum[2], time.Since(interrupted).Round(time.Millisecond))
	return ready
}

// runPrintedCommands runs every command that the demo printed, as if pasted into another terminal
// in the same directory. One of them kills the leader.
func runPrintedCommands(t *testing.T, dir, printed string) {
	t.Helper()
	commands := regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(printed, -1)
	answers := map[string]string{ // expected output, keyed by a word of the command
		"curl": "visit 3 of this session", "status": "Healthy: ", "workers": "4 available", "why": "w", "requests": "/shop",
		"drain": "w1 drained", "release": "w1 released", "kill": "", "replay": "DRAIN",
		"start": "Rolled back by quorate", "finish": "finished",
	}
	for _, c := range commands {
		line := c[1]
		if _, err := exec.LookPath("curl"); err != nil && strings.HasPrefix(line, "curl ") {
			t.Log("not tried, for there is no curl: ", line)
			delete(answers, "curl")
			continue
		}
		out, err := shell(dir, line).CombinedOutput()
		if rollsBack := strings.Contains(line, "rollout start"); (err != nil) != rollsBack {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		for word, want := range answers {
			if slices.Contains(strings.Fields(line), word) {
				delete(answers, word)
				if !strings.Contains(string(out), want) {
					t.Errorf("%s: no %q in\n%s", line, want, out)
				}
			}
		}
	}
	if len(answers) > 0 {
		t.Errorf("no command for %v among %q", answers, commands)
	}
}

func shell(dir, line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
	return cmd
}
