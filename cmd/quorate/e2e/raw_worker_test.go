package e2e

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/testcert"
	"github.com/quorate/quorate/mcmp/client"
)

// StartStandalone starts a standalone replica with the access log, metrics and an additional TLS
// listener. It returns that listener's address and a client configuration that trusts its
// certificate.
func single(t testing.TB, set ...string) (c *cluster, secure string, authority *tls.Config) {
	t.Helper()
	cert := testcert.New("localhost")
	certFile, keyFile, err := cert.Write(t.TempDir(), "cert")
	if err != nil {
		t.Fatal(err)
	}
	secure = reserve(t)
	c = prepare(t, clusterConfig{Replicas: 1, Set: append([]string{
		"traffic.listeners[1].address=" + secure,
		"traffic.listeners[1].tls.cert_file=" + certFile,
		"traffic.listeners[1].tls.key_file=" + keyFile,
	}, set...)})
	c.startAll()
	return c, secure, &tls.Config{RootCAs: cert.Pool(), ServerName: "localhost", NextProtos: []string{"http/1.1"}}
}

// RawWorker is a minimal HTTP server that writes directly to its sockets, so that measurements
// reflect the replica's work. The last two path segments select the response, which is "ok" by
// default:
//
//	/app/bytes/1024     that many bytes, with a Content-Length
//	/app/chunks/1024    that many bytes, in chunks of 1000
//	/app/hold/30s       nothing for that long
//	/app/half/30s       the headers and half of the body, then nothing for that long
//	/app/events/500ms   server-sent events at that interval, each with its Clock value
type rawWorker struct {
	address string
	mcmp    *client.Client
	body    []byte         // the data from which response bodies are built
	began   time.Time      // the zero point of Clock
	taken   atomic.Int64   // request body bytes
	held    atomic.Int64   // requests currently being held
	ended   chan time.Time // receives the time at which a held request's connection was closed

	listener net.Listener
	stop     context.CancelFunc
	group    sync.WaitGroup
	mu       sync.Mutex
	conns    map[net.Conn]bool
}

// StartRawWorker starts a RawWorker and waits until the replicas route to it.
func (c *cluster) raw(name string, contexts ...string) *rawWorker {
	c.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	o := &rawWorker{
		address:  l.Addr().String(),
		body:     bytes.Repeat([]byte("0123456789abcde\n"), 64<<10/16),
		began:    time.Now(),
		ended:    make(chan time.Time, 1000),
		listener: l,
		conns:    map[net.Conn]bool{},
	}
	mc := client.Config{
		Node:         client.Node{Route: name, Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, Type: "http"},
		StatusPeriod: 5 * time.Second,
		Log:          slog.New(slog.DiscardHandler),
	}
	for _, r := range c.Replicas {
		mc.Proxies = append(mc.Proxies, client.Proxy{Address: r.MCMP})
	}
	host := client.Host{Name: "localhost"}
	for _, p := range contexts {
		host.Contexts = append(host.Contexts, client.Context{Path: p})
	}
	mc.Hosts = []client.Host{host}
	if o.mcmp, err = client.New(mc); err != nil {
		c.t.Fatal(err)
	}
	var ctx context.Context
	ctx, o.stop = context.WithCancel(context.Background())
	o.group.Go(o.accept)
	o.group.Go(func() { o.mcmp.Run(ctx) })
	c.t.Cleanup(o.end)
	c.waitUp(name)
	return o
}

func (o *rawWorker) end() {
	o.stop()
	o.listener.Close()
	o.mu.Lock()
	for conn := range o.conns {
		conn.Close()
	}
	o.conns = nil
	o.mu.Unlock()
	o.group.Wait()
	o.mcmp.Close()
}

func (o *rawWorker) accept() {
	for {
		conn, err := o.listener.Accept()
		if err != nil {
			return
		}
		o.mu.Lock()
		if o.conns == nil {
			conn.Close()
		} else {
			o.conns[conn] = true
			o.group.Go(func() { o.serve(conn) })
		}
		o.mu.Unlock()
	}
}

