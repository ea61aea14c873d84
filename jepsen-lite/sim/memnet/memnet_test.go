package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const (
	delay      = time.Millisecond
	one, other = "10.0.0.1", "10.0.0.2"
	service    = other + ":80"
)

// runInBubble runs f in virtual time with a network of two processes.
func runInBubble(t *testing.T, f func(t *testing.T, n *Network, client, server *Process)) {
	synctest.Test(t, func(t *testing.T) {
		n := New(delay)
		f(t, n, n.Process(one), n.Process(other))
	})
}

// connect returns both ends of a connection from client to server.
func connect(t *testing.T, client, server *Process) (near, far net.Conn) {
	t.Helper()
	l, err := server.Listen(service)
	if err != nil {
		t.Fatal(err)
	}
	near, err = client.Dial(t.Context(), service)
	if err != nil {
		t.Fatal(err)
	}
	far, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return near, far
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

// receive reads the expected text and checks how long that takes.
func receive(t *testing.T, c net.Conn, text string, after time.Duration) {
	t.Helper()
	began := time.Now()
	b := make([]byte, len(text))
	if _, err := io.ReadFull(c, b); err != nil || string(b) != text {
		t.Fatalf("read %q, %v: want %q", b, err, text)
	}
	if took := time.Since(began); took != after {
		t.Fatalf("%q came after %s, want %s", text, took, after)
	}
}

// expectReadError checks that a read fails with the expected error after the given time.
func expectReadError(t *testing.T, c net.Conn, want error, after time.Duration) {
	t.Helper()
	began := time.Now()
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
		t.Fatalf("read %d bytes, %v: want %v", n, err, want)
	}
	if took := time.Since(began); took != after {
		t.Fatalf("%v came after %s, want %s", want, took, after)
	}
}

func TestStreamDeliversInOrderAfterDelay(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		near, far := connect(t, client, server)
		send(t, near, "hello")
		receive(t, far, "he", delay)
		receive(t, far, "llo", 0)
		send(t, far, "bye")
		far.Close()
		receive(t, near, "bye", delay)
		expectReadError(t, near, io.EOF, 0)
		if _, err := near.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("write to a closed stream: %v", err)
		}
		near.Close()
		expectReadError(t, near, net.ErrClosed, 0)
		if len(n.streams) != 0 {
			t.Errorf("%d streams left", len(n.streams))
		}
	})
}

func TestDeadlinesInterruptReadAndWrite(t *testing.T) {
	runInBubble(t, func(t *testing.T, _ *Network, client, server *Process) {
		near, _ := connect(t, client, server)
		near.SetReadDeadline(time.Now().Add(time.Second))
		expectReadError(t, near, os.ErrDeadlineExceeded, time.Second)
		near.SetReadDeadline(time.Time{})
		time.AfterFunc(time.Minute, func() { near.SetReadDeadline(time.Now()) })
		expectReadError(t, near, os.ErrDeadlineExceeded, time.Minute)

		// The peer does not read, so the buffer fills up.
		near.SetWriteDeadline(time.Now().Add(time.Second))
		written, err := near.Write(make([]byte, bufferSize+1))
		if written != bufferSize || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes, %v", written, err)
		}
	})
}

func TestWriteWaitsForReader(t *testing.T) {
	runInBubble(t, func(t *testing.T, _ *Network, client, server *Process) {
		near, far := connect(t, client, server)
		text := strings.Repeat("0123456789", bufferSize/4)
		go func() {
			io.WriteString(near, text)
			near.Close()
		}()
		got, err := io.ReadAll(far)
		if err != nil || string(got) != text {
			t.Errorf("read %d of %d bytes, %v", len(got), len(text), err)
		}
	})
}

func TestCutHoldsDataUntilHeal(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		near, far := connect(t, client, server)
		n.Cut(Link{From: one, To: other})
		send(t, far, "one direction")
		receive(t, near, "one direction", delay)
		send(t, near, "late")
		time.AfterFunc(5*time.Second, func() { n.Heal(Link{From: one, To: other}) })
		receive(t, far, "late", 5*time.Second)

		n.Cut(Between(one, other, 81)...)
		send(t, near, "another port")
		receive(t, far, "another port", delay)

		// After a long partition, the accepting end times out. The dialing end notices only when
		// the link is healed.
		n.Cut(Between(one, other, 80)...)
		expectReadError(t, far, syscall.ETIMEDOUT, keepAlive)
		n.Heal(Between(one, other, 80)...)
		expectReadError(t, near, syscall.ECONNRESET, delay)
	})
}

