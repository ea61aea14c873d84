package wire

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/sys/unix"
)

// A request is safe to retry if the peer's kernel has not acknowledged any of its bytes.
func TestAckedShowsWhetherRequestArrived(t *testing.T) {
	used := func(t *testing.T) (*Conn, *net.TCPConn) {
		c, p := plainConn(t)
		go func() { peerDiscard(p, 4); p.Write([]byte("pong")) }()
		if _, n, err := c.WriteRead([]byte("ping"), make([]byte, 9)); n != 4 || err != nil {
			t.Fatal(n, err)
		}
		return c, p
	}
	const request = "POST / HTTP/1.1\r\n\r\n"
	t.Run("closed first", func(t *testing.T) {
		c, p := used(t)
		before := c.Written()
		p.Close()
		testenv.Eventually(t, "FIN", c.Gone)
		c.Write([]byte(request)) // simulates a request that races with the FIN
		testenv.Eventually(t, "RST", func() (reset bool) {
			_ = c.Control(func(fd uintptr) { reset = pollNow(fd, syscall.EPOLLHUP) })
			return reset
		})
		if n, err := c.Read(make([]byte, 9)); n != 0 || err != io.EOF {
			t.Fatal(n, err, "want EOF, even behind the RST")
		}
		if acked, ok := c.Acked(); !ok || acked != 1+before {
			t.Fatalf("acknowledged %d, %v, want %d", acked, ok, 1+before)
		}
	})
	reached := func(p *net.TCPConn) func() bool {
		return func() (yes bool) {
			b := make([]byte, 99)
			must(p.SyscallConn()).Control(func(fd uintptr) {
				n, _, _ := unix.Recvfrom(int(fd), b, unix.MSG_PEEK|unix.MSG_DONTWAIT)
				yes = n == len(request)
			})
			return yes
		}
	}
	t.Run("had it, read it, closed", func(t *testing.T) {
		c, p := used(t)
		before := c.Written()
		go func() { peerDiscard(p, len(request)); p.Close() }()
		wrote, n, err := c.WriteRead([]byte(request), make([]byte, 9))
		if wrote != len(request) || n != 0 || err != io.EOF {
			t.Fatal(wrote, n, err)
		}
		if acked, ok := c.Acked(); !ok || acked != 1+before+uint64(len(request)) {
			t.Fatalf("acknowledged %d, %v, want %d", acked, ok, 1+before+uint64(len(request)))
		}
	})
	// A peer that closes with unread data sends RST, which need not acknowledge that data. The
	// request may thus have arrived although it looks unacknowledged, so the read must report a
	// reset and not EOF.
	t.Run("had it, closed with unread bytes", func(t *testing.T) {
		c, p := used(t)
		c.Write([]byte(request))
		testenv.Eventually(t, "the request", reached(p))
		p.Close()
		if n, err := c.Read(make([]byte, 9)); n != 0 || !errors.Is(err, syscall.ECONNRESET) {
			t.Fatal(n, err)
		}
	})
}