// rawRequest is a request to a RawWorker.
type call struct {
	conn     net.Conn
	in       *bufio.Reader
	method   string
	what     string // bytes, chunks, hold, half or events
	argument string
	length   int64 // body length, or -1 if chunked
}

func (o *rawWorker) serve(conn net.Conn) {
	defer func() {
		conn.Close()
		o.mu.Lock()
		delete(o.conns, conn)
		o.mu.Unlock()
	}()
	k := &call{conn: conn, in: bufio.NewReaderSize(conn, 64<<10)}
	for k.read() == nil && o.consume(k) == nil && o.answer(k) == nil {
	}
}

// readHeader reads the request line and headers without validating them, which other tests do.
func (k *call) read() error {
	line, err := k.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	words := strings.Fields(string(line))
	if len(words) != 3 {
		return fmt.Errorf("request line %q", line)
	}
	k.method, k.length = words[0], 0
	path, _, _ := strings.Cut(words[1], "?")
	segments := strings.Split(path, "/")
	k.what, k.argument = "", ""
	if n := len(segments); n >= 2 {
		k.what, k.argument = segments[n-2], segments[n-1]
	}
	for {
		line, err := k.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		name, value, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(": "))
		switch {
		case len(name) == 0:
			return nil
		case bytes.EqualFold(name, []byte("Content-Length")):
			if k.length, err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return err
			}
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			k.length = -1
		}
	}
}

var sinks = sync.Pool{New: func() any { return new([256 << 10]byte) }}

// discardBody reads and discards the request body.
func (o *rawWorker) consume(k *call) error {
	if k.length < 0 {
		for {
			line, err := k.in.ReadSlice('\n')
			if err != nil {
				return err
			}
			n, err := strconv.ParseInt(strings.TrimSpace(string(line)), 16, 64)
			if err != nil {
				return err
			}
			if err := o.drop(k, n); err != nil {
				return err
			}
			if _, err := k.in.Discard(len("\r\n")); err != nil || n == 0 {
				return err
			}
		}
	}
	return o.drop(k, k.length)
}

func (o *rawWorker) drop(k *call, n int64) error {
	if there := min(n, int64(k.in.Buffered())); there > 0 {
		k.in.Discard(int(there))
		o.taken.Add(there)
		n -= there
	}
	if n == 0 {
		return nil
	}
	sink := sinks.Get().(*[256 << 10]byte)
	defer sinks.Put(sink)
	for n > 0 {
		got, err := k.in.Read(sink[:min(n, int64(len(sink)))])
		o.taken.Add(int64(got))
		if n -= int64(got); err != nil {
			return err
		}
	}
	return nil
}

func (o *rawWorker) answer(k *call) error {
	switch k.what {
	case "bytes":
		return o.bytes(k)
	case "chunks":
		return o.chunks(k)
	case "hold", "half":
		return o.hold(k)
	case "events":
		return o.events(k)
	}
	_, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n")
	return err
}

func (o *rawWorker) bytes(k *call) error {
	n, err := strconv.Atoi(k.argument)
	if err != nil {
		return err
	}
	out := net.Buffers{fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n", n)}
	for n > 0 {
		piece := min(n, len(o.body))
		out = append(out, o.body[:piece])
		n -= piece
	}
	_, err = out.WriteTo(k.conn)
	return err
}

func (o *rawWorker) chunks(k *call) error {
	n, err := strconv.Atoi(k.argument)
	if err != nil {
		return err
	}
	out := []byte("HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
	for n > 0 {
		piece := min(n, 1000)
		out = fmt.Appendf(out, "%x\r\n%s\r\n", piece, o.body[:piece])
		n -= piece
	}
	_, err = k.conn.Write(append(out, "0\r\n\r\n"...))
	return err
}

// hold withholds the response, or its second half, until the requested time has passed or the
// connection is closed.
func (o *rawWorker) hold(k *call) error {
	wait, err := time.ParseDuration(k.argument)
	if err != nil {
		return err
	}
	if k.what == "half" {
		if _, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nok\n"); err != nil {
			return err
		}
	}
	o.held.Add(1)
	defer o.held.Add(-1)
	k.conn.SetReadDeadline(time.Now().Add(wait))
	if _, err := k.in.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
		o.ended <- time.Now()
		return io.EOF
	}
	k.conn.SetReadDeadline(time.Time{})
	out := "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n"
	if k.what == "half" {
		out = "ok\n"
	}
	_, err = io.WriteString(k.conn, out)
	return err
}

