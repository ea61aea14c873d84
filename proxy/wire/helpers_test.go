package wire

import (
	"bytes"
	"crypto/tls"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout is longer than any operation in these tests takes on a slow host.
const testTimeout = 20 * time.Second

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// socketPair returns the two ends of a loopback connection; a is the dialled end.
func socketPair(t testing.TB) (a, b *net.TCPConn) {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	return connect(t, l)
}

func connect(t testing.TB, l net.Listener) (a, b *net.TCPConn) {
	a = must(net.Dial("tcp", l.Addr().String())).(*net.TCPConn)
	b = must(l.Accept()).(*net.TCPConn)
	t.Cleanup(func() {
		a.SetLinger(0) // close with RST: thousands of sockets in TIME_WAIT would slow down port allocation
		a.Close()
		b.Close()
	})
	return a, b
}

// plainConn returns a dialled Conn with a read deadline of testTimeout, and its peer.
func plainConn(t testing.TB) (*Conn, *net.TCPConn) {
	t.Helper()
	a, b := socketPair(t)
	c := must(Over(a))
	c.Arm(time.Now(), 0, testTimeout)
	return c, b
}

// acceptedConn returns an accepted Conn with a read deadline of testTimeout, and its peer.
func acceptedConn(t testing.TB) (*Conn, *net.TCPConn) {
	t.Helper()
	queue := hurriedAcceptor()
	defer queue.Close()
	return connectTo(t, queue)
}

// hurriedAcceptor returns an Acceptor that does not wait for data. That is slow on a host with many connections.
func hurriedAcceptor() *Acceptor {
	queue := must(NewAcceptor(must(net.Listen("tcp", "127.0.0.1:0"))))
	queue.Hurry()
	return queue
}

// connectTo is like acceptedConn, with an existing Acceptor.
func connectTo(t testing.TB, queue *Acceptor) (*Conn, *net.TCPConn) {
	a := must(net.Dial("tcp", queue.Addr().String())).(*net.TCPConn)
	b := must(queue.AcceptTCP())
	t.Cleanup(func() {
		a.SetLinger(0)
		a.Close()
		b.Close()
	})
	c := must(Over(b))
	c.Arm(time.Now(), 0, testTimeout)
	return c, a
}

// peer is the TLS peer of a Conn. While it is corked, its output is buffered, so that a test can
// control how the records are split into segments.
type peer struct {
	*tls.Conn
	cork *cork
}

type cork struct {
	*net.TCPConn
	mu   sync.Mutex
	on   bool
	held bytes.Buffer
}

func (c *cork) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.on {
		return c.held.Write(b)
	}
	return c.TCPConn.Write(b)
}

// hold calls the send function and returns the raw bytes that it wrote, without transmitting them.
func (p *peer) hold(send func()) []byte {
	set := func(on bool) {
		p.cork.mu.Lock()
		defer p.cork.mu.Unlock()
		p.cork.on = on
	}
	set(true)
	send()
	set(false)
	return bytes.Clone(p.cork.held.Next(p.cork.held.Len()))
}

var certificate = sync.OnceValue(func() tls.Certificate { return testcert.New("worker").TLS })

// tlsConn is like plainConn, but also completes a TLS handshake.
func tlsConn(t testing.TB, version uint16) (*Conn, *peer) {
	t.Helper()
	c, b := plainConn(t)
	k := &cork{TCPConn: b}
	p := &peer{Conn: tls.Server(k, &tls.Config{
		Certificates: []tls.Certificate{certificate()}, MinVersion: version, MaxVersion: version,
	}), cork: k}
	done := make(chan error, 1)
	go func() { done <- p.Handshake() }()
	client := tls.Client(c.NetConn(), &tls.Config{InsecureSkipVerify: true})
	c.Secure(client)
	if err := client.Handshake(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return c, p
}

// stream is a peer with or without TLS.
type stream interface {
	net.Conn
	CloseWrite() error
}

// forEachTransport runs a test on dialled, accepted and TLS connections.
func forEachTransport(t *testing.T, f func(t *testing.T, c *Conn, p stream, tcp *net.TCPConn)) {
	t.Run("plain", func(t *testing.T) {
		c, p := plainConn(t)
		f(t, c, p, p)
	})
	t.Run("accepted", func(t *testing.T) {
		c, p := acceptedConn(t)
		f(t, c, p, p)
	})
	for name, version := range map[string]uint16{"TLS 1.2": tls.VersionTLS12, "TLS 1.3": tls.VersionTLS13} {
		t.Run(name, func(t *testing.T) {
			c, p := tlsConn(t, version)
			f(t, c, p, p.cork.TCPConn)
		})
	}
}

// echo sends everything that the peer receives back to the sender until EOF, without allocating.
func echo(t testing.TB, p net.Conn) {
	var wg sync.WaitGroup
	wg.Go(func() {
		b := make([]byte, 32<<10)
		for {
			n, err := p.Read(b)
			if err != nil {
				return
			}
			if _, err = p.Write(b[:n]); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() { p.Close(); wg.Wait() })
}

// peerWrite writes b on the peer's end.
func peerWrite(t testing.TB, p net.Conn, b string) {
	t.Helper()
	if _, err := p.Write([]byte(b)); err != nil {
		t.Fatal(err)
	}
}

// peerExpect reads len(want) bytes on the peer's end and checks that they equal want.
func peerExpect(t testing.TB, p net.Conn, want string) {
	t.Helper()
	p.SetReadDeadline(time.Now().Add(testTimeout))
	b := make([]byte, len(want))
	for n := 0; n < len(b); {
		k, err := p.Read(b[n:])
		if n += k; err != nil && n < len(b) {
			t.Fatalf("heard %q, then %v, want %q", b[:n], err, want)
		}
	}
	if string(b) != want {
		t.Fatalf("heard %q, want %q", b, want)
	}
}

// expectRead checks that a single read returns want.
func expectRead(t testing.TB, c *Conn, want string) {
	t.Helper()
	b := make([]byte, 64)
	n, err := c.Read(b)
	if err != nil || string(b[:n]) != want {
		t.Fatalf("read %q, %v, want %q", b[:n], err, want)
	}
}

// smallWrites limits the size of the socket's send buffer.
func smallWrites(c *Conn, bytes int) {
	c.raw.Control(func(fd uintptr) {
		syscall.SetsockoptInt(testenv.Socket(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF, bytes)
	})
}
