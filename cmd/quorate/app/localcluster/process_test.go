package localcluster

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startShell starts a shell script, which must print "ready".
func startShell(t *testing.T, script string) *Process {
	t.Helper()
	testenv.SkipOnWindows(t, "POSIX shell and signals")
	p, err := Start(exec.Command("sh", "-c", script), filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Kill() })
	waitFor(t, "the script", func() error {
		if said := p.Said(1); said != "ready" {
			return errors.New(said)
		}
		return nil
	})
	return p
}

func waitFor(t *testing.T, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := Wait(ctx, what, check); err != nil {
		t.Fatal(err)
	}
}

func TestStopReportsUncleanExit(t *testing.T) {
	for _, x := range []struct{ script, problem string }{
		{"trap 'exit 0' TERM; echo ready; while :; do sleep 0.01; done", ""},
		{"trap 'exit 3' TERM; echo ready; while :; do sleep 0.01; done", "exit code 3"},
		{"trap '' TERM; echo ready; while :; do sleep 0.01; done", "is still running 300ms after SIGTERM"},
	} {
		p := startShell(t, x.script)
		if !p.Running() || p.State() != nil {
			t.Errorf("running %t, %v", p.Running(), p.State())
		}
		limit := time.Minute
		if strings.HasPrefix(x.problem, "is still running") {
			limit = 300 * time.Millisecond
		}
		err := p.Stop(limit)
		if p.Running() || (err == nil) != (x.problem == "") || (err != nil && !strings.Contains(err.Error(), x.problem)) {
			t.Errorf("%s: running %t, %v; want %q", x.script, p.Running(), err, x.problem)
		}
		if err := p.Kill(); err != nil {
			t.Errorf("kill what has ended: %v", err)
		}
	}
}

// A frozen process makes no progress and does not exit until it is thawed.
func TestFrozenProcessResumesAfterThaw(t *testing.T) {
	p := startShell(t, "trap 'exit 0' TERM; echo ready; while :; do sleep 0.01; done")
	if err := p.Freeze(); err != nil {
		t.Fatal(err)
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.Ended():
		t.Error("a frozen process ended")
	case <-time.After(100 * time.Millisecond):
	}
	if err := p.Thaw(); err != nil {
		t.Fatal(err)
	}
	<-p.Ended()
	if code := p.State().ExitCode(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestWaitReturnsLastCheckError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	tries := 0
	err := Wait(ctx, "three", func() error {
		if tries++; tries == 2 {
			cancel()
			return ctx.Err() // simulates a query that the cancellation interrupts
		}
		return errors.New("it is one")
	})
	if err == nil || !strings.HasSuffix(err.Error(), "for three: it is one") {
		t.Errorf("%v after %d tries", err, tries)
	}
}

func TestAwaitFailsWhenProcessExits(t *testing.T) {
	cmd := exec.Command("sh", "-c", "echo it is broken; exit 1")
	if runtime.GOOS == "windows" {
		cmd = exec.Command("cmd", "/c", "echo it is broken")
	}
	p, err := Start(cmd, filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	err = p.Await(t.Context(), "an answer", func() error { return errors.New("none yet") })
	if err == nil || !strings.HasSuffix(strings.TrimSpace(err.Error()), "exited: it is broken") {
		t.Errorf("%v", err)
	}
}

func TestFreeAddressAvoidsUsedPorts(t *testing.T) {
	taken, err := FreeAddress(0)
	if err != nil {
		t.Fatal(err)
	}
	u, err := net.ListenPacket("udp", taken) // occupy only the UDP port, which gossip also needs
	if err != nil {
		t.Fatal(err)
	}
	port := u.LocalAddr().(*net.UDPAddr).Port
	if other, err := FreePort(port); err != nil || other == port {
		t.Errorf("port %d is free, though it is used for UDP: %v", other, err)
	}
	u.Close()
	if same, err := FreePort(port); err != nil || same != port {
		t.Errorf("port %d instead of %d, which is free: %v", same, port, err)
	}
}
