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

	"github.com/quorate/quorate/internal/testutil/h2test"
	"github.com/quorate/quorate/internal/testutil/testcert"
	"golang.org/x/net/http2"
)

// busy is a Proxy in the midst of everything: an HTTP/2 stream, a tunnel, an upload,
// and an answer that goes on.
type busy struct {
	*rig
	h2     *h2test.Client
	tunnel *rawClient
	upload *rawClient
	events *rawClient
	more   chan bool // the worker ends stream and events
}

const uploadSize = 4 << 20

func startBusy(t *testing.T) *busy {
	more := make(chan bool)
	r, secure, _ := runTLS(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"websocket"} })
	w := startWorker(t, nil)
	w.early = true
	w.answer = func(c net.Conn, q *received) bool {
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
	b := &busy{rig: r, more: more}
	b.h2 = dialH2(t, secure, &tls.Config{InsecureSkipVerify: true})
	b.h2.Request(1, true, "GET", "/events")
	b.h2.Wait("half an answer", func() bool { return b.h2.Stream(1).Body == "half" })
	b.tunnel = upgrade(t, r, "")
	b.upload = dial(t, r.addr)
	b.upload.send(fmt.Sprintf("POST /upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", uploadSize))
	b.upload.send(strings.Repeat("x", uploadSize/2))
	b.events = dial(t, r.addr)
	b.events.send("GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := b.events.r.Peek(1); err != nil {
		t.Fatal(err)
	}
	eventually(t, "all are in flight", func() bool { return r.Stats().InFlight == 4 })
	return b
}

// A stop waits for what is under way, in every form, and takes nothing new.
func TestStopWaitsForAll(t *testing.T) {
	t.Parallel()
	b := startBusy(t)
	ended := make(chan error, 1)
	go func() { ended <- b.Drain(t.Context()) }()
	b.h2.Wait("GOAWAY", func() bool { return b.h2.GoAway != nil })
	for _, l := range b.listeners {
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

// A client of HTTP/2 reads an answer slower than the replica has written it, and goes on to send frames.
// A stop in between does not cost it the rest.
func TestStopWaitsForSlowReader(t *testing.T) {
	t.Parallel()
	r, secure, _ := runTLS(t, nil)
	r.linger = patience
	body := strings.Repeat("x", 500_000)
	w := startWorker(t, nil)
	w.answer = func(c net.Conn, _ *received) bool {
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		return err == nil
	}
	r.register("w1", w)
	p, slow := slowH2(t, secure)
	p.Request(1, true, "GET", "/")
	eventually(t, "the answer is written", func() bool { s := r.Stats(); return s.Requests == 1 && s.InFlight == 0 })

	ended := make(chan error, 1)
	go func() { ended <- r.Drain(t.Context()) }()
	for range 30 {
		time.Sleep(10 * time.Millisecond)
		p.WritePing(false, [8]byte{})
	}
	close(slow.goOn)
	if a := p.WaitResponse(1); !a.Complete || a.Body != body {
		t.Errorf("%d bytes of %d, whole: %t", len(a.Body), len(body), a.Complete)
	}
	p.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A client of HTTP/2 that takes nothing for too long loses its connection, although it does not close it.
func TestStuckReaderIsClosed(t *testing.T) {
	r, secure, _ := runTLS(t, func(c *Config) { c.Timeouts.Write = 200 * time.Millisecond })
	w := startWorker(t, nil)
	w.answer = func(c net.Conn, _ *received) bool {
		const size = 20 << 20 // more than the buffers on the way take
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", size)
		c.Write(make([]byte, size))
		return false
	}
	r.register("w1", w)
	p, slow := slowH2(t, secure)
	defer close(slow.goOn)
	p.Request(1, true, "GET", "/")
	eventually(t, "the request runs", func() bool { return r.Stats().InFlight == 1 })
	eventually(t, "the connection is closed", func() bool { return r.Stats().ClientConnections == 0 })
}

// slowH2 begins a connection of HTTP/2 whose client has a small buffer, and reads nothing until goOn is
// closed.
func slowH2(t *testing.T, addr string) (*h2test.Client, *lateReader) {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	c.SetDeadline(time.Now().Add(patience))
	c.(*net.TCPConn).SetReadBuffer(16 << 10) // so that most of an answer is still on the replica's side
	slow := &lateReader{Conn: c, goOn: make(chan struct{})}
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

// lateReader reads nothing from when it waits until goOn is closed.
type lateReader struct {
	net.Conn
	waits atomic.Bool
	goOn  chan struct{}
}

func (r *lateReader) Read(b []byte) (int, error) {
	if r.waits.Load() {
		<-r.goOn
	}
	return r.Conn.Read(b)
}

// An answer that takes longer than the stop is cut off, and the client can see that it is not
// complete.
func TestStopCutsOff(t *testing.T) {
	t.Parallel()
	b := startBusy(t)
	defer close(b.more)
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := b.Drain(ctx); err == nil || !strings.Contains(err.Error(), "4 requests in flight") {
		t.Errorf("Drain: %v", err)
	}
	eventually(t, "nothing is left", func() bool { s := b.Stats(); return s.InFlight == 0 && s.ClientConnections == 0 })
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

// Certificates change under load: every handshake sees one of those that were there,
// open connections go on, and sessions are resumed with the new one.
func TestCertificatesChangeUnderLoad(t *testing.T) {
	const changes = 30
	var current atomic.Pointer[tls.Certificate]
	var newest atomic.Int64 // number of the certificate that is there, or will be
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
	r := run(t, func(c *Config) {
		c.Listeners = append(c.Listeners, Listener{Listener: l, TLS: &tls.Config{
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil },
		}})
	})
	r.register("w1", startWorker(t, named("w1")))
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
		least := newest.Load() - 1 // it may be about to be stored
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
		eventually(t, "handshakes go on", func() bool { return fresh.Load() > before || t.Failed() })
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
