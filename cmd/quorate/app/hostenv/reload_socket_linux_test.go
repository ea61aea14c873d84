package hostenv

import (
	"io"
	"net"
	"os"
	"testing"
)

func TestReloadSocketAdmitsOnlyItsOwnUser(t *testing.T) {
	for _, want := range []string{"reloaded", ""} {
		l, err := ListenForReloads()
		if err != nil {
			t.Fatal(err)
		}
		socket := l.(reloadListener)
		if other := os.Geteuid() + 1; socket.admits(other) {
			t.Errorf("user %d is admitted", other)
		}
		if want == "" {
			socket.admits = func(int) bool { return false }
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if conn, err := socket.Accept(); err == nil {
				io.WriteString(conn, "reloaded")
				conn.Close()
			}
		}()
		conn, err := RequestReload(os.Getpid())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); string(got) != want {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
		conn.Close()
		l.Close()
		<-ended
	}
}

func TestReloadSocketOfAnotherProcessIsNotTrusted(t *testing.T) {
	pid := 1<<30 + os.Getpid() // no process can have it
	l, err := net.ListenUnix("unix", reloadAddress(pid))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if conn, err := RequestReload(pid); err == nil {
		conn.Close()
		t.Error("the socket is accepted")
	}
}
