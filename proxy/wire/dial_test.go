package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func addressOf(l net.Listener) netip.AddrPort { return netip.MustParseAddrPort(l.Addr().String()) }

func TestDialConnects(t *testing.T) {
	listeners := []net.Listener{testenv.Listen(t)}
	if l, err := net.Listen("tcp", "[::1]:0"); err == nil {
		defer l.Close()
		listeners = append(listeners, l)
	}
	for i, l := range listeners {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		c, err := Dial(ctx, addressOf(l), i == 0)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "hello")
		c.Close()
		peer, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		if got, err := io.ReadAll(peer); string(got) != "hello" || peer.RemoteAddr().String() != c.LocalAddr().String() {
			t.Errorf("read %q (%v) from %s, which knows itself as %s", got, err, peer.RemoteAddr(), c.LocalAddr())
		}
	}
}

func TestDialReportsARefusalLikePackageNet(t *testing.T) {
	l := testenv.Listen(t)
	l.Close()
	_, err := Dial(t.Context(), addressOf(l), false)
	op, _ := errors.AsType[*net.OpError](err)
	if op == nil || op.Addr.String() != l.Addr().String() || !oserr.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v", err)
	}
}
