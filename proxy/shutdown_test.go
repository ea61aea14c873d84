package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// A busyRig is a Proxy with every kind of work in flight: an HTTP/2 stream, a tunnel, an upload and
// a streaming response.
type busyRig struct {
	*rig
	h2     *h2test.Client
	tunnel *rawClient
	upload *rawClient
	events *rawClient
	more   chan bool // lets the worker complete the HTTP/2 and streaming responses
}

const uploadSize = 4 << 20

func startBusy(t *testing.T) *busyRig {
	more := make(chan bool)
	r, secure, _ := runTLS(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"websocket"} })
	w := startWorker(t, nil)
	w.early = true
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		switch q.target() {
		case "/ws":
			io.WriteString(c, switched)
			io.Copy(c, q.r)
			c.(*net.TCPConn).CloseWrite()
		case "/upload":
			if q.readBody() {
				fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n%7d", len(q.body))
			}
		default:
			io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
			if _, open := <-more; !open {
				io.WriteString(c, "5\r\n done\r\n0\r\n\r\n")
			}
		}
		return false
	}
	r.register("w1", w)
	b := &busyRig{rig: r, more: more}
	b.h2 = dialH2(t, secure, &tls.Config{InsecureSkipVerify: true})
	b.h2.Request(1, true, "GET", "/events")
	b.h2.Wait("half an answer", func() bool { return b.h2.Stream(1).Body == "half" })
	b.tunnel = openTunnel(t, r, "")
	b.upload = dial(t, r.addr)
	b.upload.send(fmt.Sprintf("POST /upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", uploadSize))
	b.upload.send(strings.Repeat("x", uploadSize/2))
	b.events = dial(t, r.addr)
	b.events.send("GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := b.events.r.Peek(1); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "all are in flight", func() bool { return r.Stats().InFlight == 4 })
	return b
}

