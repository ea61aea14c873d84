package proxy

import (
	"net"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// A WebSocket over HTTP/2 (RFC 8441) reaches the worker as an HTTP/1.1 upgrade. Other streams
// continue alongside it, and either end can half-close.
func TestHTTP2Tunnel(t *testing.T) {
	r, w := startTunnels(t, func(c *Config) { c.Listeners[0].Protocols = []string{"h2", "http/1.1"} }, func(c net.Conn, q *receivedRequest) {
		if q.header("Upgrade") == "" {
			respondWithName("w1")(c, q)
			return
		}
		greetAndEcho(c, q)
	})
	p := dialH2(t, r.addr, nil)
	opens := func(id uint32, protocol string) {
		t.Helper()
		if err := p.SendHeaders(id, false, ":method: CONNECT", ":protocol: "+protocol, ":scheme: http", ":authority: localhost", ":path: /ws",
			"sec-websocket-version: 13"); err != nil {
			t.Fatal(err)
		}
	}
	opens(1, "websocket")
	p.SendData(1, false, "early")
	p.Wait("the echo", func() bool { return p.Stream(1).Body == "hello early" })
	if r.InFlight("w1", "/") != 1 || r.Stats().InFlight != 1 {
		t.Errorf("%d in flight", r.InFlight("w1", "/"))
	}
	p.Request(3, true, "GET", "/")
	if a := p.WaitResponse(3); a.Body != "w1" {
		t.Errorf("%+v", a)
	}
	p.SendData(1, true, " and the rest")
	a := p.WaitResponse(1)
	if a.Status != 200 || a.Body != "hello early and the rest" || a.WasReset || a.Fields["sec-websocket-accept"]+a.Fields["upgrade"] != "" {
		t.Errorf("%+v", a)
	}
	q := w.requests()[0]
	if q.line != "GET /ws HTTP/1.1" || q.header("Connection") != "Upgrade" || q.header("Upgrade") != "websocket" ||
		len(q.header("Sec-WebSocket-Key")) != 24 || q.header("Sec-WebSocket-Version") != "13" {
		t.Errorf("the worker got %q %q", q.line, q.head)
	}
	opens(5, "rot13")
	if a := p.WaitResponse(5); a.Status != 501 {
		t.Errorf("%+v", a)
	}
	opens(7, "websocket")
	p.Wait("another one", func() bool { return p.Stream(7).Body == "hello " })
	p.Cancel(7)
	testenv.Eventually(t, "nothing is in flight", func() bool { return r.Stats().InFlight == 0 && r.InFlight("w1", "/") == 0 })
}

// An HTTP/2 client takes any 2xx for a successful upgrade, so an ordinary page must not be returned
// with 2xx, whether it comes from a worker or from quorate.
func TestHTTP2TunnelNeedsSwitch(t *testing.T) {
	r, _ := startTunnels(t, func(c *Config) {
		c.Listeners[0].Protocols = []string{"h2"}
		c.ReadyPath = "/ready"
	}, func(c net.Conn, q *receivedRequest) { respondWithName("w1")(c, q) })
	p := dialH2(t, r.addr, nil)
	for i, path := range []string{"/ws", "/ready"} {
		id := uint32(2*i + 1)
		p.SendHeaders(id, false, ":method: CONNECT", ":protocol: websocket", ":scheme: http", ":authority: localhost", ":path: "+path)
		if a := p.WaitResponse(id); a.Status != 501 {
			t.Errorf("%s: %+v", path, a)
		}
	}
}
