package proxy

import (
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// A GET is converted to AJP and back. The connection is reused, and only its first use is preceded
// by CPING.
func TestAJPGet(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
	w := startAJP(t, ajpRespondWith(ajptest.Head(200, "Content-Type", "text/plain", "X-A", "b"), ajptest.Body("hello"), ajptest.End))
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	for range 3 {
		c.send("GET /shop/a%20|;x=1?id=| HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=abc.w1\r\nX-Forwarded-For: 6.6.6.6\r\n" +
			"Connection: X-Gone\r\nX-Gone: 1\r\nTE: trailers\r\n\r\n")
		a := c.read("GET")
		a.want(t, 200, "hello")
		if a.Header.Get("X-A") != "b" || a.Header.Get("Content-Type") != "text/plain" || a.Status != "200 OK" {
			t.Errorf("%s %v", a.Status, a.Header)
		}
	}
	if w.connections() != 1 || w.pingCount() != 1 {
		t.Errorf("%d connections, %d pings", w.connections(), w.pingCount())
	}
	q := w.requests()[0]
	if q.Method != "GET" || q.Protocol != "HTTP/1.1" || q.URI != "/shop/a%20%7C;x=1" || q.RemoteAddr != "127.0.0.1" || q.RemoteHost != nil ||
		q.ServerName != "localhost" || q.ServerPort == 0 || q.TLS || q.Attributes[5] != "id=|" || q.Attributes[6] != "w1" || len(q.Attributes) != 2 ||
		q.Attribute("AJP_REMOTE_PORT") == "" || q.Attribute("AJP_LOCAL_ADDR") != "127.0.0.1" || q.Attribute("JK_LB_ACTIVATION") != "ACT" || len(q.Extra) != 3 {
		t.Errorf("%+v", q)
	}
	if len(q.Headers) != 3 || q.Header("Host") != "localhost" || q.Header("Cookie") != "JSESSIONID=abc.w1" || q.Header("X-Request-Id") == "" {
		t.Errorf("%+v", q.Headers)
	}
}

// Body packets that were received together become one piece, wherever the first read ends, and the
// events after them are preserved.
func TestAJPBodyPacketsAreJoined(t *testing.T) {
	response := ajptest.Head(200) + ajptest.Body("one") + ajptest.Body("two") + ajptest.Body("three") + ajptest.End
	for received := range len(response) + 1 {
		k := ajpTransport{roundTrip: new(roundTrip), in: []byte(response), n: received}
		var body string
		pieces := 0
		for event := ajp.More; event != ajp.End; {
			var piece []byte
			var took int
			var err error
			if event, piece, _, took, err = k.stream.Next(k.in[k.at:k.n]); err != nil {
				t.Fatalf("first read of %d bytes: %v", received, err)
			}
			k.at += took
			switch event {
			case ajp.More:
				k.n = len(response)
			case ajp.Data:
				body += string(k.joinBodyPackets(piece))
				pieces++
			}
		}
		if body != "onetwothree" || pieces > 2 {
			t.Errorf("first read of %d bytes: got %q in %d pieces, want onetwothree in at most one per read", received, body, pieces)
		}
	}
}