// A graceful shutdown waits for every kind of work in flight, and accepts no new connections.
func TestStopWaitsForAll(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	b := startBusy(t)
	ended := make(chan error, 1)
	go func() { ended <- b.Drain(t.Context()) }()
	b.h2.Wait("GOAWAY", func() bool { return b.h2.GoAway != nil })
	for _, l := range b.clients.listeners {
		if c, err := net.Dial("tcp", l.label); err == nil {
			c.Close()
			t.Errorf("%s still listens", l.label)
		}
	}
	if got, err := io.ReadAll(b.tunnel.r); err != nil || string(got) != string(goingAwayFrame) {
		t.Errorf("the WebSocket received %q (%v), want a Close frame", got, err)
	}
	b.upload.send(strings.Repeat("x", uploadSize/2))
	a := b.upload.read("POST")
	a.want(t, 200, fmt.Sprint(uploadSize))
	if !a.Close {
		t.Error("upload: it does not say that this was the last")
	}
	select {
	case err := <-ended:
		t.Fatalf("Drain returned %v with responses in progress", err)
	default:
	}
	close(b.more)
	b.events.read("GET").want(t, 200, "half done")
	if a := b.h2.WaitResponse(1); a.Body != "half done" || !a.Complete {
		t.Errorf("stream: %+v", a)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if s := b.Stats(); s.InFlight != 0 {
		t.Errorf("%+v", s)
	}
}

// An HTTP/2 client reads a response more slowly than the replica wrote it, and keeps sending
// frames. A shutdown in the meantime must not truncate the response.
func TestStopWaitsForSlowReader(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r, secure, _ := runTLS(t, nil)
	r.clients.linger = patience
	body := strings.Repeat("x", 500_000)
	w := startWorker(t, nil)
	w.handler = func(c net.Conn, _ *receivedRequest) bool {
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		return err == nil
	}
	r.register("w1", w)
	p, slow := slowH2(t, secure)
	p.Request(1, true, "GET", "/")
	testenv.Eventually(t, "the answer is written", func() bool { s := r.Stats(); return s.Requests == 1 && s.InFlight == 0 })

	ended := make(chan error, 1)
	go func() { ended <- r.Drain(t.Context()) }()
	for range 30 {
		time.Sleep(10 * time.Millisecond)
		p.WritePing(false, [8]byte{})
	}
	close(slow.resume)
	if a := p.WaitResponse(1); !a.Complete || a.Body != body {
		t.Errorf("%d bytes of %d, whole: %t", len(a.Body), len(body), a.Complete)
	}
	p.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// An HTTP/2 client that stops reading is disconnected after the write timeout.
func TestStuckReaderIsClosed(t *testing.T) {
	r, secure, _ := runTLS(t, func(c *Config) { c.Timeouts.Write = 200 * time.Millisecond })
	w := startWorker(t, nil)
	w.handler = func(c net.Conn, _ *receivedRequest) bool {
		const size = 20 << 20 // more than all buffers can hold
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", size)
		c.Write(make([]byte, size))
		return false
	}
	r.register("w1", w)
	p, slow := slowH2(t, secure)
	defer close(slow.resume)
	p.Request(1, true, "GET", "/")
	testenv.Eventually(t, "the request runs", func() bool { return r.Stats().InFlight == 1 })
	testenv.Eventually(t, "the connection is closed", func() bool { return r.Stats().ClientConnections == 0 })
}

// slowH2 opens an HTTP/2 connection with a small receive buffer. The client reads nothing until the
// resume channel of the returned pausedReader is closed.
func slowH2(t *testing.T, addr string) (*h2test.Client, *pausedReader) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(patience))
	c.(*net.TCPConn).SetReadBuffer(16 << 10) // keeps most of a response on the replica's side
	slow := &pausedReader{Conn: c, resume: make(chan struct{})}
	over := tls.Client(slow, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if err := over.Handshake(); err != nil {
		t.Fatal(err)
	}
	slow.waits.Store(true)
	const window = 100 << 20
	p := h2test.Start(t, over, http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	if err := p.WriteWindowUpdate(0, window); err != nil {
		t.Fatal(err)
	}
	return p, slow
}

// A pausedReader is a connection whose reads can be paused. Once the waits flag is set, Read blocks
// until the resume channel is closed.
type pausedReader struct {
	net.Conn
	waits  atomic.Bool
	resume chan struct{}
}

func (r *pausedReader) Read(b []byte) (int, error) {
	if r.waits.Load() {
		<-r.resume
	}
	return r.Conn.Read(b)
}

// A response that outlasts the shutdown deadline is aborted, and the client can tell that it is
// incomplete.
func TestShutdownDeadlineAbortsResponses(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	b := startBusy(t)
	defer close(b.more)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := b.Drain(ctx); err == nil || !strings.Contains(err.Error(), "4 requests in flight") {
		t.Errorf("Drain: %v", err)
	}
	testenv.Eventually(t, "nothing is left", func() bool { s := b.Stats(); return s.InFlight == 0 && s.ClientConnections == 0 })
	b.h2.WaitClosed()
	if b.h2.Stream(1).Complete {
		t.Error("stream: half an answer looks whole")
	}
	if resp, err := http.ReadResponse(b.events.r, nil); err == nil {
		if text, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("events: %q looks whole", text)
		}
	}
	for name, c := range map[string]*rawClient{"tunnel": b.tunnel, "upload": b.upload} {
		if _, err := io.ReadAll(c.r); isTimeout(err) {
			t.Errorf("%s: still open", name)
		}
	}
	b.stop()
}

// While certificates rotate under load, every handshake sees a recent certificate, open connections
// continue, and TLS sessions are still resumed.
func TestCertificatesChangeUnderLoad(t *testing.T) {
	const changes = 30
	var current atomic.Pointer[tls.Certificate]
	var newest atomic.Int64 // the number of the latest certificate; set just before it is installed
	renew := func(n int64) {
		cert := testcert.New(fmt.Sprintf("n%d.example", n)).TLS
		newest.Store(n)
		current.Store(&cert)
	}
	renew(0)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := startProxy(t, func(c *Config) {
		c.Listeners = append(c.Listeners, Listener{Listener: l, TLS: &tls.Config{
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil },
		}})
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	get := func(c net.Conn, in *bufio.Reader) error {
		if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
			return err
		}
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return err
		}
		if b, err := io.ReadAll(resp.Body); err != nil || string(b) != "w1" {
			return errors.Join(err, errors.New(resp.Status))
		}
		return nil
	}
	var fresh, resumed atomic.Int64
	var ended atomic.Bool
	connect := func(conf *tls.Config) error {
		least := newest.Load() - 1 // accept the previous certificate too, because the newest may not be installed yet
		c, err := tls.Dial("tcp", l.Addr().String(), conf)
		if err != nil {
			return err
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(patience))
		in := bufio.NewReader(c)
		for range 3 {
			if err := get(c, in); err != nil {
				return err
			}
		}
		state := c.ConnectionState()
		if state.DidResume {
			resumed.Add(1)
			return nil
		}
		fresh.Add(1)
		var n int64
		if _, err := fmt.Sscanf(state.PeerCertificates[0].Subject.CommonName, "n%d.example", &n); err != nil || n < least || n > newest.Load() {
			return fmt.Errorf("certificate %s while %d was there", state.PeerCertificates[0].Subject.CommonName, newest.Load())
		}
		return nil
	}
	var clients sync.WaitGroup
	for i := range 4 {
		conf := &tls.Config{InsecureSkipVerify: true, ServerName: "localhost"}
		if i%2 == 0 {
			conf.ClientSessionCache = tls.NewLRUClientSessionCache(4)
		}
		clients.Go(func() {
			for !ended.Load() {
				if err := connect(conf); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
			}
		})
	}
	kept, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer kept.Close()
	kept.SetDeadline(time.Now().Add(patience))
	in := bufio.NewReader(kept)
	for n := range int64(changes) {
		renew(n + 1)
		before := fresh.Load()
		testenv.Eventually(t, "handshakes go on", func() bool { return fresh.Load() > before || t.Failed() })
		if err := get(kept, in); err != nil {
			t.Fatalf("an open connection: %v", err)
		}
	}
	ended.Store(true)
	clients.Wait()
	if resumed.Load() == 0 {
		t.Error("no session was resumed")
	}
	t.Logf("%d handshakes, %d resumed", fresh.Load(), resumed.Load())
}
