package proxy

import (
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// echoAJP reads the whole request body and sends it back.
func echoAJP(c *ajpConn, q *ajptest.Request) bool {
	body, ok := c.readBody(q)
	if !ok {
		return false
	}
	if !c.writePackets(ajptest.Head(200, "X-Length", q.Header("Content-Length"), "X-Coding", q.Header("Transfer-Encoding"))) {
		return false
	}
	for len(body) > 0 {
		n := min(len(body), 8184)
		if !c.writePackets(ajptest.Body(body[:n])) {
			return false
		}
		body = body[n:]
	}
	return c.writePackets(ajptest.End)
}

// Bodies reach the worker intact with every framing, and later requests on the connection still
// work.
func TestAJPBodies(t *testing.T) {
	for _, size := range []int{0, 8 << 10, 64 << 10} {
		r := startProxy(t, func(c *Config) { c.Upstream.AJP = AJP{MaxPacketBytes: size, CPingAfterIdle: time.Minute} })
		w := startAJP(t, echoAJP)
		w.strict = true
		r.register("w1", w.worker, isAJP)
		c := dial(t, r.addr)
		long := strings.Repeat("0123456789abcdef", 64<<10)
		for _, b := range []struct {
			name, head, body, want, length, coding string
		}{
			{"short", "Content-Length: 5\r\n", "hello", "hello", "5", ""},
			{"empty", "Content-Length: 0\r\n", "", "", "0", ""},
			{"none", "", "", "", "", ""},
			{"chunks that are there", "Transfer-Encoding: chunked\r\n", "2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\nX-Trailer: 1\r\n\r\n", "hello", "5", ""},
			{"no bytes in chunks", "Transfer-Encoding: chunked\r\n", "0\r\n\r\n", "", "0", ""},
			{"1 MiB", "Content-Length: 1048576\r\n", long, long, "1048576", ""},
			{"1 MiB in chunks", "Transfer-Encoding: chunked\r\n", "80000\r\n" + long[:512<<10] + "\r\n80000\r\n" + long[512<<10:] + "\r\n0\r\nX-Trailer: 1\r\n\r\n", long, "", "chunked"},
			{"9000 bytes", "Content-Length: 9000\r\n", long[:9000], long[:9000], "9000", ""},
		} {
			sent := make(chan error, 1)
			go func() {
				_, err := io.WriteString(c.Conn, "POST /"+strings.ReplaceAll(b.name, " ", "-")+" HTTP/1.1\r\nHost: localhost\r\n"+b.head+"\r\n"+b.body)
				sent <- err
			}()
			a := c.read("POST")
			if a.StatusCode != 200 || a.text != b.want || a.err != nil || a.Header.Get("X-Length") != b.length || a.Header.Get("X-Coding") != b.coding {
				t.Errorf("%s, packets of %d: %s, %d bytes of %d, %v, length %q, coding %q", b.name, size, a.Status, len(a.text), len(b.want), a.err,
					a.Header.Get("X-Length"), a.Header.Get("X-Coding"))
			}
			if err := <-sent; err != nil {
				t.Fatal(err)
			}
		}
		if w.connections() != 1 {
			t.Errorf("packets of %d: %d connections", size, w.connections())
		}
		r.stop()
	}
}

// The worker can request a slow body piece by piece, and start its response before the body ends.
func TestAJPSlowBody(t *testing.T) {
	r := startProxy(t, nil)
	w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		first, err := ajptest.ReadBody(c.r)
		if err != nil || !c.writePackets(ajptest.Head(200), ajptest.Body(string(first)), ajptest.Body("")) {
			return false
		}
		rest, ok := c.requestBodyChunk(100)
		return ok && c.writePackets(ajptest.Body(rest), ajptest.End)
	})
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	c.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\n")
	c.send("hello")
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 5)
	if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != "hello" {
		t.Fatalf("%q, %v", b, err)
	}
	c.send(" world")
	if rest, err := io.ReadAll(resp.Body); err != nil || string(rest) != " world" {
		t.Errorf("%q, %v", rest, err)
	}
}

