package wire

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/sys/unix"
)

// A connection from AcceptTCP has the same addresses and socket options as one accepted by package
// net.
func TestAcceptTCP(t *testing.T) {
	for _, at := range []string{"127.0.0.1:0", "0.0.0.0:0", "[::1]:0", "[::]:0", ":0"} {
		t.Run(at, func(t *testing.T) {
			l, err := net.Listen("tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			q := must(NewAcceptor(l))
			defer q.Close()
			peer := must(net.Dial("tcp", l.Addr().String()))
			defer peer.Close()
			peer.Write([]byte("x"))
			c := must(q.AcceptTCP())
			defer c.Close()
			unmapped := func(a net.Addr) netip.AddrPort {
				p := a.(*net.TCPAddr).AddrPort()
				return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
			}
			if got, want := unmapped(c.LocalAddr()), unmapped(peer.RemoteAddr()); got != want {
				t.Errorf("local address %v, want %v", got, want)
			}
			if got, want := unmapped(c.RemoteAddr()), unmapped(peer.LocalAddr()); got != want {
				t.Errorf("remote address %v, want %v", got, want)
			}
			theirs := must(must(net.Dial("tcp", l.Addr().String())).(*net.TCPConn).SyscallConn())
			for name, option := range map[string]int{
				"TCP_NODELAY": unix.TCP_NODELAY, "TCP_KEEPIDLE": unix.TCP_KEEPIDLE, "TCP_KEEPINTVL": unix.TCP_KEEPINTVL,
			} {
				var got, want int
				err := errors.Join(
					rawControl(must(c.SyscallConn()), func(fd int) (err error) {
						got, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, option)
						return err
					}),
					rawControl(theirs, func(fd int) (err error) {
						want, err = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, option)
						return err
					}))
				if err != nil || got != want {
					t.Errorf("%s: %d, and %d by package net: %v", name, got, want, err)
				}
			}
		})
	}
}

// A connection is accepted as soon as its client sends data, and otherwise after a delay. Hurry
// removes the delay.
func TestSilentConnection(t *testing.T) {
	testenv.SkipIfShort(t)
	q := must(NewAcceptor(must(net.Listen("tcp", "127.0.0.1:0"))))
	defer q.Close()
	dial := func() net.Conn {
		c := must(net.Dial("tcp", q.Addr().String()))
		t.Cleanup(func() { c.Close() })
		return c
	}
	accept := func(want net.Conn) {
		t.Helper()
		c := must(q.AcceptTCP())
		defer c.Close()
		if got := c.RemoteAddr().String(); got != want.LocalAddr().String() {
			t.Errorf("%s is accepted, want %s", got, want.LocalAddr())
		}
	}
	silent := dial()
	speaks := dial()
	speaks.Write([]byte("x"))
	accept(speaks)
	if !q.Hurry() {
		t.Error("the kernel keeps a connection")
	}
	accept(silent)
	if q.Hurry() {
		t.Error("the kernel keeps no connection")
	}
	silent, speaks = dial(), dial()
	speaks.Write([]byte("x"))
	accept(silent)
	accept(speaks)
}

func TestSearchForWithheldConnectionsEndsOnceTheyAreReleased(t *testing.T) {
	table := filepath.Join(t.TempDir(), "tcp")
	if err := os.WriteFile(table, []byte("0: 0100007F:1F90 0100007F:C350 03 00000000:00000000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if !hasHalfOpenConn(table, 8080, time.Now().Add(time.Hour)) {
		t.Error("the connection is not found")
	}
	if hasHalfOpenConn(table, 8080, time.Now()) {
		t.Error("the search continues after the release")
	}
}

func TestAcceptStopsOnDeadlineAndClose(t *testing.T) {
	q := must(NewAcceptor(must(net.Listen("tcp", "127.0.0.1:0"))))
	if err := q.SetDeadline(time.Now().Add(time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := q.AcceptTCP(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	q.SetDeadline(time.Time{})
	ended := make(chan error, 1)
	go func() { _, err := q.AcceptTCP(); ended <- err }()
	closed := make(chan error, 1)
	time.AfterFunc(time.Millisecond, func() { closed <- q.Close() })
	if err := <-closed; err != nil { // AcceptTCP can return before the socket is closed, but Close cannot
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
	if c, err := net.Dial("tcp", q.Addr().String()); err == nil {
		c.Close()
		t.Error("the port still listens")
	}
}

// A call on a connection that races with Close either succeeds or fails, but never uses a
// descriptor that has been reassigned to another connection.
func TestCloseWhileUsed(t *testing.T) {
	testenv.SkipIfShort(t)
	queue := hurriedAcceptor()
	defer queue.Close()
	for range 200 {
		c, p := connectTo(t, queue)
		peerWrite(t, p, "x")
		var wg sync.WaitGroup
		wg.Go(func() { c.Read(make([]byte, 1)); c.Read(make([]byte, 1)) })
		wg.Go(func() { c.Write([]byte("answer")) })
		wg.Go(func() { c.Gone(); c.Stale() })
		wg.Go(func() { c.Close() })
		wg.Wait()
		if _, err := c.Read(make([]byte, 1)); err == nil {
			t.Fatal("a closed connection was read")
		}
		if err := c.Socket().Close(); !errors.Is(err, net.ErrClosed) {
			t.Fatalf("closed again: %v", err)
		}
	}
}

// A replica binds its ports before it starts the proxy, and clients connect in between.
func TestConnectionsThatPrecedeTheAcceptorGetItsOptions(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	const clients = 3
	for range clients {
		client := must(net.Dial("tcp", l.Addr().String()))
		defer client.Close()
		must(client.Write([]byte("x")))
	}
	q := must(NewAcceptor(l))
	defer q.Close()
	for i := range clients {
		c := must(q.AcceptTCP()).(*lazyConn)
		defer c.Close()
		if must(unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_NODELAY)) == 0 {
			t.Errorf("connection %d lacks TCP_NODELAY", i)
		}
		if got := must(unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)); got != 15 {
			t.Errorf("connection %d has TCP_KEEPIDLE %d, want 15", i, got)
		}
	}
}
