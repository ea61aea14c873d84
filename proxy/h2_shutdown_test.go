package proxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// A gatedConn blocks reads until open is closed.
type gatedConn struct {
	net.Conn
	open chan bool
}

func (g gatedConn) Read(b []byte) (int, error) {
	<-g.open
	return g.Conn.Read(b)
}

// A graceful shutdown waits until an HTTP/2 client has read its last response. Frames that the
// client sends meanwhile do not cause a reset.
func TestHTTP2DrainSlowReader(t *testing.T) {
	t.Parallel()
	r := startProxyWithLinger(t, patience, func(c *Config) { c.Listeners[0].Protocols = []string{"h2"} })
	body := bytes.Repeat([]byte("0123456789abcdef"), 50_000) // fits the kernel's socket buffers
	r.register("w1", startWorker(t, respondWith(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body))))
	conn, err := net.Dial("tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	conn.SetDeadline(time.Now().Add(patience))
	g := gatedConn{conn, make(chan bool)}
	p := h2test.Start(t, g, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	p.WriteMu.Lock()
	p.WriteWindowUpdate(0, 1<<30)
	p.WriteMu.Unlock()
	p.Request(1, true, "GET", "/")
	testenv.Eventually(t, "the answer is sent", func() bool { return r.Stats().Requests == 1 && r.Stats().InFlight == 0 })
	stopped := make(chan bool)
	go func() {
		defer close(stopped)
		if err := r.Drain(context.Background()); err != nil {
			t.Error(err)
		}
		r.stop()
	}()
	select {
	case <-stopped:
		t.Error("it does not wait")
	case <-time.After(300 * time.Millisecond):
	}
	close(g.open)
	if a := p.WaitResponse(1); a.Body != string(body) || !a.Complete {
		t.Errorf("%d bytes of %d came, whole %v", len(a.Body), len(body), a.Complete)
	}
	p.WaitClosed()
	p.Close()
	waitForSignal(t, stopped, "the end")
}

// A client that never acknowledges a PING does not delay the handover to the next process.
func TestHTTP2DrainWithoutPingAck(t *testing.T) {
	t.Parallel()
	r := runH2(t, func(c *Config) { keepSocket(t, c) })
	r.register("w1", startWorker(t, respondWithName("w1")))
	p := dialH2(t, r.addr, nil)
	p.Mu.Lock()
	p.IgnorePings = true
	p.Mu.Unlock()
	p.Request(1, true, "GET", "/")
	p.WaitResponse(1)
	drained := make(chan bool)
	go func() {
		defer close(drained)
		ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
		defer cancel()
		if err := r.Drain(ctx); err != nil {
			t.Error(err)
		}
	}()
	waitForSignal(t, drained, "the end")
	if away, err := p.WaitClosed(); away == nil || away.LastStreamID != 1 || away.ErrCode != http2.ErrCodeNo || err != io.EOF {
		t.Errorf("%v %v", away, err)
	}
}

// The data of an incomplete DATA frame is forwarded, however slowly the frame arrives.
func TestHTTP2SlowFrame(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runH2(t, nil)
	w := startWorker(t, nil)
	first := make(chan bool, 1)
	w.early = true
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		if _, err := q.r.ReadByte(); err == nil {
			first <- true
		}
		return respondWithName("w1")(c, q)
	}
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	p.Request(1, false, "POST", "/")
	p.Write([]byte{0, 0x40, 0, 0, 0, 0, 0, 0, 1}) // the header of a 16 KB DATA frame
	for began := time.Now(); len(first) == 0; time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > patience {
			t.Fatal("the worker gets nothing")
		}
		if _, err := p.Write([]byte{'x'}); err != nil {
			t.Fatal(err)
		}
	}
}

// The preface and every header block must be completed within traffic.timeouts.header, even while
// other requests are open.
func TestHTTP2SlowHeadersTimeOut(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runH2(t, func(c *Config) {
		c.Timeouts.Header = 200 * time.Millisecond
		c.Listeners[0].Protocols = []string{"h2"}
	})
	r.register("w1", startWorker(t, func(_ net.Conn, q *receivedRequest) bool {
		q.r.ReadByte() // never respond
		return false
	}))
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	p.WriteMu.Lock()
	p.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, EndStream: true, BlockFragment: p.Encode(":method: GET")})
	p.WriteMu.Unlock()
	if away, err := p.WaitClosed(); away == nil || err != io.EOF {
		t.Errorf("a head without end: %v %v", away, err)
	}
	c := dial(t, r.addr)
	c.send(http2.ClientPreface)
	if _, err := io.Copy(io.Discard, c.r); err != nil {
		t.Errorf("no settings: %v", err)
	}
}
