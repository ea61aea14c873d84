//go:build unix

package agent

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// The agent reaps every child of its process, so these tests must not run in parallel.

// listeningConfig returns the configuration for a command whose port is already in use.
func listeningConfig(t *testing.T, command ...string) Config {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return Config{Name: "w1", Host: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port, Load: "100", Command: command,
		CheckInterval: time.Hour, StatusInterval: time.Hour, Log: slog.New(slog.DiscardHandler)}
}

// startScript starts a shell script, and waits until it has created the file $1.
func startScript(t *testing.T, script string) *process {
	t.Helper()
	file := filepath.Join(t.TempDir(), "started")
	c := listeningConfig(t, "sh", "-c", script, "sh", file)
	p, err := startProcess(&c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		select {
		case <-p.exited:
		default:
			p.kill()
			<-p.exited
		}
	})
	testenv.Eventually(t, "the script to start", func() bool {
		_, err := os.Stat(file)
		return err == nil
	})
	return p
}

func wantStatus(t *testing.T, p *process, want int) {
	t.Helper()
	if got := p.wait(); got != want {
		t.Errorf("exit status %d, want %d", got, want)
	}
	if p.hasMembers() {
		t.Error("processes remain")
	}
}

func TestRunReturnsTheStatusOfTheCommand(t *testing.T) {
	c := listeningConfig(t)
	c.Command = []string{"sh", "-c", `test "$QUORATE_AGENT_NAME:$QUORATE_AGENT_PORT" = "$0" && exit 7`, "w1:" + strconv.Itoa(c.Port)}
	status, err := Run(t.Context(), c)
	if status != 7 || err != nil {
		t.Errorf("got %d and %v, want 7", status, err)
	}
}

func TestRunWithoutACommandEndsWithASignal(t *testing.T) {
	stops := make(chan os.Signal, 1)
	stops <- os.Interrupt
	c := listeningConfig(t)
	c.Stops = stops
	status, err := Run(t.Context(), c)
	if status != 0 || err != nil {
		t.Errorf("got %d and %v", status, err)
	}
}

func TestRunFailsIfTheCommandIsMissing(t *testing.T) {
	_, err := Run(t.Context(), listeningConfig(t, filepath.Join(t.TempDir(), "missing")))
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestRunRefusesAPortInUseWithoutAHost(t *testing.T) {
	c := listeningConfig(t, "true")
	c.Host = ""
	_, err := Run(t.Context(), c)
	if err == nil || !strings.Contains(err.Error(), "another process listens on port "+strconv.Itoa(c.Port)) {
		t.Errorf("got %v", err)
	}
}

func TestTerminateReachesTheChildrenOfTheCommand(t *testing.T) {
	p := startScript(t, `sleep 600 & trap "" TERM; : > "$1"; wait $! 2> /dev/null`)
	if !p.hasMembers() {
		t.Error("the group is empty")
	}
	p.terminate()
	wantStatus(t, p, 128+int(syscall.SIGTERM))
}

func TestKillEndsACommandThatIgnoresTerminate(t *testing.T) {
	p := startScript(t, `trap "" TERM; : > "$1"; exec sleep 600`)
	p.terminate()
	p.kill()
	wantStatus(t, p, 128+int(syscall.SIGKILL))
}

func TestUserSignalIsPassedOnToTheCommand(t *testing.T) {
	p := startScript(t, `: > "$1"; exec sleep 600`)
	err := syscall.Kill(os.Getpid(), syscall.SIGUSR1)
	if err != nil {
		t.Fatal(err)
	}
	wantStatus(t, p, 128+int(syscall.SIGUSR1))
}

func TestGroupOutlivesItsCommand(t *testing.T) {
	p := startScript(t, `: > "$1"; exec sleep 600`)
	leader := p.groupControl.(*group).leader
	// A child of the test can be reaped by the agent, whereas an orphan would depend on process 1.
	member := exec.Command("sleep", "600")
	member.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: leader.Pid}
	err := member.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer member.Process.Release()
	leader.Kill()
	<-p.exited
	if !p.hasMembers() {
		t.Error("the group counts as empty")
	}
	p.terminate()
	wantStatus(t, p, 128+int(syscall.SIGKILL))
}