// quorate sends 100 Continue once the worker has replied to CPING, but not if the request is
// refused.
func TestAJPExpect(t *testing.T) {
	r := startProxy(t, nil)
	w := startAJP(t, echoAJP)
	r.register("w1", w.worker, isAJP)
	for _, framing := range []string{"Content-Length: 5\r\n", "Transfer-Encoding: chunked\r\n"} {
		c := dial(t, r.addr)
		c.send("POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n" + framing + "\r\n")
		line, err := c.r.ReadString('\n')
		if err != nil || line != "HTTP/1.1 100 Continue\r\n" {
			t.Fatalf("%q, %v", line, err)
		}
		c.r.ReadString('\n')
		if strings.HasPrefix(framing, "C") {
			c.send("hello")
		} else {
			c.send("5\r\nhello\r\n0\r\n\r\n")
		}
		c.read("POST").want(t, 200, "hello")
	}
	for _, q := range w.requests() {
		if q.Header("Expect") != "" {
			t.Error("Expect is sent on")
		}
	}
}

// If the worker responds, closes or resets while the body is pending, the client is notified
// immediately, without having to finish its upload.
func TestAJPEarlyResponse(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, c := range []struct {
		name   string
		answer func(*ajpConn, *ajptest.Request) bool
		status int
	}{
		{"413 and the end", ajpRespondWith(ajptest.Head(413, "Content-Length", "3"), ajptest.Body("big"), ajptest.End), 413},
		{"asks, then 413", func(c *ajpConn, q *ajptest.Request) bool {
			return c.writePackets(ajptest.Ask(100), ajptest.Head(413), ajptest.Body("big"), ajptest.Over)
		}, 413},
		{"vanishes", func(*ajpConn, *ajptest.Request) bool { return false }, 502},
		{"asks and vanishes", func(c *ajpConn, _ *ajptest.Request) bool { c.writePackets(ajptest.Ask(100)); return false }, 502},
		{"rubbish", ajpRespondWith("HTTP/1.1 200 OK\r\n\r\n"), 502},
	} {
		for _, framing := range []string{"Content-Length: 100000\r\n\r\nhalf", "Content-Length: 100000\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n"} {
			t.Run(c.name+"/"+framing[:1]+framing[len(framing)-1:], func(t *testing.T) {
				t.Parallel()
				r := startProxy(t, nil)
				w := startAJP(t, c.answer)
				r.register("w1", w.worker, isAJP)
				began := time.Now()
				conn := dial(t, r.addr)
				conn.send("POST / HTTP/1.1\r\nHost: localhost\r\n" + framing)
				a := conn.read("POST")
				if a.StatusCode != c.status || (c.status == 413 && a.text != "big") {
					t.Errorf("%s %q", a.Status, a.text)
				}
				if d := time.Since(began); d > 10*time.Second {
					t.Errorf("after %s", d)
				}
				conn.Close()
			})
		}
	}
}

// A client disconnect closes the worker connection at every stage of the exchange.
func TestAJPClientGone(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	ended := make(chan time.Time, 1)
	wait := func(c *ajpConn) bool {
		for {
			if _, err := c.r.ReadByte(); err != nil {
				ended <- time.Now()
				return false
			}
		}
	}
	for _, x := range []struct {
		name, send string
		answer     func(*ajpConn, *ajptest.Request) bool
	}{
		{"before the answer", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", func(c *ajpConn, _ *ajptest.Request) bool { return wait(c) }},
		{"inside the answer", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", func(c *ajpConn, _ *ajptest.Request) bool {
			c.writePackets(ajptest.Head(200), ajptest.Body("some"), ajptest.Body(""))
			return wait(c)
		}},
		{"inside the body", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\nhalf", func(c *ajpConn, _ *ajptest.Request) bool {
			ajptest.ReadBody(c.r)
			c.writePackets(ajptest.Ask(8186))
			return wait(c)
		}},
		{"before the body", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\n", func(c *ajpConn, _ *ajptest.Request) bool { return wait(c) }},
	} {
		t.Run(x.name, func(t *testing.T) {
			r := startProxy(t, nil)
			arrived := make(chan bool, 1)
			w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool { arrived <- true; return x.answer(c, q) })
			r.register("w1", w.worker, isAJP)
			c := dial(t, r.addr)
			c.send(x.send)
			<-arrived
			gone := time.Now()
			c.Close()
			select {
			case at := <-ended:
				t.Logf("after %s", at.Sub(gone).Round(time.Millisecond))
			case <-time.After(patience):
				t.Fatal("the worker's exchange goes on")
			}
			testenv.Eventually(t, "nothing is in flight", func() bool { return r.Stats().InFlight == 0 })
			if r.table.Load().Node("w1").Suspect() {
				t.Error("the node is marked")
			}
		})
	}
}

