package wire

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func TestTryRead(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		b := make([]byte, 1)
		if n, err := c.TryRead(b); n != 0 || err != os.ErrDeadlineExceeded {
			t.Fatalf("without data: %d, %v", n, err)
		}
		c.SetReadDeadline(expiredDeadline)
		peerWrite(t, p, "ab")
		p.CloseWrite()
		got := ""
		testenv.Eventually(t, "EOF", func() bool {
			n, err := c.TryRead(b)
			got += string(b[:n])
			return err == io.EOF
		})
		if got != "ab" {
			t.Errorf("read %q", got)
		}
	})
}

type funcConsumer struct {
	countingBuffers
	reads   int
	consume func([]byte) int
}

func (f *funcConsumer) Take() []byte         { f.reads++; return f.countingBuffers.Take() }
func (f *funcConsumer) Consume(b []byte) int { return f.consume(b) }

// ReadEach returns what was not consumed, and finds a FIN that arrived together with data.
func TestReadEach(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		c.SetReadDeadline(time.Now().Add(testTimeout))
		to := &funcConsumer{consume: func([]byte) int { return 2 }}
		peerWrite(t, p, "abcde")
		if n, err := c.ReadEach(to); err != nil || string(to.b[:n]) != "cde" {
			t.Fatalf("got %q, %v", to.b[:n], err)
		}
		to.Give()
		peerWrite(t, p, "fg")
		p.CloseWrite()
		if runtime.GOOS == "linux" && c.TLS() == nil {
			testenv.Eventually(t, "the FIN", c.Gone)
		}
		if n, err := c.ReadEach(to); n != 0 || err != io.EOF || to.held.Load() != 0 {
			t.Errorf("got %d, %v, holding %d buffers", n, err, to.held.Load())
		}
	})
}

// An Interrupt takes effect even if the socket never becomes empty.
func TestReadEachIsInterruptedWhileDataFlows(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		c.SetReadDeadline(time.Now().Add(testTimeout))
		to := new(funcConsumer)
		piece := string(to.b[:])
		to.consume = func(b []byte) int {
			c.Interrupt()
			if to.reads < 10*maxReadsWithoutWait {
				peerWrite(t, p, piece)
			}
			return len(b)
		}
		peerWrite(t, p, strings.Repeat(piece, 10))
		_, err := c.ReadEach(to)
		if err == nil {
			_, err = c.ReadEach(to)
		}
		if err != os.ErrDeadlineExceeded || to.reads > 2*maxReadsWithoutWait {
			t.Errorf("got %v after %d reads", err, to.reads)
		}
	})
}

func TestReadEachReadsOncePerMessage(t *testing.T) {
	testenv.SkipUnlessLinux(t, "TCP_INQ")
	const messages = 200
	c, p := plainConn(t)
	echo(t, p)
	c.SetReadDeadline(time.Now().Add(testTimeout))
	received := 0
	to := &funcConsumer{consume: func(b []byte) int {
		if received++; received == messages {
			return 0
		}
		return c.TryWrite(b)
	}}
	c.Write([]byte("message"))
	if _, err := c.ReadEach(to); err != nil {
		t.Fatal(err)
	}
	if to.reads > messages*5/4 || c.Written() != 7*messages || c.ReadBytes() != 7*messages {
		t.Errorf("%d reads for %d messages; %d bytes written, %d read", to.reads, messages, c.Written(), c.ReadBytes())
	}
}

func TestReadReportsAResetAsPackageNetDoes(t *testing.T) {
	testenv.SkipWithoutReset(t)
	forEachTransport(t, func(t *testing.T, c *Conn, _ stream, peer *net.TCPConn) {
		peer.SetLinger(0)
		peer.Close()
		_, err := c.Read(make([]byte, 1))
		if op, ok := errors.AsType[*net.OpError](err); !ok || op.Addr == nil || !oserr.Is(err, syscall.ECONNRESET) {
			t.Errorf("got %#v", err)
		}
	})
}
