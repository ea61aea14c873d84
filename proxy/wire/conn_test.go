package wire

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func TestReadEnds(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		peerWrite(t, p, "all")
		p.Close()
		expectRead(t, c, "all")
		for range 2 {
			if n, err := c.Read(make([]byte, 9)); n != 0 || err != io.EOF {
				t.Fatalf("got %d, %v, want EOF", n, err)
			}
		}
	})
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		peerWrite(t, p, "cut")
		tcp.Close()
		expectRead(t, c, "cut")
		want := io.EOF
		if c.TLS() != nil {
			want = io.ErrUnexpectedEOF // the peer sent FIN without a TLS close_notify
		}
		for range 2 {
			if n, err := c.Read(make([]byte, 9)); n != 0 || err != want {
				t.Fatalf("got %d, %v, want %v", n, err, want)
			}
		}
	})
}

func TestCloseWrite(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		if _, err := c.Write([]byte("bye")); err != nil {
			t.Fatal(err)
		}
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		peerExpect(t, p, "bye")
		if n, err := p.Read(make([]byte, 9)); n != 0 || err != io.EOF {
			t.Fatal(n, err)
		}
		if n, err := tcp.Read(make([]byte, 9)); n != 0 || err != io.EOF {
			t.Fatal("below TLS:", n, err)
		}
		peerWrite(t, p, "still here")
		expectRead(t, c, "still here")
	})
}

func TestCloseSendsWhatWriteMoreHeldBack(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		if n, err := c.WriteMore([]byte("bye")); n != 3 || err != nil {
			t.Fatal(n, err)
		}
		c.Close()
		if got, err := io.ReadAll(p); string(got) != "bye" || err != nil {
			t.Fatalf("the peer read %q, %v; want bye and EOF", got, err)
		}
	})
}

func TestResetIsNotSeenAsEOF(t *testing.T) {
	testenv.SkipWithoutReset(t)
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		if err := c.Reset(); err != nil {
			t.Fatal(err)
		}
		p.SetReadDeadline(time.Now().Add(testTimeout))
		if _, err := p.Read(make([]byte, 9)); !oserr.Is(err, syscall.ECONNRESET) {
			t.Fatal(err)
		}
	})
}

// fillSocketBuffers fills the send and receive buffers so that the next write blocks. It bypasses
// TLS.
func fillSocketBuffers(t *testing.T, c *Conn, tcp *net.TCPConn) {
	t.Helper()
	smallWrites(c, 16<<10)
	tcp.SetReadBuffer(16 << 10)
	c.SetWriteTimeout(20 * time.Millisecond)
	for size, full := 1<<20, 0; full < 3; {
		n, err := c.write(make([]byte, size))
		switch {
		case err == nil && size > 1:
		case err == nil:
			full = 0
		case err == os.ErrDeadlineExceeded && n < size:
			size = 1 // continue with single bytes to fill the remaining space
			full++
		default:
			t.Fatal(n, err)
		}
		if c.Written() > 256<<20 {
			t.Fatal("the peer has endless room")
		}
	}
}

func TestWriteTimeout(t *testing.T) {
	c, p := plainConn(t)
	fillSocketBuffers(t, c, p)
	written := c.Written()
	if n, err := c.Write([]byte("more")); n != 0 || err != os.ErrDeadlineExceeded || c.Written() != written {
		t.Fatal(n, err)
	}
	// Once the peer reads, writing works again: no expired deadline is left behind.
	var wg sync.WaitGroup
	wg.Go(func() { io.CopyN(io.Discard, p, int64(written)) })
	c.SetWriteTimeout(testTimeout)
	if n, err := c.Write([]byte("more")); n != 4 || err != nil {
		t.Fatal(n, err)
	}
	wg.Wait()
	peerExpect(t, p, "more")
}

