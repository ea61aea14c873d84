//go:build e2e && unix

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

func monotonicNow(t *testing.T) time.Duration {
	t.Helper()
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		t.Fatal(err)
	}
	return time.Duration(now.Nano())
}

// Follows a service from startup to a crash, as systemd sees it.
func TestSystemdServiceLifecycle(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	r := c.Replicas[0]
	s := e2ekit.NewServiceManager(t, "@quorate-"+r.Traffic, r.Traffic)
	r.Command = s.Wrap
	// A client that connects while no process is running is served by the next process.
	early := make(chan error)
	ask := func() {
		status, _, err := e2ekit.Get(r.Traffic, "/", "")
		if err == nil && status != 404 {
			err = fmt.Errorf("status %d, want 404: there is no worker", status)
		}
		early <- err
	}
	go ask()
	c.StartReplica(0)
	s.WaitNotification("READY=1")
	if err := <-early; err != nil {
		t.Error(err)
	}
	line := s.WaitNotification("STATUS=Standalone")
	if _, text, _ := c.RunCLI(0, "status"); !strings.HasPrefix("STATUS="+text, strings.Split(line, " for ")[0]) {
		t.Errorf("%q, but `quorate status` says %q", line, text)
	}
	s.WaitNotification("WATCHDOG=1")

	before := monotonicNow(t)
	reloadWith(c, "traffic:\nbody_min_rate: 400B/s")
	m := s.WaitNotification("RELOADING=1")
	if at := s.Microseconds(m, "MONOTONIC_USEC"); at < before.Truncate(time.Microsecond) || at > monotonicNow(t) {
		t.Errorf("reload at %s, not after %s", at, before)
	}
	s.WaitNotification("READY=1")

	c.StopReplica(0)
	if most := s.Microseconds(s.WaitNotification("STOPPING=1"), "EXTEND_TIMEOUT_USEC"); most != 30*time.Second { // drain_timeout is 20s
		t.Errorf("a stop takes at most %s, want 30s", most)
	}
	go ask()
	c.StartReplica(0)
	if err := <-early; err != nil {
		t.Error(err)
	}
	s.WaitNotification("READY=1")

	// A service gets SIGABRT when systemd finds it hung, and aborts itself on a Go panic. It must
	// die from the signal instead of exiting with code 2, which means a configuration error.
	c.SignalReplica(syscall.SIGABRT)
	<-r.Process().Ended()
	if w := r.Process().State().Sys().(syscall.WaitStatus); !w.Signaled() || w.Signal() != syscall.SIGABRT {
		t.Errorf("after SIGABRT: %s", r.Process().State())
	}
}

// An activated socket that matches no configured listener is an error, because its clients would
// wait indefinitely. The test also covers a notification socket with a file system path.
func TestUnknownActivatedSocketIsRejected(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "quorate") // the path of t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	r := c.Replicas[0]
	strange := e2ekit.FreeAddress(t)
	s := e2ekit.NewServiceManager(t, filepath.Join(dir, "notify"), r.Traffic, strange)
	r.Command = s.Wrap
	c.StartReplica(0)
	select {
	case <-r.Process().Ended():
	case <-time.After(e2ekit.Timeout):
		t.Fatal("it runs")
	}
	b, err := os.ReadFile(r.Log)
	if want := "quorate: socket " + strange + " (quorate.socket): address is not in traffic.listeners\n"; err != nil || r.Process().State().ExitCode() != 2 || !strings.Contains(string(b), want) {
		t.Errorf("%s, want exit 2 and %q:\n%s%v", r.Process().State(), want, b, err)
	}
	s.Sockets = s.Sockets[:1]
	c.StartReplica(0)
	s.WaitNotification("READY=1")
	c.StopReplica(0)
	s.WaitNotification("STOPPING=1")

	s.NotifySocket += ".gone" // the replica serves even if it cannot send notifications
	c.StartReplica(0)
	c.AwaitHealthy(0)
	c.StopReplica(0)
	if n := len(c.LogLines(0, "cannot connect to the service manager")); n != 1 {
		t.Errorf("%d warnings that nobody hears it, want one", n)
	}
}
