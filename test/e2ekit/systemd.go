package e2ekit

import (
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// ServiceManager emulates systemd for one service: it holds the listening sockets across restarts
// and receives sd_notify messages.
//
//	s := NewServiceManager(t, notify, addresses...)
//	c.Replicas[0].Command = s.Wrap
//	c.StartReplica(0)
//	s.WaitNotification("READY=1")
type ServiceManager struct {
	t             testing.TB
	NotifySocket  string
	Sockets       []*os.File
	Notifications chan string
}

// NewServiceManager listens on the given TCP addresses, and for sd_notify messages on the Unix
// socket named by the notify argument.
func NewServiceManager(t testing.TB, notify string, addresses ...string) *ServiceManager {
	t.Helper()
	s := &ServiceManager{t: t, NotifySocket: notify, Notifications: make(chan string, 10_000)}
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
		s.Sockets = append(s.Sockets, file)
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
			case s.Notifications <- string(b[:n]):
			default: // drop messages that the test does not read
			}
		}
	}()
	return s
}

// Wrap changes cmd to start as it would under systemd. A shell sets LISTEN_PID, because only the
// child knows its PID.
func (s *ServiceManager) Wrap(cmd *exec.Cmd) {
	cmd.ExtraFiles = s.Sockets
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+s.NotifySocket, "WATCHDOG_USEC=30000000",
		"LISTEN_FDS="+strconv.Itoa(len(s.Sockets)), "LISTEN_FDNAMES="+strings.Repeat("quorate.socket:", len(s.Sockets)))
	cmd.Args = append([]string{"sh", "-c", `ulimit -c 0; LISTEN_PID=$$ exec "$0" "$@"`}, cmd.Args...)
	cmd.Path = "/bin/sh"
}

// WaitNotification returns the next notification that contains a line with the given prefix.
func (s *ServiceManager) WaitNotification(line string) string {
	s.t.Helper()
	end := time.After(Timeout)
	for {
		select {
		case m := <-s.Notifications:
			if strings.Contains("\n"+m, "\n"+line) {
				return m
			}
		case <-end:
			s.t.Fatalf("the service never said %s", line)
		}
	}
}

// Microseconds returns the named field of a notification as a duration.
func (s *ServiceManager) Microseconds(message, name string) time.Duration {
	s.t.Helper()
	_, value, _ := strings.Cut(message, name+"=")
	value, _, _ = strings.Cut(value, "\n")
	n, err := strconv.Atoi(value)
	if err != nil {
		s.t.Errorf("%s in %q: %v", name, message, err)
	}
	return time.Duration(n) * time.Microsecond
}
