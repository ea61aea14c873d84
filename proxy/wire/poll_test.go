package wire

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func TestWriteReadRoundTrips(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		echo(t, p)
		in := make([]byte, 100)
		for range 3 {
			wrote, n, err := c.WriteRead([]byte("ping"), in)
			if wrote != 4 || string(in[:n]) != "ping" || err != nil {
				t.Fatalf("got %d, %q, %v", wrote, in[:n], err)
			}
			if c.Stale() || c.Gone() {
				t.Fatal("an idle connection is not stale")
			}
		}
	})
}

func TestStaleConnectionIsDetectedBeforeWrite(t *testing.T) {
	testenv.SkipIfShort(t)
	events := map[string]func(t *testing.T, p stream, tcp *net.TCPConn){
		"FIN":        func(_ *testing.T, _ stream, tcp *net.TCPConn) { tcp.CloseWrite() },
		"close":      func(_ *testing.T, p stream, _ *net.TCPConn) { p.Close() },
		"RST":        func(_ *testing.T, _ stream, tcp *net.TCPConn) { tcp.SetLinger(0); tcp.Close() },
		"bytes":      func(t *testing.T, p stream, _ *net.TCPConn) { peerWrite(t, p, "HTTP/1.1 200 OK\r\n") },
		"one byte":   func(t *testing.T, p stream, _ *net.TCPConn) { peerWrite(t, p, "H") },
		"bytes, FIN": func(t *testing.T, p stream, _ *net.TCPConn) { peerWrite(t, p, "HTTP/1.1 200 OK\r\n"); p.Close() },
	}
	for name, event := range events {
		for _, used := range []bool{false, true} {
			if used {
				name += " behind an exchange"
			}
			t.Run(name, func(t *testing.T) {
				forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
					if used {
						go func() { peerDiscard(p, 4); p.Write([]byte("pong")) }()
						if _, n, err := c.WriteRead([]byte("ping"), make([]byte, 9)); n != 4 || err != nil {
							t.Fatal(n, err)
						}
					} else if c.TLS() != nil {
						c.Stale() // consumes the session tickets
					}
					before := c.Written()
					event(t, p, tcp)
					testenv.Eventually(t, "the event", func() bool { return hasPendingInput(c) })
					wrote, n, err := c.WriteRead([]byte("ping"), make([]byte, 9))
					if wrote != 0 || n != 0 || err != ErrStale {
						t.Fatalf("got %d, %d, %v, want ErrStale", wrote, n, err)
					}
					if c.TLS() == nil && !c.Stale() {
						t.Fatal("it is stale, and a look takes nothing away")
					}
					if c.Written() != before {
						t.Fatalf("wrote %d bytes to a stale connection", c.Written()-before)
					}
				})
			})
			t.Run("look, "+name, func(t *testing.T) {
				forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
					event(t, p, tcp)
					testenv.Eventually(t, "the event", c.Stale)
				})
			})
		}
	}
}

func peerDiscard(p io.Reader, n int) { _, _ = io.ReadFull(p, make([]byte, n)) }

// hasPendingInput reports whether data or EOF is pending on c's socket.
func hasPendingInput(c *Conn) (yes bool) {
	c.raw.Control(func(fd uintptr) { yes = !hasNothingToRead(fd) })
	return yes
}

// A stray record that arrives together with the response is buffered inside crypto/tls, where a
// peek at the socket cannot find it.
func TestStaleInsideTLS(t *testing.T) {
	for name, cut := range map[string]int{"whole": 0, "all but a byte": 1, "half": 20, "a byte of its head": 30} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run(name+" "+tls.VersionName(version), func(t *testing.T) {
				c, p := tlsConn(t, version)
				answer := p.hold(func() { peerWrite(t, p, "pong") })
				planted := p.hold(func() { peerWrite(t, p, "HTTP/1.1 200 OK\r\n") })
				if name == "a byte of its head" {
					cut = len(planted) - 1
				}
				go func() {
					peerDiscard(p, 4)
					p.cork.TCPConn.Write(append(answer, planted[:len(planted)-cut]...))
				}()
				if _, n, err := c.WriteRead([]byte("ping"), make([]byte, 9)); n != 4 || err != nil {
					t.Fatal(n, err)
				}
				before := c.Written()
				if wrote, n, err := c.WriteRead([]byte("ping"), make([]byte, 99)); wrote != 0 || n != 0 || err != ErrStale {
					t.Fatalf("got %d, %d, %v, want ErrStale", wrote, n, err)
				}
				if c.Written() != before {
					t.Fatal("something was written")
				}
			})
		}
	}
}

