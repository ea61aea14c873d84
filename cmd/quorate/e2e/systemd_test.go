package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ServiceManager emulates systemd for one service: it holds the listening sockets across restarts
// and receives sd_notify messages.
//
//	s := NewServiceManager(t, notify, addresses...)
//	c.Replicas[0].Command = s.Wrap
//	c.StartReplica(0)
//	s.WaitNotification("READY=1")
type service struct {
	t       testing.TB
	notify  string
	sockets []*os.File
	heard   chan string
}

func newService(t testing.TB, notify string, addresses ...string) *service {
	t.Helper()
	s := &service{t: t, notify: notify, heard: make(chan string, 10_000)}
	for _, a := range addresses {
		l, err := net.Listen("tcp", a)
		if err != nil {
			t.Fatal(err)
		}
		file, err := l.(*net.TCPListener).File()
		l.Close() // the duplicate descriptor keeps the socket open
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { file.Close() })
		s.sockets = append(s.sockets, file)
	}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: notify, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan bool)
	t.Cleanup(func() { conn.Close(); <-ended })
	go func() {
		defer close(ended)
		b := make([]byte, 4096)
		for {
			n, err := conn.Read(b)
			if err != nil {
				return
			}
			select {
			case s.heard <- string(b[:n]):
			default: // drop messages that the test does not read
			}
		}
	}()
	return s
}

// Wrap changes cmd to start as it would under systemd. A shell sets LISTEN_PID, because only the
// child knows its PID.
func (s *service) run(cmd *exec.Cmd) {
	cmd.ExtraFiles = s.sockets
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+s.notify, "WATCHDOG_USEC=30000000",
		"LISTEN_FDS="+strconv.Itoa(len(s.sockets)), "LISTEN_FDNAMES="+strings.Repeat("quorate.socket:", len(s.sockets)))
	cmd.Args = append([]string{"sh", "-c", `ulimit -c 0; LISTEN_PID=$$ exec "$0" "$@"`}, cmd.Args...)
	cmd.Path = "/bin/sh"
}

// WaitNotification returns the next notification that contains a line with the given prefix.
func (s *service) hear(line string) string {
	s.t.Helper()
	end := time.After(patience)
	for {
		select {
		case m := <-s.heard:
			if strings.Contains("\n"+m, "\n"+line) {
				return m
			}
		case <-end:
			s.t.Fatalf("the service never said %s", line)
		}
	}
}

// Microseconds returns the named field of a notification as a duration.
func (s *service) microseconds(message, name string) time.Duration {
	s.t.Helper()
	_, value, _ := strings.Cut(message, name+"=")
	value, _, _ = strings.Cut(value, "\n")
	n, err := strconv.Atoi(value)
	if err != nil {
		s.t.Errorf("%s in %q: %v", name, message, err)
	}
	return time.Duration(n) * time.Microsecond
}

func monotonic(t *testing.T) time.Duration {
	t.Helper()
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		t.Fatal(err)
	}
	return time.Duration(now.Nano())
}

// Follows a service from startup to a crash, as systemd sees it.
func TestService(t *testing.T) {
	t.Parallel()
	c := prepare(t, clusterConfig{Replicas: 1})
	r := c.Replicas[0]
	s := newService(t, "@quorate-"+r.Traffic, r.Traffic)
	r.Command = s.run
	// A client that connects while no process is running is served by the next process.
	early := make(chan error)
	ask := func() {
		status, _, err := get(r.Traffic, "/", "")
		if err == nil && status != 404 {
			err = fmt.Errorf("status %d, want 404: there is no worker", status)
		}
		early <- err
	}
	go ask()
	c.start(0)
	s.hear("READY=1")
	if err := <-early; err != nil {
		t.Error(err)
	}
	line := s.hear("STATUS=Standalone")
	if _, text, _ := c.quorate(0, "status"); !strings.HasPrefix("STATUS="+text, strings.Split(line, " for ")[0]) {
		t.Errorf("%q, but `quorate status` says %q", line, text)
	}
	s.hear("WATCHDOG=1")

	before := monotonic(t)
	c.reload("traffic:\nbody_min_rate: 400B/s")
	m := s.hear("RELOADING=1")
	if at := s.microseconds(m, "MONOTONIC_USEC"); at < before.Truncate(time.Microsecond) || at > monotonic(t) {
		t.Errorf("reload at %s, not after %s", at, before)
	}
	s.hear("READY=1")

	c.stop(0)
	if most := s.microseconds(s.hear("STOPPING=1"), "EXTEND_TIMEOUT_USEC"); most != 30*time.Second { // drain_timeout is 20s
		t.Errorf("a stop takes at most %s, want 30s", most)
	}
	go ask()
	c.start(0)
	if err := <-early; err != nil {
		t.Error(err)
	}
	s.hear("READY=1")

	// systemd aborts a hung service, and Go aborts on a panic. Neither may be mistaken for a
	// configuration error, which is exit code 2.
	c.signal(syscall.SIGABRT)
	<-r.Process().Ended()
	if w := r.Process().State().Sys().(syscall.WaitStatus); !w.Signaled() || w.Signal() != syscall.SIGABRT {
		t.Errorf("after SIGABRT: %s", r.Process().State())
	}
}

// A socket that matches no listener is an error, because its clients would wait indefinitely. The
// notification socket can also be a file system path.
func TestServiceSockets(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "quorate") // the path of t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	c := prepare(t, clusterConfig{Replicas: 1})
	r := c.Replicas[0]
	strange := reserve(t)
	s := newService(t, filepath.Join(dir, "notify"), r.Traffic, strange)
	r.Command = s.run
	c.start(0)
	select {
	case <-r.Process().Ended():
	case <-time.After(patience):
		t.Fatal("it runs")
	}
	b, err := os.ReadFile(r.Log)
	if want := "quorate: socket " + strange + " (quorate.socket): address is not in traffic.listeners\n"; err != nil || r.Process().State().ExitCode() != 2 || !strings.Contains(string(b), want) {
		t.Errorf("%s, want exit 2 and %q:\n%s%v", r.Process().State(), want, b, err)
	}
	s.sockets = s.sockets[:1]
	c.start(0)
	s.hear("READY=1")
	c.stop(0)
	s.hear("STOPPING=1")

	s.notify += ".gone" // the replica serves even if it cannot send notifications
	c.start(0)
	c.waitHealthy(0)
	c.stop(0)
	if n := len(c.logLines(0, "cannot connect to the service manager")); n != 1 {
		t.Errorf("%d warnings that nobody hears it, want one", n)
	}
}
