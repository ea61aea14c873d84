package wire

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/sys/unix"
)

// A listener with a full queue ignores the handshake, like a host that is down.
func TestDialWaitsUntilItsDeadline(t *testing.T) {
	l := testenv.Listen(t)
	a, err := NewEagerAcceptor(l)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	a.Shorten()
	first, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	testenv.Eventually(t, "the queue is full", a.Queued)
	brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Dial(brief, addressOf(l), false); !os.IsTimeout(err) {
		t.Errorf("got %v, want a timeout", err)
	}

	// The retransmission of the SYN succeeds.
	accept := time.AfterFunc(100*time.Millisecond, func() {
		if c, err := a.AcceptTCP(); err == nil {
			c.Close()
		}
	})
	defer accept.Stop()
	c, err := Dial(t.Context(), addressOf(l), false)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}

func TestEagerAcceptorDoesNotWaitForData(t *testing.T) {
	a, err := NewEagerAcceptor(testenv.Listen(t))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	rawControl(a.raw, func(fd int) error {
		if seconds, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT); seconds != 0 || err != nil {
			t.Errorf("connections are withheld for %d s (%v)", seconds, err)
		}
		return nil
	})
}