func TestDialNeedsListenerAndOpenLink(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		if _, err := client.Dial(t.Context(), service); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("nobody listens: %v", err)
		}
		l, err := server.Listen(service)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := server.Listen(service); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("the address is in use: %v", err)
		}
		n.Cut(Link{From: other, To: one}) // the handshake reply is blocked
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := client.Dial(ctx, service); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("no way back: %v", err)
		}
		time.AfterFunc(time.Second, func() { n.Heal(Link{From: other, To: one}) })
		began := time.Now()
		waiting, err := client.Dial(t.Context(), service)
		if took := time.Since(began); err != nil || took != time.Second+2*delay {
			t.Errorf("healed after a second: connected after %s, %v", took, err)
		}
		l.Close()
		expectReadError(t, waiting, syscall.ECONNRESET, delay) // the connection was never accepted
	})
}

func TestLoopbackIsPerHost(t *testing.T) {
	runInBubble(t, func(t *testing.T, _ *Network, client, server *Process) {
		l, err := server.Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Dial(t.Context(), l.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("from another host: %v", err)
		}
		if _, err := server.Dial(t.Context(), l.Addr().String()); err != nil {
			t.Errorf("from the same host: %v", err)
		}
	})
}

func TestKillResetsConnections(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		near, far := connect(t, client, server)
		server.Kill()
		expectReadError(t, near, syscall.ECONNRESET, delay)
		expectReadError(t, far, net.ErrClosed, 0)
		if _, err := server.Dial(t.Context(), one+":80"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a dead process connects: %v", err)
		}
		if _, err := server.Listen(service); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a dead process listens: %v", err)
		}
		connect(t, client, n.Process(other)) // a new process on the same host can listen and accept connections
	})
}

func TestResetAffectsOnlySelectedLinks(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		near, far := connect(t, client, server)
		if k := n.Reset(Between(one, other, 81)...); k != 0 {
			t.Errorf("%d streams of another port were reset", k)
		}
		if k := n.Reset(Between(one, other, 0)...); k != 1 {
			t.Errorf("%d streams were reset, want 1", k)
		}
		expectReadError(t, near, syscall.ECONNRESET, delay)
		expectReadError(t, far, syscall.ECONNRESET, 0)
	})
}

func TestPacketsAreDelayedOrLost(t *testing.T) {
	runInBubble(t, func(t *testing.T, n *Network, client, server *Process) {
		a, err := client.ListenPacket(one + ":0")
		if err != nil {
			t.Fatal(err)
		}
		b, err := server.ListenPacket(other + ":7400")
		if err != nil {
			t.Fatal(err)
		}
		n.Cut(Link{From: one, To: other})
		a.WriteTo([]byte("lost"), b.LocalAddr())
		n.Heal(Link{From: one, To: other})
		n.Delay(time.Second, Link{From: one, To: other, Port: 7400})
		a.WriteTo([]byte("slow"), b.LocalAddr())
		n.Delay(0, Link{From: one, To: other, Port: 7400})
		a.WriteTo([]byte("quick"), b.LocalAddr())
		began := time.Now()
		for _, want := range []struct {
			text  string
			after time.Duration
		}{{"quick", delay}, {"slow", time.Second}} {
			buf := make([]byte, 100)
			k, from, err := b.ReadFrom(buf)
			if took := time.Since(began); string(buf[:k]) != want.text || from.String() != a.LocalAddr().String() || took != want.after || err != nil {
				t.Errorf("%q from %s after %s, %v: want %q after %s", buf[:k], from, took, err, want.text, want.after)
			}
		}
		server.Kill()
		if _, _, err := b.ReadFrom(nil); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a dead process reads a packet: %v", err)
		}
	})
}