// A single WriteRead sends a request that is larger than the socket buffer.
func TestWriteReadPartly(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		c.SetWriteTimeout(testTimeout)
		smallWrites(c, 32<<10)
		tcp.SetReadBuffer(32 << 10)
		out := bytes.Repeat([]byte("0123456789"), 300_000)
		got := make(chan []byte, 1)
		go func() {
			b := make([]byte, len(out))
			io.ReadFull(p, b)
			got <- b
			p.Write([]byte("thanks"))
		}()
		in := make([]byte, 9)
		wrote, n, err := c.WriteRead(out, in)
		if wrote != len(out) || string(in[:n]) != "thanks" || err != nil {
			t.Fatalf("got %d, %q, %v", wrote, in[:n], err)
		}
		if !bytes.Equal(<-got, out) {
			t.Fatal("something else arrived")
		}
		if c.TLS() == nil && (c.Written() != uint64(len(out)) || c.ReadBytes() != 6) {
			t.Fatalf("counted %d and %d", c.Written(), c.ReadBytes())
		}
	})
}

func TestWriteReadDeadline(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		c.Arm(time.Now(), 0, 20*time.Millisecond)
		in := make([]byte, 9)
		wrote, n, err := c.WriteRead([]byte("ping"), in)
		if wrote != 4 || n != 0 || err != os.ErrDeadlineExceeded {
			t.Fatalf("got %d, %d, %v", wrote, n, err)
		}
		for range 2 { // the wait can continue after each timeout
			c.Arm(time.Now(), 10*time.Millisecond, 20*time.Millisecond)
			if n, err = c.Read(in); n != 0 || err != os.ErrDeadlineExceeded {
				t.Fatal(n, err)
			}
		}
		peerExpect(t, p, "ping")
		peerWrite(t, p, "pong")
		c.Arm(time.Now(), testTimeout/2, testTimeout)
		expectRead(t, c, "pong")

		// If the read deadline has already passed, WriteRead fails without writing anything.
		c.SetReadDeadline(expiredDeadline)
		if wrote, _, err = c.WriteRead([]byte("ping"), in); wrote != 0 || err != os.ErrDeadlineExceeded {
			t.Fatal(wrote, err)
		}
	})
}

func TestWriteReadEnds(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		go func() { peerDiscard(p, 4); p.Close() }()
		wrote, n, err := c.WriteRead([]byte("ping"), make([]byte, 9))
		if wrote != 4 || n != 0 || err != io.EOF {
			t.Fatalf("got %d, %d, %v, want EOF", wrote, n, err)
		}
	})
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		testenv.SkipWithoutReset(t)
		go func() { peerDiscard(p, 4); tcp.SetLinger(0); tcp.Close() }()
		wrote, n, err := c.WriteRead([]byte("ping"), make([]byte, 9))
		if wrote != 4 || n != 0 || !oserr.Is(err, syscall.ECONNRESET) {
			t.Fatalf("got %d, %d, %v, want a reset", wrote, n, err)
		}
	})
}

// The write fails if the peer resets the connection during a large request.
func TestWriteReadWriteFails(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		go func() { peerDiscard(tcp, 1000); tcp.SetLinger(0); tcp.Close() }()
		out := make([]byte, 64<<20)
		wrote, n, err := c.WriteRead(out, make([]byte, 9))
		if wrote >= len(out) || n != 0 || (!oserr.Is(err, syscall.ECONNRESET) && !oserr.Is(err, syscall.EPIPE)) {
			t.Fatalf("got %d, %d, %v", wrote, n, err)
		}
	})
}

func TestGoneDetectsCloseAfterUnreadData(t *testing.T) {
	testenv.SkipUnlessLinux(t, "POLLRDHUP")
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		peerWrite(t, p, "unread")
		testenv.Eventually(t, "the bytes", func() bool { return hasPendingInput(c) })
		if c.Gone() {
			t.Fatal("bytes are no end")
		}
		tcp.CloseWrite()
		testenv.Eventually(t, "FIN behind unread bytes", c.Gone)
		expectRead(t, c, "unread")
	})
	c, p := plainConn(t)
	var wg sync.WaitGroup
	reading := make(chan struct{})
	wg.Go(func() {
		close(reading)
		if n, err := c.Read(make([]byte, 9)); n != 0 || err != io.EOF {
			t.Error(n, err)
		}
	})
	<-reading
	for range 100 {
		if c.Gone() {
			t.Fatal("nobody has closed")
		}
	}
	p.Close()
	testenv.Eventually(t, "FIN while another reads", c.Gone)
	wg.Wait()
	c.Close()
	if !c.Gone() || !c.Stale() {
		t.Fatal("what was closed is gone and stale")
	}
}

// countingBuffers implements Buffers and counts the calls of Take and Give.
type countingBuffers struct {
	b           [64]byte
	held, given atomic.Int32
}

func (l *countingBuffers) Take() []byte { l.held.Add(1); return l.b[:] }
func (l *countingBuffers) Give()        { l.given.Add(1); l.held.Add(-1) }