// HTTP/2 request bodies reach an AJP worker, with and without a Content-Length.
func TestAJPOverHTTP2(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport}
	w := startAJP(t, echoAJP)
	w.strict = true
	r.register("w1", w.worker, isAJP)
	long := strings.Repeat("0123456789abcdef", 32<<10)
	for _, length := range []bool{true, false} {
		body := io.Reader(strings.NewReader(long))
		if !length {
			body = io.MultiReader(body)
		}
		resp, err := client.Post("http://"+r.addr+"/", "text/plain", body)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || string(got) != long || resp.ProtoMajor != 2 {
			t.Errorf("length %v: %d bytes of %d, %v", length, len(got), len(long), err)
		}
		want := ""
		if length {
			want = strconv.Itoa(len(long))
		}
		if resp.Header.Get("X-Length") != want {
			t.Errorf("length %v: Content-Length %q", length, resp.Header.Get("X-Length"))
		}
	}
	// The worker responds while the body is still pending.
	w.setHandler(ajpRespondWith(ajptest.Head(413), ajptest.Body("big"), ajptest.Over))
	body, feed := io.Pipe()
	defer feed.Close()
	resp, err := client.Post("http://"+r.addr+"/", "text/plain", body)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != "big" || resp.StatusCode != 413 {
		t.Errorf("%s %q, %v", resp.Status, got, err)
	}
	resp.Body.Close()
}

// An early response reaches the client while the request body is still pending, even if the
// response is larger than the proxy's buffer.
func TestAJPLargeEarlyResponseOverHTTP2(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runH2(t, nil)
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: 10 * time.Second}
	piece := strings.Repeat("z", 8000)
	w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		return c.writePackets(ajptest.Ask(8186)) && c.writePackets(ajptest.Head(200)) &&
			c.writePackets(slices.Repeat([]string{ajptest.Body(piece)}, 5)...) && c.writePackets(ajptest.Over)
	})
	r.register("w1", w.worker, isAJP)
	body, feed := io.Pipe()
	defer feed.Close()
	resp, err := client.Post("http://"+r.addr+"/", "text/plain", body)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != strings.Repeat(piece, 5) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

// A streaming response that starts while the request body is pending is relayed even if the client
// sends nothing.
func TestAJPStreamingEarlyResponseOverHTTP2(t *testing.T) {
	r := runH2(t, nil)
	transport := &http.Transport{Protocols: new(http.Protocols), ExpectContinueTimeout: patience}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	awaited := make(chan struct{}) // closed when the client has received 100 Continue
	w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		if !c.writePackets(ajptest.Ask(100)) {
			return false
		}
		<-awaited
		if !c.writePackets(ajptest.Head(200), ajptest.Body("first ")) {
			return false
		}
		rest, err := ajptest.ReadBody(c.r)
		return err == nil && c.writePackets(ajptest.Body(string(rest)), ajptest.End)
	})
	r.register("w1", w.worker, isAJP)
	body, feed := io.Pipe()
	defer feed.Close()
	req, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { close(awaited) }}),
		"POST", "http://"+r.addr+"/", body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Expect", "100-continue")
	resp, err := (&http.Client{Transport: transport, Timeout: patience}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b := make([]byte, 6)
	if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != "first " {
		t.Fatalf("%q, %v", b, err)
	}
	go feed.Write([]byte("second"))
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != "second" {
		t.Errorf("%q, %v", got, err)
	}
}