// The write timeout restarts whenever the write makes progress, so a slow reader does not cause a
// timeout.
func TestWriteTimeoutPerProgress(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn) {
		smallWrites(c, 64<<10)
		c.SetWriteTimeout(time.Hour)
		var wg sync.WaitGroup
		wg.Go(func() { c.Write(make([]byte, 64<<20)) }) // blocks until the test calls Reset
		testenv.Eventually(t, "a write that blocks", func() bool { return !writeUntil(c).IsZero() })
		tcp.SetReadDeadline(time.Now().Add(testTimeout))
		b := make([]byte, 64<<10)
		for range 3 {
			before := writeUntil(c)
			testenv.Eventually(t, "a later deadline", func() bool {
				if _, err := tcp.Read(b); err != nil {
					t.Fatal(err)
				}
				return writeUntil(c).After(before)
			})
		}
		c.Reset()
		wg.Wait()
	})
}

func writeUntil(c *Conn) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writeUntil
}

func TestArmKeepsDeadlineWithinRange(t *testing.T) {
	c, p := plainConn(t)
	now := time.Now()
	c.SetReadDeadline(now.Add(testTimeout))
	c.Arm(now, time.Second, time.Minute)
	if left := c.readUntil.Sub(now); left != testTimeout {
		t.Fatalf("%v lies in the range and was set anew to %v", testTimeout, left)
	}
	c.Arm(now, 2*testTimeout, 3*testTimeout)
	if want := now.Add(3 * testTimeout).Truncate(25 * time.Millisecond); !c.readUntil.Equal(want) {
		t.Fatalf("too short, but set to %v instead of %v", c.readUntil, want)
	}
	c.Arm(now, time.Millisecond, 10*time.Millisecond)
	if left := c.readUntil.Sub(now); left != 10*time.Millisecond {
		t.Fatalf("too long, but left at %v", left)
	}
	if n, err := c.Read(make([]byte, 9)); n != 0 || err != os.ErrDeadlineExceeded {
		t.Fatal(n, err)
	}
	c.Arm(time.Now(), testTimeout/2, testTimeout)
	peerWrite(t, p, "later")
	expectRead(t, c, "later")
}

// Interrupt unblocks a reader wherever it is waiting, and Resume restores the connection's previous
// state.
func TestInterruptUnblocksReadsUntilResume(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		until := c.readUntil
		for range 3 {
			got := make(chan error, 1)
			reading := make(chan struct{})
			go func() {
				close(reading)
				_, err := c.Read(make([]byte, 9))
				got <- err
			}()
			<-reading
			c.Interrupt()
			if err := <-got; err != os.ErrDeadlineExceeded {
				t.Fatal(err)
			}
			// Setting a new deadline does not undo Interrupt.
			c.Arm(time.Now(), 2*testTimeout, 3*testTimeout)
			c.SetReadDeadline(time.Time{})
			if _, err := c.Read(make([]byte, 9)); err != os.ErrDeadlineExceeded {
				t.Fatal(err)
			}
			if wrote, _, err := c.WriteRead([]byte("x"), make([]byte, 9)); wrote != 0 || err != os.ErrDeadlineExceeded {
				t.Fatal(wrote, err)
			}
			c.SetReadDeadline(until)
			c.Resume()
			peerWrite(t, p, "go on")
			expectRead(t, c, "go on")
			if n, err := c.Write([]byte("so do I")); n != 7 || err != nil {
				t.Fatal(n, err)
			}
			peerExpect(t, p, "so do I")
		}
		c.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
		c.Interrupt()
		c.Resume()
		if _, err := c.Read(make([]byte, 9)); err != os.ErrDeadlineExceeded {
			t.Fatal("the deadline was lost:", err)
		}
	})
}

func TestInterruptWrite(t *testing.T) {
	c, p := plainConn(t)
	fillSocketBuffers(t, c, p)
	c.SetWriteTimeout(testTimeout)
	for range 3 {
		got := make(chan error, 1)
		go func() {
			_, err := c.Write([]byte("blocks"))
			got <- err
		}()
		c.Interrupt()
		if err := <-got; err != os.ErrDeadlineExceeded {
			t.Fatal(err)
		}
		c.Resume()
	}
}