func TestReadIdle(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		var l countingBuffers
		got := make(chan error, 1)
		var n int
		wait := func() {
			given := l.given.Load()
			go func() {
				var err error
				n, err = c.ReadIdle(&l)
				got <- err
			}()
			testenv.Eventually(t, "the wait", func() bool { return l.given.Load() > given && l.held.Load() == 0 })
		}
		wait()
		peerWrite(t, p, "GET")
		if err := <-got; err != nil || string(l.b[:n]) != "GET" || l.held.Load() != 1 {
			t.Fatalf("got %q, %v, held %d", l.b[:n], err, l.held.Load())
		}
		l.Give()

		// Pending data is read without blocking.
		peerWrite(t, p, "HEAD")
		testenv.Eventually(t, "bytes", func() bool { return hasPendingInput(c) })
		if n, err := c.ReadIdle(&l); err != nil || string(l.b[:n]) != "HEAD" {
			t.Fatalf("got %q, %v", l.b[:n], err)
		}
		l.Give()

		c.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		wait()
		if err := <-got; n != 0 || err != os.ErrDeadlineExceeded || l.held.Load() != 0 {
			t.Fatalf("got %d, %v, held %d", n, err, l.held.Load())
		}
		c.SetReadDeadline(time.Time{})
		wait()
		c.Interrupt()
		if err := <-got; n != 0 || err != os.ErrDeadlineExceeded || l.held.Load() != 0 {
			t.Fatalf("got %d, %v, held %d", n, err, l.held.Load())
		}
		c.Resume()
		wait()
		p.Close()
		if err := <-got; n != 0 || err != io.EOF || l.held.Load() != 0 {
			t.Fatalf("got %d, %v, held %d", n, err, l.held.Load())
		}
	})
}

// Wait consumes nothing, returns for pending data and for EOF, and can be interrupted.
func TestWaitDoesNotConsumeData(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		var l countingBuffers
		peerWrite(t, p, "GET")
		testenv.Eventually(t, "bytes", func() bool { return hasPendingInput(c) })
		before := c.ReadBytes()
		if err := c.Wait(); err != nil || c.ReadBytes() != before {
			t.Fatalf("%v, %d bytes read", err, c.ReadBytes()-before)
		}
		if n, err := c.ReadIdle(&l); err != nil || string(l.b[:n]) != "GET" {
			t.Fatalf("got %q, %v", l.b[:n], err)
		}
		l.Give()
		got := make(chan error, 1)
		wait := func() { go func() { got <- c.Wait() }() }
		c.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		wait()
		if err := <-got; err != os.ErrDeadlineExceeded {
			t.Fatal(err)
		}
		c.SetReadDeadline(time.Time{})
		wait()
		c.Interrupt()
		if err := <-got; err != os.ErrDeadlineExceeded {
			t.Fatal(err)
		}
		c.Resume()
		wait()
		p.Close()
		if err := <-got; err != nil {
			t.Fatal(err)
		}
		if n, err := c.ReadIdle(&l); n != 0 || err != io.EOF {
			t.Fatalf("got %d, %v", n, err)
		}
	})
}

// A partial TLS record wakes ReadIdle, which must release its buffer again while it waits for the
// rest of the record.
func TestReadIdlePartRecord(t *testing.T) {
	c, p := tlsConn(t, tls.VersionTLS13)
	record := p.hold(func() { peerWrite(t, p, "GET / HTTP/1.1") })
	var l countingBuffers
	got := make(chan int, 1)
	go func() {
		n, err := c.ReadIdle(&l)
		if err != nil {
			t.Error(err)
		}
		got <- n
	}()
	for i := range record[:len(record)-1] {
		given, taken := l.given.Load(), c.ReadBytes()
		p.cork.TCPConn.Write(record[i : i+1])
		testenv.Eventually(t, "the byte", func() bool {
			return c.ReadBytes() > taken && l.given.Load() > given && l.held.Load() == 0
		})
	}
	p.cork.TCPConn.Write(record[len(record)-1:])
	if n := <-got; string(l.b[:n]) != "GET / HTTP/1.1" || l.held.Load() != 1 {
		t.Fatalf("got %q, held %d", l.b[:n], l.held.Load())
	}
}

// A record that crypto/tls has already buffered triggers no poller event, so ReadIdle must not wait
// for one.
func TestReadIdleReadAhead(t *testing.T) {
	c, p := tlsConn(t, tls.VersionTLS13)
	two := p.hold(func() { peerWrite(t, p, "one"); peerWrite(t, p, "two") })
	p.cork.TCPConn.Write(two)
	expectRead(t, c, "one")
	var l countingBuffers
	if n, err := c.ReadIdle(&l); err != nil || string(l.b[:n]) != "two" {
		t.Fatalf("got %q, %v", l.b[:n], err)
	}
}

func TestQueuedReportsPendingConnection(t *testing.T) {
	l := must(NewAcceptor(must(net.Listen("tcp", "127.0.0.1:0"))))
	defer l.Close()
	l.Hurry()
	if l.Queued() {
		t.Error("nobody has come")
	}
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !l.Queued() {
		t.Error("one waits")
	}
	defer must(l.AcceptTCP()).Close()
	if l.Queued() {
		t.Error("it was taken")
	}
	l.Close()
	if l.Queued() {
		t.Error("it is closed")
	}
}