// Clock returns the nanoseconds since the worker started. Clients can use it too, because they run
// in the same process.
func (o *rawWorker) clock() int64 { return int64(time.Since(o.began)) }

// writeEvents sends events, one per write, until the connection is closed. A random initial delay
// staggers the streams.
func (o *rawWorker) events(k *call) error {
	interval, err := time.ParseDuration(k.argument)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"); err != nil {
		return err
	}
	time.Sleep(rand.N(interval))
	var event, out []byte
	for {
		event = fmt.Appendf(event[:0], "data: %d\n\n", o.clock())
		out = fmt.Appendf(out[:0], "%x\r\n%s\r\n", len(event), event)
		if _, err := k.conn.Write(out); err != nil {
			return err
		}
		time.Sleep(interval)
	}
}

// RawClient is a client connection that sends preformatted requests.
type party struct {
	conn net.Conn
	in   *bufio.Reader
}

// Dial connects to addr, using TLS if secure is not nil. The connection is closed when the test
// ends.
func dial(t testing.TB, addr string, secure *tls.Config) *party {
	t.Helper()
	p, err := tryDial(addr, secure)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.conn.Close() })
	return p
}

func tryDial(addr string, secure *tls.Config) (*party, error) {
	conn, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		return nil, err
	}
	if secure != nil {
		conn.SetDeadline(time.Now().Add(patience))
		over := tls.Client(conn, secure)
		if err := over.Handshake(); err != nil {
			conn.Close()
			return nil, err
		}
		conn.SetDeadline(time.Time{})
		conn = over
	}
	return &party{conn: conn, in: bufio.NewReaderSize(conn, 4<<10)}, nil
}

// Do sends a request, reads the whole response and returns the length of its body.
func (p *party) ask(request []byte) (int64, error) {
	if _, err := p.conn.Write(request); err != nil {
		return 0, err
	}
	return p.hear()
}

func (p *party) hear() (int64, error) {
	resp, err := http.ReadResponse(p.in, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	n, err := io.Copy(io.Discard, resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return n, err
}

// RawClients is a set of keep-alive connections.
type sockets []*party

func gather(t testing.TB, k int, addr string, secure *tls.Config) sockets {
	t.Helper()
	var all sockets
	for range k {
		all = append(all, dial(t, addr, secure))
	}
	return all
}

// Do sends the request n times, using all connections concurrently, and checks that each response
// body has want bytes. It returns the elapsed time.
func (all sockets) ask(t testing.TB, n int, request []byte, want int64) (took time.Duration) {
	t.Helper()
	began := time.Now()
	var left atomic.Int64
	left.Store(int64(n))
	var group sync.WaitGroup
	for _, p := range all {
		group.Go(func() {
			for left.Add(-1) >= 0 {
				if got, err := p.ask(request); err != nil || got != want {
					t.Errorf("%.40q: %d bytes of %d, %v", request, got, want, err)
					return
				}
			}
		})
	}
	group.Wait()
	return time.Since(began)
}

// Close closes the connections.
func (all sockets) leave() {
	for _, p := range all {
		if p != nil {
			p.conn.Close()
		}
	}
}

// Request formats a request with typical browser headers.
func request(method, path string, body []byte, fields ...string) []byte {
	b := fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0\r\nAccept: */*\r\nCookie: JSESSIONID=6F1A0C5E2B.w1\r\n", method, path)
	for _, f := range fields {
		b = append(append(b, f...), "\r\n"...)
	}
	return append(append(b, "\r\n"...), body...)
}