// A client that gets an early response can continue its upload and still read the response.
func TestLingerDeliversEarlyResponse(t *testing.T) {
	forEachTransport(t, func(t *testing.T, c *Conn, p stream, _ *net.TCPConn) {
		peerWrite(t, p, "POST")
		expectRead(t, c, "POST")
		if _, err := c.Write([]byte("413")); err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		wg.Go(func() { c.Linger(testTimeout, testTimeout) })
		for range 200 {
			if _, err := p.Write(make([]byte, 64<<10)); err != nil {
				t.Fatal("the uploader's write:", err)
			}
		}
		peerExpect(t, p, "413")
		if n, err := p.Read(make([]byte, 9)); n != 0 || err != io.EOF {
			t.Fatal(n, err)
		}
		p.Close()
		wg.Wait()
		if c.ReadBytes() < 200*64<<10 {
			t.Fatalf("dropped %d bytes only", c.ReadBytes())
		}
		if _, err := c.Socket().Write([]byte{0}); !errors.Is(err, net.ErrClosed) {
			t.Fatal("not closed:", err)
		}
	})
}

func TestLingerBounds(t *testing.T) {
	c, _ := plainConn(t)
	begun := time.Now()
	c.Linger(testTimeout, 10*time.Millisecond)
	if took := time.Since(begun); took > testTimeout/2 {
		t.Fatalf("%v of silence", took)
	}
	c, p := plainConn(t)
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			if _, err := p.Write(make([]byte, 1024)); err != nil {
				return
			}
		}
	})
	begun = time.Now()
	c.Linger(50*time.Millisecond, testTimeout)
	if took := time.Since(begun); took > testTimeout/2 {
		t.Fatalf("%v of talk", took)
	}
	wg.Wait()
}

func TestByteCountsMatchOnBothEnds(t *testing.T) {
	a, b := socketPair(t)
	c, p := must(Over(a)), must(Over(b))
	server := tls.Server(p.NetConn(), &tls.Config{Certificates: []tls.Certificate{certificate()}})
	p.Secure(server)
	done := make(chan error, 1)
	go func() { done <- server.Handshake() }()
	client := tls.Client(c.NetConn(), &tls.Config{InsecureSkipVerify: true})
	c.Secure(client)
	if err := errors.Join(client.Handshake(), <-done); err != nil {
		t.Fatal(err)
	}
	out := bytes.Repeat([]byte("x"), 100_000)
	if n, err := c.Write(out); n != len(out) || err != nil {
		t.Fatal(n, err)
	}
	if _, err := io.ReadFull(p, make([]byte, len(out))); err != nil {
		t.Fatal(err)
	}
	if c.Written() != p.ReadBytes() || c.Written() < uint64(len(out)) {
		t.Fatalf("wrote %d, read %d", c.Written(), p.ReadBytes())
	}
	if p.Stale() || c.Stale() { // Stale also consumes the TLS session tickets
		t.Fatal("stale")
	}
	if c.ReadBytes() != p.Written() {
		t.Fatalf("read %d, wrote %d", c.ReadBytes(), p.Written())
	}
	p.Close()
	c.Close()
}

func TestRecordTrackerFindsBoundariesAtAnySplit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []byte
		ends := map[int]bool{0: true}
		for _, n := range rapid.SliceOfN(rapid.IntRange(0, 40), 0, 8).Draw(t, "records") {
			all = append(all, 23, 3, 3, byte(n>>8), byte(n))
			all = append(all, make([]byte, n)...)
			ends[len(all)] = true
		}
		var r recordTracker
		for at := 0; at < len(all); {
			n := min(len(all)-at, rapid.IntRange(1, 50).Draw(t, "piece"))
			r.observe(all[at : at+n])
			if at += n; r.inRecord() == ends[at] {
				t.Fatalf("at %d of %d: within is %v", at, len(all), r.inRecord())
			}
		}
	})
}
