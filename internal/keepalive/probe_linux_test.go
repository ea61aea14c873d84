package keepalive

import (
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func connect(t *testing.T) (local, peer *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	local, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { local.Close() })
	peer, err = l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	return local, peer
}

func TestProbeReturnsTheLastAcknowledgment(t *testing.T) {
	before := time.Now()
	local, _ := connect(t)
	connected := time.Now()
	time.Sleep(5 * maxTick) // the handshake must be measurably older than the call
	got := Probe(local)
	if got.After(connected) || got.Before(before.Add(-time.Minute)) {
		t.Errorf("got %s for a handshake between %s and %s", got, before, connected)
	}
}

func TestProbeSchedulesAKeepAliveWithinASecond(t *testing.T) {
	local, _ := connect(t)
	Probe(local)
	raw, err := local.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var seconds int
	raw.Control(func(fd uintptr) { seconds, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE) })
	if seconds != 1 {
		t.Errorf("the idle time is %d s, %v", seconds, err)
	}
}

func TestProbeConfirmsNoClosedConnection(t *testing.T) {
	local, peer := connect(t)
	peer.Close()
	if _, err := local.Read(make([]byte, 1)); err != io.EOF {
		t.Fatal(err)
	}
	for name, c := range map[string]*net.TCPConn{"closed by the peer": local, "closed": peer, "never opened": {}} {
		if got := Probe(c); !got.IsZero() {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
